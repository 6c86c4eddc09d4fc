package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.RecordedReplies;
import io.flotilla.statemachine.log.SubscriberCounts.Kind;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeMap;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Supplies scripts and transactions with values that differ between replicas: the replies of node
 * commands, and the access statistics of keys. In the log they come from the entry's {@link
 * RecordedReplies}, and a call that has none fails on all replicas.
 */
final class ReplicaLocalValues {
  private static final Reply.Error NO_REPLY =
      Reply.error(
          "ERR The leader did not record the reply to this call. Write the command and its arguments"
              + " literally in redis.call(), or use a read-only script command such as EVAL_RO");

  private static final Reply.Error NO_ACCESS_STATS =
      Reply.error(
          "ERR The leader did not record the access statistics of this key. Inspect fewer keys per"
              + " script or transaction, pass them in KEYS, or use a read-only script command such as EVAL_RO");

  private static final int CLUSTER_CALL = 0;
  private static final int PLAIN_CALL = 1;
  private static final int KEY_ACCESS = 2;
  private static final int RANDOM_KEY = 3;

  /** The ID of a recorded reply that belongs to no call. It marks a {@link #uncounted retry}. */
  static final long RETRY_MARK = 0;

  private final CommandExecutor executor;

  /** The replies by call. A key has one for each time that it is inspected. */
  private final Map<Long, Queue<Reply>> replies = new TreeMap<>();

  private long dryRunSeed;
  private int seededItems;
  private boolean isFirstItem;
  private boolean isChunked;
  private @Nullable DryRun dryRun;
  private Workspace.@Nullable ScriptHost coordinator;

  ReplicaLocalValues(CommandExecutor executor) {
    this.executor = executor;
  }

  static long callId(SipHash hash, boolean plain, byte[][] argv) {
    ByteSink sink = new ByteSink(64).u8(plain ? PLAIN_CALL : CLUSTER_CALL);
    for (byte[] argument : argv) {
      sink.u64(hash.hash(argument));
    }
    return hash.hash(sink.array(), 0, sink.size());
  }

  static long keyId(Keyspace keyspace, byte[] key) {
    ByteSink sink =
        new ByteSink(16).u8(KEY_ACCESS).u8(keyspace.database()).u64(keyspace.hashOf(key));
    return keyspace.hash().hash(sink.array(), 0, sink.size());
  }

  /** Passes all calls to a dry run, whose scratch state this executor has. */
  void dryRun(DryRun run) {
    dryRun = run;
  }

  /** Passes the calls of scripts to the coordinator of a transaction across shards. */
  void coordinate(Workspace.@Nullable ScriptHost host) {
    coordinator = host;
  }

  void beginBatch(RecordedReplies recorded) {
    dryRunSeed = recorded.randomSeed();
    seededItems = 0;
    replies.clear();
    for (RecordedReplies.Recorded each : recorded.replies()) {
      replies.computeIfAbsent(each.call(), call -> new ArrayDeque<>(1)).add(each.reply());
    }
  }

  /** Sets whether the next item has consumed its chunks, so that it cannot be deferred. */
  void setChunked(boolean value) {
    isChunked = value;
  }

  /** Returns the PRNG seed of the logged item at this position. */
  long beginItem(int position, BatchItem item, long usualSeed) {
    isFirstItem = position == 0;
    return dryRunSeed == 0 || isSimpleRead(item) ? usualSeed : itemSeed(dryRunSeed, seededItems++);
  }

  static long itemSeed(long entrySeed, int number) {
    return DeterministicRandom.seed(entrySeed, 0, number);
  }

  /**
   * Such a read must not shift the seeds, because a dry run cannot tell whether it will be logged.
   */
  boolean isSimpleRead(BatchItem item) {
    Command command =
        switch (item) {
          case BatchItem.Single single -> executor.find(single.argv());
          case BatchItem.LocalRead read -> read.command();
          default -> null;
        };
    return command != null && command.body() instanceof Command.Body.Read && !command.runsScript();
  }

  /** Identifies a call of RANDOMKEY by the state of the PRNG before it. */
  static long drawId(ReadContext context) {
    return DeterministicRandom.seed(context.hash().k0(), RANDOM_KEY, context.random().state());
  }

  /**
   * Prefers the dry run's choice, which depends on a layout of keys that a dry run cannot imitate.
   */
  private Reply randomKey(WriteContext context, Command command, byte[][] argv) {
    long call = drawId(context);
    Queue<Reply> recorded = replies.get(call);
    Reply reply = executor.call(command, argv);
    context.random().reseed(call);
    return reply instanceof Reply.Bulk
            && recorded != null
            && recorded.peek() instanceof Reply.Bulk key
            && isServed(context.keyspace(), key.bytes())
        ? key
        : reply;
  }

  /**
   * A slot that has been frozen since the dry run counts as empty. A locked key is not looked up,
   * because that could expire it.
   */
  private boolean isServed(Keyspace keyspace, byte[] key) {
    return keyspace.sizeOfSlot(keyspace.slotOf(key)) > 0
        && !executor.locks().isLocked(new DatabaseKey(keyspace.database(), key))
        && keyspace.exists(key);
  }

  /** Runs a shard command of a logged script or transaction. */
  Reply call(WriteContext context, Command command, byte[][] argv) {
    if (dryRun != null) {
      return dryRun.call(context, command, argv);
    }
    if (coordinator != null) {
      return coordinator.call(context.scope().database(), command, argv);
    }
    if (dryRunSeed != 0 && command.fullName().equals("randomkey")) {
      return randomKey(context, command, argv);
    }
    Reply reply = executor.call(command, argv);
    if (!(reply instanceof Reply.Int)
        || !CallForecast.inspectsAccess(command)
        || context.featureLevel() < FeatureLevel.RECORDED_REPLIES) {
      return reply;
    }
    Queue<Reply> recorded = isFirstItem ? replies.get(keyId(context.keyspace(), argv[2])) : null;
    return recorded == null || recorded.isEmpty() ? missing(NO_ACCESS_STATS) : recorded.remove();
  }

  /** The node whose current subscriptions a script reads; null while an entry is applied. */
  @Nullable StateMachineObserver subscriptions(ReadContext context) {
    if (dryRun != null) {
      return dryRun.recorder.node;
    }
    return context.isLogged() && coordinator == null ? null : executor.observer();
  }

  /** The subscribers of a channel; null if the entry has no recorded count. */
  @Nullable Reply count(ReadContext context, Kind kind, byte[] channel, boolean withPatterns) {
    StateMachineObserver node = subscriptions(context);
    if (node == null) {
      Queue<Reply> recorded =
          replies.isEmpty() ? null : replies.get(countId(context, kind, channel, withPatterns));
      return recorded == null ? null : recorded.peek();
    }
    boolean plain = context.scope().isPlain();
    IntSupplier current =
        () ->
            withPatterns
                ? node.receivers(plain, channel)
                : node.subscribers(plain, kind, Ascii.text(channel));
    return dryRun != null && dryRun.purpose == DryRun.Purpose.COUNT
        ? dryRun.recorder.count(countId(context, kind, channel, withPatterns), current)
        : Reply.integer(current.getAsInt());
  }

  private static long countId(
      ReadContext context, Kind kind, byte[] channel, boolean withPatterns) {
    String name = kind == Kind.SHARD_CHANNEL ? "SHARDNUMSUB" : withPatterns ? "PUBLISH" : "NUMSUB";
    return callId(
        context.hash(), context.scope().isPlain(), new byte[][] {Ascii.bytes(name), channel});
  }

  /** Replies to a script's call of a command for which {@link CallForecast#needsNode} holds. */
  Reply nodeReply(ReadContext context, Command command, byte[][] argv) {
    boolean plain = context.scope().isPlain();
    if (dryRun != null) {
      return dryRun.nodeReply(command, plain, argv);
    }
    if (!context.isLogged() || coordinator != null) {
      return Objects.requireNonNullElse(
          executor.observer().nodeReply(command, plain, argv), ScriptCalls.NOT_ALLOWED);
    }
    Queue<Reply> recorded = replies.get(callId(context.hash(), plain, argv));
    return recorded == null || recorded.isEmpty() ? missing(NO_REPLY) : recorded.element();
  }

  /**
   * Undoes and defers an item whose entry lacks a subscriber count, and ends that entry. The leader
   * then puts it first in an entry with all counts that fit. There, the call gets this error.
   */
  Reply uncounted(Reply.Error error) {
    boolean isRetry = isFirstItem && replies.containsKey(RETRY_MARK);
    if (isRetry || isChunked || !executor.undoable().stopsWhole()) {
      return missing(error);
    }
    executor.exhaustEntry();
    throw new UndoableItems.Undo(Reply.DEFERRED);
  }

  /** Returns this error, for a call that fails because the entry lacks its reply. */
  Reply missing(Reply.Error error) {
    executor.noteLimit(error.text());
    return error;
  }
}
