package io.flotilla.node.shard;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Tracks the bytes held by one shard's pending requests and applies backpressure: reading from
 * connections stops above the high watermark and resumes below the low one
 * (docs/internals/replication.md#writes).
 *
 * <p>Two watermarks keep connections from stopping and starting with every batch. Data already in
 * the socket buffers still arrives; above the maximum it is rejected.
 *
 * <p>Thread-safe. Invariant: after the last {@link #release} under backpressure, {@code onRelease}
 * runs at least once on the releasing thread.
 */
final class Backpressure {
  private final long high;
  private final long low;
  private final long max;
  private final Runnable onRelease;
  private final AtomicLong bytes = new AtomicLong();
  private volatile boolean active;

  Backpressure(long low, long high, long max, Runnable onRelease) {
    this.low = low;
    this.high = high;
    this.max = max;
    this.onRelease = onRelease;
  }

  /** Reserves the bytes. Returns false, with no change, if that would exceed the maximum. */
  boolean tryReserve(long count) {
    long total = bytes.addAndGet(count);
    if (total > max) {
      release(count);
      return false;
    }
    if (total > high) {
      active = true;
      if (bytes.get() <= low) {
        deactivate(); // everything was released between the two lines above
      }
    }
    return true;
  }

  /** Reserves the bytes of a request that was accepted earlier, even above the maximum. */
  void reserve(long count) {
    bytes.addAndGet(count);
  }

  /** Releases reserved bytes. */
  void release(long count) {
    long total = bytes.addAndGet(-count);
    assert total >= 0 : "released " + -total + " bytes more than were reserved";
    if (total <= low && active) {
      deactivate();
    }
  }

  private void deactivate() {
    active = false;
    onRelease.run();
  }

  /** Whether reading from connections should stop. */
  boolean isActive() {
    return active;
  }

  long bytes() {
    return bytes.get();
  }
}
