package io.flotilla.node.clusterwide;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.command.CommandException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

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

  /** A node's ID as a string in a set and a list, and in the copies of its stored form. */
  private static final long RETIRED_ID_BYTES = 128 + 42 * STORED_COPIES;

  private final MemoryPool pool;
  private final Reservation reservation;
  private final List<LongSupplier> holders = new CopyOnWriteArrayList<>();
  private final ReentrantLock updateLock = new ReentrantLock();
  private volatile boolean outdated = true;

  /** The total of the open claims. */
  private final AtomicLong claimedBytes = new AtomicLong();

  /** The claim on whose behalf a thread changes the metadata. */
  private static final ThreadLocal<@Nullable Claim> CURRENT_CLAIM = new ThreadLocal<>();

  /** The memory that is set aside for a transaction's changes, from their trial until its end. */
  final class Claim {
    private boolean isGranted;
    private boolean isClosed;

    /** The growth after the changes so far, and its highest value, which is what is claimed. */
    private long growthBytes;

    private long bytes;

    /** The size of the metadata at the end of the trial. */
    private long grantedFromBytes;

    /** Runs changes on this thread. They add to the claim, or use it once it is granted. */
    <T> T call(Supplier<T> changes) {
      CURRENT_CLAIM.set(this);
      try {
        return changes.get();
      } finally {
        CURRENT_CLAIM.remove();
      }
    }

    private void require(long moreBytes) {
      if (isGranted) {
        use(moreBytes);
        return;
      }
      long missingBytes = growthBytes + moreBytes - bytes;
      if (missingBytes > 0) {
        MetadataMemory.require(missingBytes, freeBytes());
        add(missingBytes);
      }
      growthBytes += moreBytes;
    }

    private synchronized void add(long moreBytes) {
      bytes += moreBytes;
      claimedBytes.addAndGet(isClosed ? 0 : moreBytes);
    }

    /** A change that goes beyond the trial needs free memory, like any other. */
    private void use(long moreBytes) {
      long freeBytes = freeBytes(bytes);
      if (moreBytes > 0 && reservation.bytes() + moreBytes > grantedFromBytes + bytes) {
        MetadataMemory.require(moreBytes, freeBytes);
      }
    }

    /** Ends the trial. May block. */
    void grant() {
      update();
      grantedFromBytes = reservation.bytes();
      isGranted = true;
    }

    synchronized void close() {
      claimedBytes.addAndGet(isClosed ? 0 : -bytes);
      isClosed = true;
    }
  }

  /** Starts without holders. */
  public MetadataMemory(MemoryPool pool) {
    this.pool = pool;
    this.reservation = pool.open(MemoryUse.METADATA);
  }

  /** Adds a holder. It reports its size for the applied metadata, and may block to parse that. */
  public void track(LongSupplier heapBytes) {
    holders.add(heapBytes);
  }

  /**
   * The heap of the IDs of replaced and removed nodes. They are counted but never dropped, because
   * a node that returns must not vote again, and never refused, because a lost node must be
   * replaced.
   */
  public static long retiredIdBytes(MetadataState state) {
    return RETIRED_ID_BYTES * state.getRetiredNodesCount();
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
    Claim claim = CURRENT_CLAIM.get();
    if (claim != null) {
      claim.require(growthBytes);
    } else if (growthBytes > 0) {
      require(growthBytes, freeBytes());
    }
  }

  /** The same against an earlier result of {@link #freeBytes()}. */
  public static void require(long growthBytes, long freeBytes) {
    if (growthBytes > freeBytes) {
      throw CommandException.ofLimit(
          "OOM this change needs "
              + growthBytes
              + " bytes of heap on every node, but users, functions and search indexes have "
              + freeBytes
              + " left; delete some of them or some keys, or raise -Xmx");
    }
  }

  /** The amount by which the metadata may grow. May block. */
  public long freeBytes() {
    return freeBytes(0);
  }

  private long freeBytes(long ownClaimBytes) {
    update();
    long belowMaximum = pool.smallestHeapBytes() / SMALLEST_HEAP_FRACTION - reservation.bytes();
    long bytes = Math.min(belowMaximum, pool.remainingReplicatedBytes(MemoryUse.METADATA));
    return Math.max(0, bytes - Math.max(0, claimedBytes.get() - ownClaimBytes));
  }
}
