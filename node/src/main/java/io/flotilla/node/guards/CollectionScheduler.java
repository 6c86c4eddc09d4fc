package io.flotilla.node.guards;

import java.time.Duration;

/**
 * Decides when the node requests concurrent collections. On its own, G1 lets garbage fill the heap,
 * all of which becomes resident, and it starts no cycle while nothing allocates, as when writes are
 * rejected.
 *
 * <p>Not thread-safe.
 */
final class CollectionScheduler {
  /** Garbage is collected when it exceeds both this fraction of the data and the minimum. */
  private static final int GARBAGE_DIVISOR = 8;

  private static final long MIN_GARBAGE_BYTES = 128L << 20;

  /**
   * The minimum during a bulk load. Growing data soon reuses the space, and each cycle would mark
   * all of it and shrink a heap that must grow again.
   */
  private static final long MIN_LOADING_GARBAGE_BYTES = 768L << 20;

  /** A load that adds nothing for this long has ended. It pauses while it reads a large value. */
  static final Duration LOAD_PAUSE = Duration.ofSeconds(10);

  /** Minimum delay between requests for the same reason. */
  static final Duration MIN_DELAY = Duration.ofSeconds(2);

  /** One cycle, so that resident memory stays close to the data. */
  private final Request reclaim;

  /** Enough cycles to measure a heap that may be full. That can last, so the delay is longer. */
  private final Request measure;

  private long loadedBytes;
  private long loadEndNanos;

  /** A repeatable request for marking cycles. */
  private static final class Request {
    private final int cycles;

    /** The delay after a request as a multiple of its duration, which bounds the CPU share. */
    private final int delayMultiple;

    private int cyclesLeft;
    private long startNanos;
    private long notBeforeNanos;

    Request(int cycles, int delayMultiple, long nowNanos) {
      this.cycles = cycles;
      this.delayMultiple = delayMultiple;
      notBeforeNanos = nowNanos;
    }

    boolean update(boolean needed, long nowNanos) {
      if (!needed) {
        cyclesLeft = 0;
        notBeforeNanos = nowNanos;
      } else if (cyclesLeft == 0 && nowNanos - notBeforeNanos >= 0) {
        cyclesLeft = cycles;
        startNanos = nowNanos;
      }
      return cyclesLeft > 0;
    }

    void cycleEnded(long nowNanos) {
      if (cyclesLeft > 0 && --cyclesLeft == 0) {
        notBeforeNanos =
            nowNanos + Math.max(MIN_DELAY.toNanos(), delayMultiple * (nowNanos - startNanos));
      }
    }
  }

  CollectionScheduler(long nowNanos) {
    loadEndNanos = nowNanos;
    reclaim = new Request(1, 1, nowNanos);
    measure = new Request(UncountedMemory.CYCLES_TO_CONFIRM, 5, nowNanos);
  }

  /** Records the end of a marking cycle, whether or not it was requested. */
  void cycleEnded(long nowNanos) {
    reclaim.cycleEnded(nowNanos);
    measure.cycleEnded(nowNanos);
  }

  /** Records the total that bulk loads have added to the data. */
  void loaded(long totalBytes, long nowNanos) {
    if (totalBytes != loadedBytes) {
      loadedBytes = totalBytes;
      loadEndNanos = nowNanos + LOAD_PAUSE.toNanos();
    }
  }

  /** Returns whether concurrent collections should run now. */
  boolean update(boolean mayBeFull, long garbageBytes, long dataBytes, long nowNanos) {
    long minBytes = nowNanos - loadEndNanos < 0 ? MIN_LOADING_GARBAGE_BYTES : MIN_GARBAGE_BYTES;
    long maxGarbageBytes = Math.max(minBytes, dataBytes / GARBAGE_DIVISOR);
    boolean reclaims = reclaim.update(garbageBytes > maxGarbageBytes, nowNanos);
    boolean measures = measure.update(mayBeFull, nowNanos);
    return reclaims || measures;
  }
}
