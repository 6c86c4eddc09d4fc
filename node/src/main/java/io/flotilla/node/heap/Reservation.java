package io.flotilla.node.heap;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The memory that one holder, such as a connection or a request, has in the {@link MemoryPool}.
 * Amounts are bytes of heap; see {@link HeapSize}. Thread-safe.
 */
public final class Reservation implements AutoCloseable {
  private final MemoryPool pool;
  private final MemoryUse use;
  private final AtomicLong bytes = new AtomicLong();

  Reservation(MemoryPool pool, MemoryUse use) {
    this.pool = pool;
    this.use = use;
  }

  /** What the memory is for. */
  public MemoryUse use() {
    return use;
  }

  /** The memory that it holds. */
  public long bytes() {
    return bytes.get();
  }

  /** Reserves further memory if the pool has it now, and returns whether it had. */
  public boolean tryAdd(long moreBytes) {
    return moreBytes == 0 || pool.tryAdd(this, moreBytes);
  }

  /**
   * Reserves further memory once the pool has it, in arrival order within its use. The caller must
   * limit the wait with {@link #cancel}, because the pool may never have that much.
   *
   * @param onReserved runs on the thread that frees the memory, perhaps before this method returns
   *     and under that thread's locks, so it must only post a task
   */
  public void await(long moreBytes, Runnable onReserved) {
    pool.await(this, moreBytes, onReserved);
  }

  /** Ends the wait. Returns false if there is none, or if the memory has just been reserved. */
  public boolean cancel() {
    return pool.cancel(this);
  }

  /**
   * Adds memory that cannot wait, even beyond the pool's limits, or releases a negative amount. The
   * caller must bound it in another way.
   */
  public void add(long deltaBytes) {
    if (deltaBytes != 0) {
      pool.add(this, deltaBytes);
    }
  }

  /** Like {@link #add}, given the new total. Calls must not overlap with other changes. */
  public void set(long totalBytes) {
    add(totalBytes - bytes());
  }

  /** Ends any wait and releases all memory. The reservation can be used again. */
  @Override
  public void close() {
    var unused = cancel();
    set(0);
  }

  void added(long deltaBytes) {
    long total = bytes.addAndGet(deltaBytes);
    assert total >= 0 : use + " released " + -total + " bytes more than it had reserved";
  }
}
