package io.flotilla.node.clusterwide;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.command.CommandException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * The heap that the metadata takes on this node, in all of its forms. A replica cannot refuse a
 * change, so every node counts what it has applied, and the node that proposes a change refuses one
 * that does not fit. Thread-safe.
 */
public final class MetadataMemory {
  /**
   * The copies of a stored byte: in the state, in the file of users, twice while either is encoded,
   * and in a record for the archive or a reply.
   */
  public static final int STORED_COPIES = 6;

  /** Every node holds all metadata, so it may take only this fraction of the smallest heap. */
  private static final int SMALLEST_HEAP_FRACTION = 5;

  private final MemoryPool pool;
  private final Reservation reservation;
  private final List<LongSupplier> holders = new CopyOnWriteArrayList<>();
  private final ReentrantLock updateLock = new ReentrantLock();
  private volatile boolean outdated = true;

  /** Starts without holders. */
  public MetadataMemory(MemoryPool pool) {
    this.pool = pool;
    this.reservation = pool.open(MemoryUse.METADATA);
  }

  /** Adds a holder. It reports its size for the applied metadata, and may block to parse that. */
  public void track(LongSupplier heapBytes) {
    holders.add(heapBytes);
  }

  /** Makes the reservation follow the applied metadata. May block. */
  public void update() {
    updateLock.lock();
    try {
      outdated = false;
      reservation.set(holders.stream().mapToLong(LongSupplier::getAsLong).sum());
    } finally {
      updateLock.unlock();
    }
  }

  /** Records that the metadata has changed. */
  public void markOutdated() {
    outdated = true;
  }

  /** Whether the metadata has changed since the last update began. */
  public boolean isOutdated() {
    return outdated;
  }

  /**
   * Throws {@code OOM} unless the metadata may grow by this much. A change that adds nothing is
   * always allowed. May block.
   */
  public void require(long growthBytes) {
    if (growthBytes <= 0) {
      return;
    }
    update();
    long belowMaximum = pool.smallestHeapBytes() / SMALLEST_HEAP_FRACTION - reservation.bytes();
    long freeBytes =
        Math.max(0, Math.min(belowMaximum, pool.remainingReplicatedBytes(MemoryUse.METADATA)));
    if (growthBytes > freeBytes) {
      throw new CommandException(
          "OOM this change needs "
              + growthBytes
              + " bytes of heap on every node, but users, functions and search indexes have "
              + freeBytes
              + " left; delete some of them or some keys, or raise -Xmx");
    }
  }
}
