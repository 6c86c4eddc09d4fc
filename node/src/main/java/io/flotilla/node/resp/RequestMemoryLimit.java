package io.flotilla.node.resp;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * Tracks and limits the bytes of complete and partial requests that the node holds across all
 * connections.
 *
 * <p>The limit is enforced by backpressure: while the node is over it, a connection with requests
 * in flight is not read, and resumes when those requests complete. A connection with none in flight
 * may always send one, or many half-sent requests could stall all clients forever. However, while
 * the node is over the limit, a request longer than {@link #ALWAYS_ACCEPTED_BYTES} is dropped with
 * an error reply. The node therefore holds at most the limit plus that amount per connection.
 *
 * <p>Thread-safe.
 */
public final class RequestMemoryLimit {
  /**
   * Bytes of pending requests at which a connection stops being read: enough for many deep
   * pipelines.
   */
  public static final long DEFAULT_MAX_PER_CONNECTION_BYTES = 16L << 20;

  /**
   * Request size accepted even when the node is over its limit: one protocol line, the minimum that
   * a decoder must buffer.
   */
  static final long ALWAYS_ACCEPTED_BYTES = RequestLimits.MAX_LINE_BYTES;

  /** Object overhead of a pending or queued request, beyond its arguments. */
  public static final long REQUEST_OVERHEAD_BYTES = 160;

  /** Bytes buffered behind a blocked command: several times a socket's default receive buffer. */
  private static final long MAX_READ_AHEAD_BYTES = 1L << 20;

  private final long maxPerConnectionBytes;
  private final long maxBytes;
  private final AtomicLong held = new AtomicLong();
  private final AtomicLong readAhead = new AtomicLong();
  private final LongAdder disconnections = new LongAdder();

  public RequestMemoryLimit(long maxPerConnectionBytes, long maxBytes) {
    this.maxPerConnectionBytes = maxPerConnectionBytes;
    this.maxBytes = maxBytes;
  }

  /** The limits for this heap. */
  public static RequestMemoryLimit of(HeapPlan heap) {
    return new RequestMemoryLimit(DEFAULT_MAX_PER_CONNECTION_BYTES, heap.bytes(HeapShare.REQUESTS));
  }

  /** The bytes currently held. */
  public long heldBytes() {
    return held.get();
  }

  /** The limit for all requests together. */
  public long maxBytes() {
    return maxBytes;
  }

  long maxPerConnectionBytes() {
    return maxPerConnectionBytes;
  }

  /** Whether the node is over its limit. */
  public boolean isFull() {
    return held.get() > maxBytes;
  }

  /**
   * How many undecoded bytes a blocked connection may buffer. They can stay indefinitely, so the
   * large allowance ends at half of the node's limit, which leaves capacity for other clients.
   */
  long readAheadBytes() {
    return held.get() < maxBytes / 2 ? MAX_READ_AHEAD_BYTES : ALWAYS_ACCEPTED_BYTES;
  }

  /** The bytes in all {@link ReadAhead} buffers, which {@link #heldBytes} does not include. */
  public long readAheadHeldBytes() {
    return readAhead.get();
  }

  void addReadAhead(long delta) {
    readAhead.addAndGet(delta);
  }

  /** Counts the clients that were disconnected because their input did not fit. */
  public LongAdder disconnections() {
    return disconnections;
  }

  /** Counts bytes of requests as held, or with a negative amount as released. */
  public void add(long delta) {
    held.addAndGet(delta);
  }
}
