package io.flotilla.node.heap;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The part of a node's heap that its data leaves for work in progress. Memory that outlives a task
 * is reserved here before it is allocated (decision 0047).
 *
 * <p>A {@link MemoryUse} may hold a multiple of the memory that stays free, as a port does in a
 * switch with dynamic buffer thresholds (Choudhury and Hahne, 1998). The uses therefore never add
 * up to more than the pool, and each leaves memory for the others. There are two exceptions:
 *
 * <ul>
 *   <li>A reservation may take nearly all free memory while the rest of its use holds little, so
 *       that large requests and replies are served one at a time. The rest of its use then shares
 *       what remains.
 *   <li>Each use may hold a small minimum even if nothing is free, so that clients can still read
 *       and delete keys.
 * </ul>
 *
 * <p>Thread-safe. No method blocks. Unless a reservation waits, none takes a lock.
 */
public final class MemoryPool {
  /** A copy that exists only within one task may use this fraction of the heap above the pool. */
  private static final int MARGIN_FRACTION = 25;

  /** On a full heap, the pool takes from the margin to have this fraction, or a quarter of it. */
  private static final int FULL_HEAP_FRACTION = 16;

  /** The only reservation of a use leaves this fraction of the capacity. */
  private static final int SPARED_FRACTION = 16;

  /** Idle holders with this fraction of their use's limit do not keep a large reservation out. */
  private static final int LITTLE_FRACTION = 4;

  private record Waiter(long bytes, Runnable onReserved) {}

  private static final class Account {
    final AtomicLong bytes = new AtomicLong();

    /** In the order of service. Guarded by the pool. */
    final SequencedMap<Reservation, Waiter> queue = new LinkedHashMap<>();

    volatile int waiters;

    /** The last reservation that was allowed above the limit. */
    volatile @Nullable Reservation oversized;

    long oversizedBytes() {
      Reservation last = oversized;
      return last == null ? 0 : last.bytes();
    }
  }

  private final long heapBytes;
  private final long fullHeapCapacityBytes;
  private final List<Account> accounts =
      Stream.generate(Account::new).limit(MemoryUse.values().length).toList();
  private final AtomicLong reservedBytes = new AtomicLong();
  private final AtomicLong dataBytes = new AtomicLong();
  private volatile long sizeBytes;
  private volatile long peerFreeBytes = Long.MAX_VALUE;
  private volatile long smallestHeapBytes;
  private volatile boolean hasWaiters;

  /** Creates a pool that has the whole heap until it is {@linkplain #resize resized}. */
  public MemoryPool(long heapBytes) {
    this.heapBytes = heapBytes;
    fullHeapCapacityBytes = heapBytes / FULL_HEAP_FRACTION;
    sizeBytes = heapBytes;
    smallestHeapBytes = heapBytes;
  }

  /** Returns an empty reservation. */
  public Reservation open(MemoryUse use) {
    return new Reservation(this, use);
  }

  /** Sets the heap for data and reservations together. */
  public void resize(long bytes) {
    sizeBytes = bytes;
    serveWaiters();
  }

  /** Records a change in the replicas' data, which the budgets of log entries limit. */
  public void addData(long deltaBytes) {
    dataBytes.addAndGet(deltaBytes);
    if (deltaBytes < 0) {
      serveWaiters();
    }
  }

  /** The size of the whole heap. */
  public long heapBytes() {
    return heapBytes;
  }

  /** The counted size of all replicas on this node. */
  public long dataBytes() {
    return dataBytes.get();
  }

  /** The memory that the data leaves for reservations. */
  public long capacityBytes() {
    long freeBytes = sizeBytes - dataBytes.get();
    if (freeBytes >= fullHeapCapacityBytes) {
      return freeBytes;
    }
    return Math.clamp(
        freeBytes + heapBytes / MARGIN_FRACTION, fullHeapCapacityBytes / 4, fullHeapCapacityBytes);
  }

  /** The size of the largest reservation that fits once all others that end soon have ended. */
  public long maxReservationBytes() {
    long bytes = Math.max(0, maxTotalBytes() - reservedBytes(MemoryUse.SUBSCRIPTIONS));
    // The metadata's minimum can be all of a full heap's pool, and reads must still get replies.
    return bytes - Math.min(reservedBytes(MemoryUse.METADATA), bytes / 2);
  }

  /** The total that all reservations may reach with a large one. */
  public long maxTotalBytes() {
    long capacity = capacityBytes();
    return capacity - capacity / SPARED_FRACTION;
  }

  /** The total of all reservations. */
  public long reservedBytes() {
    return reservedBytes.get();
  }

  /** The total of one use's reservations. */
  public long reservedBytes(MemoryUse use) {
    return account(use).bytes.get();
  }

  /** The total that a use's reservations may reach, given those of the other uses. */
  public long limitBytes(MemoryUse use) {
    return limitBytes(use, capacityBytes() - (reservedBytes() - reservedBytes(use)));
  }

  private long limitBytes(MemoryUse use, long availableBytes) {
    double perFreeByte = use.kind.perFreeByte;
    return Math.max(minimumBytes(use), (long) (availableBytes * (perFreeByte / (1 + perFreeByte))));
  }

  /**
   * What a use may still {@linkplain Reservation#add add}; negative above its limit. Holders that
   * last indefinitely check this, because they must not take the share of an only reservation.
   */
  public long remainingBytes(MemoryUse use) {
    return limitBytes(use) - reservedBytes(use);
  }

  /** Like {@link #remainingBytes}, for state that the other replicas of a shard must hold too. */
  public long remainingReplicatedBytes(MemoryUse use) {
    return Math.max(
        minimumBytes(use) - reservedBytes(use), Math.min(remainingBytes(use), peerFreeBytes / 2));
  }

  /** Records the least memory that is free in the pools of the nodes that share a shard. */
  public void setPeerFreeBytes(long bytes) {
    peerFreeBytes = bytes;
  }

  /** Records the smallest heap among the cluster's nodes. */
  public void setSmallestHeapBytes(long bytes) {
    smallestHeapBytes = bytes;
  }

  /** The smallest heap among the cluster's nodes, as far as this node knows. */
  public long smallestHeapBytes() {
    return smallestHeapBytes;
  }

  /** Whether the running task may allocate this much without a reservation. */
  public boolean hasRoomForCopy(long bytes) {
    return reservedBytes() + bytes <= capacityBytes() + heapBytes / MARGIN_FRACTION;
  }

  private long minimumBytes(MemoryUse use) {
    return heapBytes / use.kind.minimumFraction;
  }

  /** Whether a use has reached its limit, or has reservations that wait. */
  public boolean isFull(MemoryUse use) {
    long bytes = reservedBytes(use);
    return waiters(use) > 0 || (bytes >= minimumBytes(use) && bytes >= limitBytes(use));
  }

  /** Whether any reservation waits. */
  public boolean hasWaiters() {
    return hasWaiters;
  }

  /** The number of a use's reservations that wait. */
  public int waiters(MemoryUse use) {
    return account(use).waiters;
  }

  @SuppressWarnings("EnumOrdinal") // the list has one account for each use, in their order
  private Account account(MemoryUse use) {
    return accounts.get(use.ordinal());
  }

  /** A reservation that holds memory may overtake waiters, which may be waiting for it to end. */
  boolean tryAdd(Reservation reservation, long bytes) {
    return (reservation.bytes() > 0 || waiters(reservation.use()) == 0)
        && addIfFits(reservation, bytes);
  }

  /** An amount that does not fit is never added, because other threads would see a full pool. */
  private boolean addIfFits(Reservation reservation, long bytes) {
    Account account = account(reservation.use());
    AtomicLong ofUse = account.bytes;
    while (true) {
      long before = reservedBytes.get();
      long allBytes = before + bytes;
      long useBytes =
          ofUse.get()
              + bytes
              - (reservation.equals(account.oversized) ? 0 : account.oversizedBytes());
      long limit = limitBytes(reservation.use(), capacityBytes() - (allBytes - useBytes));
      long restBytes = ofUse.get() - reservation.bytes();
      if (useBytes > limit && (restBytes > limit / LITTLE_FRACTION || allBytes > maxTotalBytes())) {
        return false;
      }
      if (reservedBytes.compareAndSet(before, allBytes)) {
        ofUse.addAndGet(bytes);
        reservation.added(bytes);
        if (useBytes > limit) {
          account.oversized = reservation;
        }
        return true;
      }
    }
  }

  void add(Reservation reservation, long deltaBytes) {
    reservation.added(deltaBytes);
    Account account = account(reservation.use());
    account.bytes.addAndGet(deltaBytes);
    reservedBytes.addAndGet(deltaBytes);
    if (deltaBytes < 0) {
      if (reservation.equals(account.oversized) && reservation.bytes() == 0) {
        account.oversized = null;
      }
      serveWaiters();
    }
  }

  void await(Reservation reservation, long bytes, Runnable onReserved) {
    Account account = account(reservation.use());
    synchronized (this) {
      if (account.queue.containsKey(reservation)) {
        throw new IllegalStateException("the reservation is already waiting");
      }
      if (reservation.bytes() > 0) {
        account.queue.putFirst(reservation, new Waiter(bytes, onReserved));
      } else {
        account.queue.putLast(reservation, new Waiter(bytes, onReserved));
      }
      account.waiters = account.queue.size();
      hasWaiters = true;
    }
    serveWaiters();
  }

  boolean cancel(Reservation reservation) {
    Account account = account(reservation.use());
    if (account.waiters == 0) {
      return false;
    }
    boolean wasWaiting;
    synchronized (this) {
      wasWaiting = account.queue.remove(reservation) != null;
      account.waiters = account.queue.size();
    }
    serveWaiters();
    return wasWaiting;
  }

  /** Serves the later stages of a request first, because they free the memory of earlier ones. */
  private void serveWaiters() {
    if (!hasWaiters) {
      return;
    }
    List<Runnable> served = new ArrayList<>(0);
    synchronized (this) {
      boolean remain = false;
      for (Account account : accounts.reversed()) {
        for (Map.Entry<Reservation, Waiter> first = account.queue.firstEntry();
            first != null && addIfFits(first.getKey(), first.getValue().bytes());
            first = account.queue.firstEntry()) {
          account.queue.pollFirstEntry();
          account.waiters = account.queue.size();
          served.add(first.getValue().onReserved());
        }
        remain |= !account.queue.isEmpty();
      }
      hasWaiters = remain;
    }
    served.forEach(Runnable::run);
  }
}
