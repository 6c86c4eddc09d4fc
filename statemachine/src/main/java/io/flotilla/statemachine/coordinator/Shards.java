package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.List;
import java.util.SortedMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The cluster as the coordinator of one request, or a resolver, sees it. Its methods are called by
 * one thread, and may block. The request has a deadline, which only {@link #await} restarts.
 */
public interface Shards {
  /**
   * Steps for one shard: a logged one, an evaluation, or a LOCK and the evaluation that follows it.
   */
  record Request(
      ShardId shard,
      @Nullable TransactionStep logged,
      TransactionStep.@Nullable Evaluate evaluation) {}

  /** The reason why a step has no reply. */
  enum Failure {
    /** It did not run, because its shard had no leader. */
    UNAVAILABLE,
    /**
     * It did not run, because a queue was full, it would have overtaken a waiter, or it waited too
     * long.
     */
    OVERLOADED,
    /** It did not run, and is too large ever to run. */
    TOO_LARGE,
    /** It may have run or may still run. A lost reply counts as this. */
    UNKNOWN
  }

  /**
   * The outcome of a request.
   *
   * @param replies those of its first steps, in order; never a {@link Reply.Forwarding}
   * @param failure null if every step has a reply
   * @param index an applied index of the shard that includes the logged step; 0 if there is none
   */
  record Response(List<Reply> replies, @Nullable Failure failure, long index) {
    /** A response without a log index. */
    public Response(List<Reply> replies, @Nullable Failure failure) {
      this(replies, failure, 0);
    }
  }

  /** The current placement. */
  Placement placement();

  /**
   * Starts an attempt, for which keep-alives go to every shard that it locks until {@link #end}.
   *
   * @return null if this node could not register as a sender at the home
   */
  @Nullable TransactionId begin(ShardId home);

  /**
   * Ends an attempt.
   *
   * @param commits null unless its commit record must be dropped after these COMMITs, which may
   *     happen later or not at all
   */
  void end(TransactionId id, @Nullable Dependencies commits);

  /**
   * Sends an attempt's COMMITs, and returns at once. The attempt ends when they have responses, and
   * keeps the request's memory until then.
   *
   * @param hasRecord whether its home has a commit record, which must then be dropped
   */
  void endAfter(TransactionId id, List<Request> commits, boolean hasRecord);

  /**
   * Sends the requests in parallel, again after a failover, and waits for all responses, which are
   * in the same order. LOCK and EVALUATE give up at the deadline; the other steps have one of their
   * own.
   */
  List<Response> exchange(List<Request> requests);

  /**
   * Releases the request's memory, and pauses before a retry, for longer with each call. Returns
   * false once the deadline has passed.
   */
  boolean pause();

  /** The time from a request's arrival to its deadline. */
  long deadlineMillis();

  /** Whether the deadline has passed. */
  boolean isOverdue();

  /**
   * Waits until a step has any outcome, and then withdraws the others. It first releases the
   * request's memory.
   *
   * @param consumes whether only the oldest client that waits for the same keys should wake
   * @param maxMillis the time after which it returns anyway; {@link Long#MAX_VALUE} for none
   * @return false if the client no longer waits
   */
  boolean await(SortedMap<ShardId, TransactionStep.Await> steps, boolean consumes, long maxMillis);

  /** The memory that the request may use for replies, gathered values and a script's heap. */
  long memoryBytes();

  /**
   * Waits for the memory of a running request, unless it has that already.
   *
   * @param full whether it needs all that the node has for one request
   * @return false if the deadline passed first
   */
  boolean takeMemory(boolean full);

  /**
   * Exchanges the request's memory for this much of that for requests that wait for locks.
   *
   * @return false if there is too little of that, in which case nothing changes
   */
  boolean keepForWaiting(long bytes);

  /**
   * Copies a key from this node's replica of a shard, once that has applied this index.
   *
   * @return null if there is no replica, it lags, or the copy would be expensive
   */
  @Nullable KeyCopy copyFromReplica(ShardId shard, long index, DatabaseKey key);

  /** A version that the shard has certainly reached; -1 if none is known. */
  long knownVersion(ShardId shard);

  /** Records the version at which a shard's leader has answered. */
  void setKnownVersion(ShardId shard, long version);

  /** Runs a task that may compute for long, and waits for it. */
  <T> T compute(Supplier<T> task);

  /** Whether it has the full memory. */
  boolean hasFullMemory();

  /** The limit on the size of the gathered values, and on that of the effects. */
  long maxCommandBytes();

  /** The size up to which fetching a whole value is cheaper than another round for a part of it. */
  default long smallValueBytes() {
    return 4 << 10;
  }

  /** Returns an idle workspace, or a new one. */
  Workspace takeWorkspace();

  /** Offers a workspace for reuse. */
  void release(Workspace workspace);

  /** Returns a seed for commands with random results. */
  long randomSeed();

  /** Returns Unix microseconds for TIME that increase with each call on this node. */
  long timeMicros();

  /** Counts an event for the node's metrics. */
  void count(Event event);

  /** The events that a node counts. */
  enum Event {
    COMMIT,
    VALIDATED_READ,
    /** An exchange with shards that the request waits for. */
    ROUND,
    /** A command or transaction has started, for the first time or again. */
    EXECUTION,
    RETRY,
    FAILURE,
    RESOLUTION
  }
}
