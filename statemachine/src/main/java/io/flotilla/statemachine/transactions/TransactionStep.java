package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * A request from a coordinator or a resolver to one shard.
 *
 * <pre>
 *   home     LOCK ─ EVALUATE … ─ DECIDE ─────────── FORGET
 *   others   LOCK ─ EVALUATE … ────────── COMMIT
 * </pre>
 *
 * <p>The transaction takes effect at DECIDE, while it holds all of its locks. Only the home's log
 * decides the outcome, and no timer releases a lock.
 */
public sealed interface TransactionStep {
  /** The kind of a step. The order defines the stored values. */
  enum Kind {
    LOCK,
    DECIDE,
    COMMIT,
    ABORT,
    RESOLVE,
    FORGET,
    AWAIT,
    EVALUATE,
    KEEP_ALIVE;

    /** Whether it goes through the log. */
    public boolean isLogged() {
      return this != EVALUATE && this != KEEP_ALIVE;
    }

    /** Whether it is logged and may be applied repeatedly, so that it needs no sender or number. */
    public boolean isIdempotent() {
      return this == COMMIT || this == ABORT || this == RESOLVE || this == FORGET;
    }

    /** Whether it may wait behind other requests. Those may be waiting for any other step. */
    public boolean mayWait() {
      return this == LOCK || this == AWAIT;
    }
  }

  Kind kind();

  /** The entries of other shards that a recovery must include with this step. */
  default Dependencies after() {
    return Dependencies.NONE;
  }

  /**
   * Locks all of the keys or none, and removes those that have expired. An attempt may lock further
   * keys later. Replies with {@link StepResult.Locked} or a {@link StepResult.Refusal}.
   *
   * @param watched the conditions of WATCH, whose keys are among the keys
   * @param databases one bit for each database in which it locks all of the shard's keys
   * @param waits whether a conflict defers it instead of refusing it
   * @param avoidsBlockedClients whether it is refused if a client is blocked on one of the keys
   * @param mayGrow whether the transaction may add data
   * @param yields whether it is refused instead of waiting for a lock older than {@link
   *     #LONG_HELD_MILLIS}
   */
  record Lock(
      TransactionId id,
      List<DatabaseKey> keys,
      List<BatchItem.Watched> watched,
      int databases,
      boolean waits,
      boolean avoidsBlockedClients,
      boolean mayGrow,
      boolean yields)
      implements TransactionStep {
    /**
     * The {@code databases} of a lock on the whole shard, which excludes all other transactions.
     */
    public static final int ALL_DATABASES = (1 << Databases.COUNT) - 1;

    /** Far longer than the rounds of a transaction that neither computes nor waits. */
    public static final long LONG_HELD_MILLIS = 500;

    /** A step of feature level 4. */
    public Lock(
        TransactionId id,
        List<DatabaseKey> keys,
        List<BatchItem.Watched> watched,
        boolean wholeShard,
        boolean waits,
        boolean avoidsBlockedClients,
        boolean mayGrow) {
      this(
          id,
          keys,
          watched,
          wholeShard ? ALL_DATABASES : 0,
          waits,
          avoidsBlockedClients,
          mayGrow,
          false);
    }

    public boolean wholeShard() {
      return databases == ALL_DATABASES;
    }

    @Override
    public Kind kind() {
      return Kind.LOCK;
    }
  }

  /**
   * Commits the transaction at its home: stores the other shards' effects as a commit record,
   * replays its own and unlocks. Replies OK, or {@link StepResult.Refusal#LOCKS_LOST}.
   *
   * @param after the last LOCK of each other shard
   */
  record Decide(
      TransactionId id, Effects own, SortedMap<ShardId, Effects> others, Dependencies after)
      implements TransactionStep {
    /** A step without dependencies. */
    public Decide(TransactionId id, Effects own, SortedMap<ShardId, Effects> others) {
      this(id, own, others, Dependencies.NONE);
    }

    @Override
    public Kind kind() {
      return Kind.DECIDE;
    }
  }

  /**
   * Replays the effects and unlocks. Does nothing without the transaction's locks.
   *
   * @param after the DECIDE
   * @param mayBeDelayed whether no client waits for its reply, so that it can share a later entry
   */
  record Commit(TransactionId id, Effects effects, Dependencies after, boolean mayBeDelayed)
      implements TransactionStep {
    /** A step that is logged at once. */
    public Commit(TransactionId id, Effects effects, Dependencies after) {
      this(id, effects, after, false);
    }

    /** A step without dependencies. */
    public Commit(TransactionId id, Effects effects) {
      this(id, effects, Dependencies.NONE);
    }

    @Override
    public Kind kind() {
      return Kind.COMMIT;
    }
  }

  /** Unlocks. */
  record Abort(TransactionId id) implements TransactionStep {
    @Override
    public Kind kind() {
      return Kind.ABORT;
    }
  }

  /**
   * Asks the home for the outcome. Replies with the participant's effects if there is a commit
   * record. Otherwise it ensures that the transaction can no longer commit, and replies nil.
   */
  record Resolve(TransactionId id, ShardId participant) implements TransactionStep {
    @Override
    public Kind kind() {
      return Kind.RESOLVE;
    }
  }

  /**
   * Drops commit records whose effects have been applied everywhere.
   *
   * @param after their COMMITs
   */
  record Forget(List<TransactionId> ids, Dependencies after) implements TransactionStep {
    /** A step without dependencies. */
    public Forget(List<TransactionId> ids) {
      this(ids, Dependencies.NONE);
    }

    @Override
    public Kind kind() {
      return Kind.FORGET;
    }
  }

  /**
   * Blocks until one of the keys may satisfy a blocking command, and consumes nothing.
   *
   * @param positions for streams, each key's {@link Operation.StreamPosition} when the command last
   *     found nothing
   */
  record Await(DataType<?> type, List<DatabaseKey> keys, List<Long> positions)
      implements TransactionStep {
    @Override
    public Kind kind() {
      return Kind.AWAIT;
    }
  }

  /**
   * Runs operations at the leader without changing its keys. Replies with {@link
   * StepResult.Evaluated}, {@link StepResult.OverLimit} or a {@link StepResult.Refusal}.
   *
   * @param id null for reads without locks
   * @param sequence numbers the attempt's evaluations on this shard
   * @param restarts whether it discards the writes of earlier evaluations
   * @param timeMillis the transaction's time so far, or 0. The step runs no earlier than the first
   *     LOCK, nor, if it reads a version, than the leader's clock
   * @param waits whether a read without locks is deferred by a lock, instead of being refused
   */
  record Evaluate(
      @Nullable TransactionId id,
      int sequence,
      boolean restarts,
      long maxReplyBytes,
      List<Operation> operations,
      long timeMillis,
      boolean waits)
      implements TransactionStep {
    /** A step at the shard's own time, which waits for locks. */
    public Evaluate(
        @Nullable TransactionId id,
        int sequence,
        boolean restarts,
        long maxReplyBytes,
        List<Operation> operations) {
      this(id, sequence, restarts, maxReplyBytes, operations, 0, true);
    }

    @Override
    public Kind kind() {
      return Kind.EVALUATE;
    }
  }

  /** Postpones the resolution of these attempts, whose coordinator is still running. */
  record KeepAlive(List<TransactionId> ids) implements TransactionStep {
    @Override
    public Kind kind() {
      return Kind.KEEP_ALIVE;
    }
  }
}
