package io.flotilla.node.guards;

import java.time.Duration;

/**
 * Estimates the live heap that is neither data nor reserved: the node itself, its log caches, and
 * the collector's rounding of large values.
 *
 * <p>Not thread-safe.
 */
final class HeapOverhead {
  /** Longer than the notification of a collection is delayed. */
  private static final Duration WINDOW = Duration.ofMillis(500);

  private long bytes;
  private long dataBytes;

  // The least data in the current window and in the previous one.
  private long minDataBytes;
  private long earlierMinDataBytes;
  private long windowNanos;

  HeapOverhead(long nowNanos) {
    windowNanos = nowNanos;
  }

  /**
   * Records a measurement, which includes an unknown part of the reservations. Within that range,
   * the overhead is assumed to change only with the data.
   *
   * @param measuredBytes see {@link UncountedMemory#maxBytes}
   */
  void update(long measuredBytes, long reservedBytes, long newDataBytes, long nowNanos) {
    bytes =
        Math.clamp(
            bytes + HeapBudgets.maxOverheadBytes(newDataBytes - dataBytes),
            measuredBytes - Math.clamp(reservedBytes, 0, measuredBytes),
            measuredBytes);
    dataBytes = newDataBytes;
    record(newDataBytes, nowNanos);
  }

  private void record(long currentBytes, long nowNanos) {
    if (nowNanos - windowNanos >= WINDOW.toNanos()) {
      windowNanos = nowNanos;
      earlierMinDataBytes = Math.min(minDataBytes, dataBytes);
      minDataBytes = dataBytes;
    }
    minDataBytes = Math.min(minDataBytes, currentBytes);
  }

  long bytes() {
    return bytes;
  }

  /**
   * An upper bound, even while the data grows as fast as a log is replayed. A measurement can then
   * miss both the recent data and its rounding.
   */
  long maxBytes(long currentDataBytes, long nowNanos) {
    record(currentDataBytes, nowNanos);
    return bytes + 2 * (currentDataBytes - Math.min(minDataBytes, earlierMinDataBytes));
  }
}
