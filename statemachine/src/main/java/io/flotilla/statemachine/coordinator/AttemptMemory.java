package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.coordinator.AttemptFailed.Cause;

/** The memory of an {@link Attempt}. A method that exceeds a limit fails the attempt. */
final class AttemptMemory {
  static final String TOO_LARGE =
      "the values that a request across shards transfers or writes exceed"
          + " write.max-command-mebibytes or a sixteenth of the heap; give its keys a common hash tag";

  /** The memory of an operation, apart from its arguments and its reply. */
  static final int OPERATION_BYTES = 128;

  /** The memory of a key here and of its lock, apart from its name. */
  private static final int KEY_BYTES = 256;

  private final Shards shards;
  private final StepResults results;

  /** The queued operations with predicted replies. */
  private long unverifiedBytes;

  private long replyBytes;
  private long writtenBytes;

  /** The keys and the queued operations. */
  private long retainedBytes;

  AttemptMemory(Shards shards, StepResults results) {
    this.shards = shards;
    this.results = results;
  }

  /** What it holds between executions: key lists, replies, and writes with their encoding. */
  long totalBytes() {
    return retainedBytes + replyBytes + 2 * writtenBytes;
  }

  long replyBytes() {
    return replyBytes;
  }

  /** The memory for further replies. */
  long freeReplyBytes() {
    return Math.max(0, shards.memoryBytes() - replyBytes);
  }

  void addKey(DatabaseKey key) {
    retain(KEY_BYTES + 2L * key.key().length);
  }

  /** Counts a queued operation, or releases a negative amount. */
  void retain(long bytes) {
    retainedBytes += bytes;
    assert retainedBytes >= 0 : "released " + -retainedBytes + " bytes too many";
    if (bytes > 0) {
      checkLimit(retainedBytes);
    }
  }

  void addWrite(long bytes) {
    writtenBytes += bytes;
    if (writtenBytes > shards.maxCommandBytes()) {
      throw AttemptFailed.step(Shards.Failure.TOO_LARGE, TOO_LARGE);
    }
    if (writtenBytes > shards.memoryBytes() && !shards.hasFullMemory()) {
      throw new AttemptFailed(new Cause.NeedsMemory());
    }
  }

  /** Counts a reply, which its leader has kept within {@link #freeReplyBytes}. */
  void addReply(long bytes) {
    replyBytes += bytes;
  }

  /** Counts a predicted reply, and returns whether a round must verify the predictions now. */
  boolean addPrediction(long bytes, long callBytes) {
    replyBytes += bytes;
    unverifiedBytes += OPERATION_BYTES + callBytes + bytes;
    return unverifiedBytes > shards.memoryBytes() / 2;
  }

  void onRound() {
    unverifiedBytes = 0;
  }

  void setReplyBytes(long bytes) {
    replyBytes = bytes;
    checkLimit(bytes);
  }

  /** Discards the replies and writes of an execution. */
  void restart() {
    unverifiedBytes = 0;
    replyBytes = 0;
    writtenBytes = 0;
  }

  private void checkLimit(long bytes) {
    if (bytes > shards.memoryBytes()) {
      throw results.overLimit(Meter.replyTooLarge(shards.memoryBytes()));
    }
  }
}
