package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/** Ends an attempt that has had no effect. It passes through scripts, even within {@code pcall}. */
final class AttemptFailed extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The reason, which determines what the coordinator does next. */
  sealed interface Cause {
    /** A read without locks has met a write, or a key that it cannot validate. */
    record NeedsLocks() implements Cause {}

    /** A key that it read without a lock has changed, or its time keeps advancing. */
    record Changed(@Nullable ShardId shard) implements Cause {}

    /** It must lock its shards in order: others have or await its keys, or a shard is full. */
    record Conflict() implements Cause {}

    /** It must neither wait for a lock nor hold any until that is released. */
    record CannotWait() implements Cause {}

    /** It needs more than the memory of a small request. */
    record NeedsMemory() implements Cause {}

    /** A predicted reply was wrong. The attempt goes on with another execution. */
    record Mispredicted() implements Cause {}

    /** A group leaves out an item that has begun. It goes on with another execution. */
    record MemberLeft() implements Cause {}

    record WatchFailed() implements Cause {}

    /** The whole request gets this error. */
    record Rejected(Reply.Error error) implements Cause {}

    /** A step failed. Unless it is too large, another attempt may succeed. */
    record StepFailed(Shards.Failure failure, String reason) implements Cause {}
  }

  final transient Cause reason;

  /** The shard whose step failed; null if there is none. */
  transient @Nullable ShardId shard;

  AttemptFailed(Cause reason) {
    super(null, null, false, false);
    this.reason = reason;
  }

  AttemptFailed at(ShardId failedShard) {
    shard = failedShard;
    return this;
  }

  static AttemptFailed rejected(Reply.Error error) {
    return new AttemptFailed(new Cause.Rejected(error));
  }

  static AttemptFailed step(Shards.Failure failure, String reason) {
    return new AttemptFailed(new Cause.StepFailed(failure, reason));
  }

  static AttemptFailed notServed() {
    return step(Shards.Failure.UNAVAILABLE, "a slot is being moved, or has no owner");
  }
}
