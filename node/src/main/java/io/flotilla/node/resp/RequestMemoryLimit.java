package io.flotilla.node.resp;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * The limits and statistics for the requests of all connections. Each connection reserves its own
 * requests; see {@link ConnectionMemory}. Thread-safe.
 */
public final class RequestMemoryLimit {
  /**
   * Bytes of pending requests at which a connection stops being read: enough for many deep
   * pipelines.
   */
  public static final long DEFAULT_MAX_PER_CONNECTION_BYTES = 16L << 20;

  /** Object overhead of a pending or queued request, beyond its arguments. */
  public static final long REQUEST_OVERHEAD_BYTES = 160;

  final MemoryPool pool;

  /** The fixed state of connections. */
  final Reservation connections;

  /** The input that connections have read but cannot decode yet. */
  final Reservation input;

  final WaitingHolders smallHolders = new WaitingHolders();
  final WaitingHolders largeHolders = new WaitingHolders();

  private final Reservation withoutConnection;
  private final long maxPerConnectionBytes;
  private final long maxBytes;
  private final AtomicLong held = new AtomicLong();
  private final AtomicLong readAhead = new AtomicLong();
  private final LongAdder disconnections = new LongAdder();

  public RequestMemoryLimit(long maxPerConnectionBytes, long maxBytes, MemoryPool pool) {
    this.maxPerConnectionBytes = maxPerConnectionBytes;
    this.maxBytes = maxBytes;
    this.pool = pool;
    this.connections = pool.open(MemoryUse.CONNECTIONS);
    this.input = pool.open(MemoryUse.PIPELINES);
    this.withoutConnection = pool.open(MemoryUse.LARGE_REQUESTS);
  }

  /** The limits for this heap. */
  public static RequestMemoryLimit of(HeapPlan heap) {
    return new RequestMemoryLimit(
        DEFAULT_MAX_PER_CONNECTION_BYTES, heap.bytes(HeapShare.REQUESTS), heap.pool());
  }

  /** The size of the complete and partial requests that the node holds, by content. */
  public long heldBytes() {
    return held.get();
  }

  /** The limit for one request. */
  public long maxBytes() {
    return maxBytes;
  }

  long maxPerConnectionBytes() {
    return maxPerConnectionBytes;
  }

  /** The bytes in all {@link ReadAhead} buffers, which {@link #heldBytes} does not include. */
  public long readAheadHeldBytes() {
    return readAhead.get();
  }

  void addReadAhead(long delta) {
    readAhead.addAndGet(delta);
    input.add(delta);
  }

  /** Whether connections may read only what they have reserved. */
  boolean isInputFull() {
    return pool.isFull(MemoryUse.PIPELINES);
  }

  /** Whether input that could not be left in its sockets is far above its limit. */
  boolean isInputOverdrawn() {
    return input.bytes() > 2 * inputLimitBytes();
  }

  long inputLimitBytes() {
    return pool.limitBytes(MemoryUse.PIPELINES);
  }

  /** Counts the clients that were disconnected because their input did not fit. */
  public LongAdder disconnections() {
    return disconnections;
  }

  /** Reserves the memory of requests that outlive their connection, or releases it. */
  public void add(long delta) {
    count(delta);
    withoutConnection.add(delta);
  }

  /** Changes {@link #heldBytes} for requests that have a reservation of their own. */
  public void count(long delta) {
    held.addAndGet(delta);
  }
}
