package io.flotilla.node.raft;

import io.flotilla.node.raft.storage.SnapshotFiles;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Estimates the disk space that a snapshot would free, by replacing the last one and the log after
 * it. A node whose disk is nearly full rejects writes, so no snapshot would otherwise become due,
 * and deleted data would stay on disk. Not thread-safe.
 */
final class SnapshotSavings {
  /** A smaller gain is not worth a snapshot, because the log is purged in whole segments. */
  private static final long MIN_BYTES = 4 << 20;

  /** Limits the bytes written per byte freed. */
  private static final int MAX_WRITE_FACTOR = 32;

  /** An attempt fails if the estimate is too low, and fills the disk until then. */
  static final Duration RETRY_DELAY = Duration.ofSeconds(30);

  /** The applied bytes since the last durable snapshot, and the size of the state that it has. */
  private long logBytes;

  private long baseStateBytes;

  /** The same for the snapshot in progress. */
  private long capturedLogBytes;

  private long capturedStateBytes;

  /** When the last attempt began, unless a snapshot has been written since. */
  private @Nullable Long attemptNanos;

  void applied(long entryBytes) {
    logBytes += entryBytes;
  }

  /** Records that a snapshot of a state of this size has started. */
  void captured(long stateBytes) {
    capturedLogBytes = logBytes;
    capturedStateBytes = stateBytes;
  }

  /** Records that the captured snapshot is durable. */
  void written() {
    logBytes -= capturedLogBytes;
    assert logBytes >= 0 : "a snapshot covers " + -logBytes + " bytes more than were applied";
    capturedLogBytes = 0;
    baseStateBytes = capturedStateBytes;
    attemptNanos = null;
  }

  /** Records that a snapshot has replaced the state. */
  void restored(long stateBytes) {
    captured(stateBytes);
    written();
  }

  /** Scales the last snapshot down for a state that has shrunk. Growth counts in full. */
  private long nextBytes(long lastBytes, long stateBytes) {
    return stateBytes < baseStateBytes
        ? (long) ((double) lastBytes * stateBytes / baseStateBytes)
        : lastBytes + stateBytes - baseStateBytes;
  }

  /** Whether a snapshot would free a useful amount. */
  boolean isWorthwhile(long lastBytes, long stateBytes) {
    long nextBytes = nextBytes(lastBytes, stateBytes);
    return lastBytes + logBytes - nextBytes >= Math.max(MIN_BYTES, nextBytes / MAX_WRITE_FACTOR);
  }

  /** The free space that a snapshot needs. A tiny one may use the last of it. */
  long neededBytes(long lastBytes, long stateBytes) {
    long nextBytes = nextBytes(lastBytes, stateBytes);
    return nextBytes + Math.min(nextBytes, SnapshotFiles.MIN_FREE_BYTES);
  }

  /** Records an attempt, unless one has failed recently. */
  boolean tryAttempt(long nowNanos) {
    if (attemptNanos != null && nowNanos - attemptNanos < RETRY_DELAY.toNanos()) {
      return false;
    }
    attemptNanos = nowNanos;
    return true;
  }
}
