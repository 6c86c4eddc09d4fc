package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.CommandTime;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A message between an origin and a shard's leader. {@link MessageCodec} defines the format. */
sealed interface Message {
  /** A message from an origin. */
  sealed interface ToLeader extends Message {}

  /** A message from a leader. */
  sealed interface ToOrigin extends Message {}

  /** Requests the ID under which the origin's process numbers its commands in a shard. */
  record OpenSender(GroupId group, long incarnation) implements ToLeader {}

  /** The response to {@link OpenSender}; the ID is 0 if the request failed. */
  record SenderOpened(GroupId group, long sender) implements ToOrigin {}

  /**
   * One attempt to execute a run.
   *
   * @param attempt identifies it in the responses; unique per shard and origin process
   * @param numbers null for a run of reads, which is not logged
   * @param originTerm see {@link OriginTerm}; {@link OriginTerm#NONE} for a logged run
   * @param blocking whether it consists of one command that may block
   * @param maxReplyBytes the largest reply that the origin accepts
   */
  record Execute(
      GroupId group,
      long attempt,
      long client,
      @Nullable Numbers numbers,
      long originTerm,
      boolean blocking,
      long maxReplyBytes,
      List<Call> calls)
      implements ToLeader {}

  /** The first fields of an {@link Execute}, which suffice to reject it. */
  record Header(GroupId group, long attempt, long client, boolean isUrgent) {}

  /**
   * The position of a logged run among its sender's commands; see {@link BatchItem.Forwarded}.
   *
   * @param resent whether an earlier attempt may have run, so that the leader must not reject this
   *     one on its own
   * @param predecessor the last number of the connection's previous run if that is open, or 0
   */
  record Numbers(
      long sender, long first, long floor, long released, boolean resent, long predecessor) {
    Numbers(long sender, long first, long floor, long released, boolean resent) {
      this(sender, first, floor, released, resent, 0);
    }
  }

  /**
   * The result of an attempt.
   *
   * @param index the log index of its last command. For reads, from feature level 4 on, the applied
   *     index at which all of them ran; otherwise 0
   * @param outcomes those of the run's first commands
   * @param end what happened to the next command, and thus to the rest
   * @param reason explains the end to the client
   */
  record Result(
      GroupId group, long attempt, long index, List<Outcome> outcomes, End end, String reason)
      implements ToOrigin {}

  /** A command's reply, with its execution time and its scripts' ACL denials and calls. */
  record Outcome(
      Reply reply,
      long executionNanos,
      List<Denial> denials,
      ScriptCallReport scriptCalls,
      List<CommandTime> commandTimes) {
    static Outcome of(Reply reply) {
      return new Outcome(reply, 0, List.of(), ScriptCallReport.EMPTY, List.of());
    }

    Outcome withReply(Reply other) {
      return new Outcome(other, executionNanos, denials, scriptCalls, commandTimes);
    }
  }

  /** The reason why an attempt has no further outcomes. The order defines the wire values. */
  enum End {
    /** Every command has an outcome. */
    COMPLETE,
    /** The rest did not run in any attempt, and never will under these numbers. */
    SKIPPED,
    /** The rest did not run in this attempt. */
    REJECTED,
    /** Like {@link #REJECTED}, because the next command is too large for the log. */
    TOO_LARGE,
    /** Like {@link #REJECTED}, because the shard does not know the sender. */
    UNKNOWN_SENDER,
    /** The rest may have run. */
    UNKNOWN
  }

  /** Reports that an attempt's command has blocked; its {@link Result} follows later. */
  record Blocked(GroupId group, long attempt) implements ToOrigin {}

  /** Reports that an attempt waits for a lock. Sent from feature level 5 on. */
  record WaitsForLock(GroupId group, long attempt) implements ToOrigin {}

  /** Reports that a blocking command has its reply, ahead of the invalidations that it caused. */
  record Served(GroupId group, long attempt) implements ToOrigin {}

  /**
   * Ends the wait of an attempt that has {@link Blocked}. For one that cannot block, it reports
   * that the client has given up, which a leader may ignore.
   */
  record Withdraw(GroupId group, long attempt) implements ToLeader {}

  /** Asks how many replicas have the entry at this index. A negative index only probes. */
  record CountReplicas(GroupId group, long index) implements ToLeader {}

  /** The response to {@link CountReplicas}, which only a leader sends. */
  record ReplicasCounted(GroupId group, long index, ReplicaCounts counts) implements ToOrigin {}

  /** Starts or stops the {@link KeysAccessed} and {@link InvalidateAll} messages on this link. */
  record Track(boolean on) implements ToLeader {}

  /** See {@link ClientTrackingListener#keysAccessed}. */
  record KeysAccessed(GroupId group, long client, List<ClientTrackingListener.KeyUse> uses)
      implements ToOrigin {}

  /** See {@link ClientTrackingListener#invalidateAll}. */
  record InvalidateAll(GroupId group) implements ToOrigin {}
}
