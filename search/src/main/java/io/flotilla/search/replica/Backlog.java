package io.flotilla.search.replica;

/** Decides whether writes should wait for an index. Written by its indexer, read by any thread. */
final class Backlog {
  /** The indexing time that may be pending, which is what a search waits for under overload. */
  private static final double TARGET_NANOS = 250e6;

  /** So many dirty keys never delay writes, and are worth a step of their own. */
  static final int MIN_KEYS = 64;

  private static final int MAX_KEYS = 8192;

  /** An indexer that makes no progress for this long delays no writes. */
  private static final long STALLED_NANOS = 3_000_000_000L;

  /** The mean cost of a key covers about this many. */
  private static final int SMOOTHING_KEYS = 1024;

  private double nanosPerKey = TARGET_NANOS / MAX_KEYS;
  private volatile int maxKeys = MAX_KEYS;
  private boolean hasLeftKeys;
  private volatile boolean delaysSearch;
  private volatile long capturedNanos;

  /** Records a capture, whether keys did not fit into it, and whether a search waits for it. */
  void recordCapture(boolean leavesKeys, boolean searchWaits, long nowNanos) {
    hasLeftKeys = leavesKeys;
    delaysSearch = leavesKeys && searchWaits;
    recordProgress(nowNanos);
  }

  void recordProgress(long nowNanos) {
    capturedNanos = nowNanos;
  }

  void recordIndexed(int keys, long nanos) {
    nanosPerKey = (nanosPerKey * SMOOTHING_KEYS + nanos) / (SMOOTHING_KEYS + keys);
    maxKeys = (int) Math.clamp(TARGET_NANOS / nanosPerKey, MIN_KEYS, MAX_KEYS);
  }

  /** Whether the dirty keys should not wait for further ones. Called by the indexer. */
  boolean isBatchDue(int dirtyKeys) {
    return dirtyKeys >= (hasLeftKeys ? 1 : MIN_KEYS);
  }

  boolean isExceeded(int dirtyKeys, long nowNanos) {
    return dirtyKeys > (delaysSearch ? 0 : maxKeys) && nowNanos - capturedNanos < STALLED_NANOS;
  }
}
