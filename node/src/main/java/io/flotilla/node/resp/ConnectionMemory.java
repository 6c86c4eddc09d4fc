package io.flotilla.node.resp;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.util.function.Consumer;

/**
 * One connection's reservation for its partial, pending and queued requests. It moves to {@link
 * MemoryUse#LARGE_REQUESTS} with a large request or transaction, so that small requests never wait
 * behind one. Amounts are the connection's totals, in bytes of heap.
 *
 * <p>Confined to the connection's loop.
 */
final class ConnectionMemory {
  /** A connection needs no reservation for this much, so PING and DEL never wait. */
  static final int OWN_BYTES = 1 << 10;

  /** A value of 64 KiB with its key is still small. */
  private static final long MAX_SMALL_BYTES = 66 << 10;

  /** Reserved in advance for the options that follow a value. */
  private static final long SPARE_BYTES = 512;

  /** Reserved in advance for a pipeline, so that its requests rarely touch the pool. */
  private static final long PIPELINE_SPARE_BYTES = 16 << 10;

  /** A request is refused after a minute, or after ten seconds in which no waiter was served. */
  private static final int MAX_WAIT_TICKS = 600;

  private static final int MAX_STUCK_TICKS = 100;

  /** After a second, holders suspect a deadlock even if half of the memory is held by others. */
  private static final int SUSPICION_TICKS = 10;

  private final RequestMemoryLimit node;
  private final MemoryPool pool;
  private final ConnectionLoop loop;
  private final Consumer<Boolean> onWaitEnded;
  private final Reservation small;
  private final Reservation large;
  private Reservation current;

  /** The same as {@link #current} unless it waits for its first large reservation. */
  private Reservation awaited;

  private boolean isWaiting;
  private int waitTicks;
  private int stuckTicks;
  private long servedWaitsAtLastTick;

  /** Its age among the {@link WaitingHolders}, until it holds nothing; 0 if it has none. */
  private long ticket;

  /**
   * Creates an empty reservation.
   *
   * @param onWaitEnded receives whether the memory was reserved
   */
  ConnectionMemory(RequestMemoryLimit node, ConnectionLoop loop, Consumer<Boolean> onWaitEnded) {
    this.node = node;
    this.pool = node.pool;
    this.loop = loop;
    this.onWaitEnded = onWaitEnded;
    this.small = pool.open(MemoryUse.REQUESTS);
    this.large = pool.open(MemoryUse.LARGE_REQUESTS);
    this.current = small;
    this.awaited = small;
  }

  /**
   * Reserves memory if the pool has it now.
   *
   * @param unfinishedBytes the part for the request or transaction that is being received
   * @param isPipelined whether earlier requests are in flight, for which it can wait instead
   */
  boolean tryReserve(long totalBytes, long unfinishedBytes, boolean isPipelined) {
    if (totalBytes <= OWN_BYTES + current.bytes()) {
      return true;
    }
    Reservation target = targetFor(unfinishedBytes);
    long moreBytes = missingBytes(target, totalBytes) + (isPipelined ? PIPELINE_SPARE_BYTES : 0);
    if ((isPipelined && !mayPipeline(target.use(), moreBytes)) || !target.tryAdd(moreBytes)) {
      return false;
    }
    moveTo(target);
    return true;
  }

  /** Pipelines leave half of the limit, because a client that does not read keeps its own. */
  private boolean mayPipeline(MemoryUse use, long moreBytes) {
    return pool.waiters(use) == 0
        && pool.reservedBytes(use) + moreBytes <= pool.limitBytes(use) / 2;
  }

  /** Whether a small amount that cannot wait may exceed the limit. */
  boolean mayOverdraw(long totalBytes) {
    return totalBytes <= MAX_SMALL_BYTES
        && pool.reservedBytes(MemoryUse.REQUESTS) < 2 * pool.limitBytes(MemoryUse.REQUESTS);
  }

  /** Starts to wait, unless the pool is too small; returns whether it waits. */
  boolean await(long totalBytes) {
    if (totalBytes > MAX_SMALL_BYTES && totalBytes > pool.maxReservationBytes()) {
      return false;
    }
    isWaiting = true;
    waitTicks = 0;
    stuckTicks = 0;
    awaited = targetFor(totalBytes);
    WaitingHolders holders = holders();
    ticket =
        awaited.bytes() == 0
            ? 0
            : holders.add(ticket, awaited.bytes(), () -> loop.execute(this::refuse));
    long ownTicket = ticket;
    awaited.await(
        missingBytes(awaited, totalBytes),
        () -> {
          holders.served(ownTicket);
          loop.execute(() -> endWait(true));
        });
    long allBytes = pool.reservedBytes(awaited.use());
    holders.refuseOneAbove(allBytes - allBytes / 16);
    return true;
  }

  boolean isWaiting() {
    return isWaiting;
  }

  /** Whether other connections wait for the kind of memory that this one holds. */
  boolean isWantedByOthers() {
    return current.bytes() > 0 && pool.waiters(current.use()) > 0;
  }

  void tick() {
    if (!isWaiting) {
      return;
    }
    long servedWaits = holders().servedWaits();
    stuckTicks = servedWaits == servedWaitsAtLastTick ? stuckTicks + 1 : 0;
    servedWaitsAtLastTick = servedWaits;
    if (++waitTicks >= MAX_WAIT_TICKS || stuckTicks >= MAX_STUCK_TICKS) {
      refuse();
    } else if (stuckTicks >= SUSPICION_TICKS && ticket != 0) {
      holders().refuseOneAbove(pool.reservedBytes(awaited.use()) / 2);
    }
  }

  private void refuse() {
    if (isWaiting && awaited.cancel()) {
      holders().remove(ticket);
      endWait(false);
    }
  }

  private void endWait(boolean isReserved) {
    if (isWaiting) {
      isWaiting = false;
      moveTo(isReserved ? awaited : current);
      onWaitEnded.accept(isReserved);
    }
  }

  /** Releases what is not in use, or adds what could not wait. */
  void set(long totalBytes) {
    long bytes = Math.max(0, totalBytes - OWN_BYTES);
    if (isWaiting || bytes == current.bytes()) {
      return;
    }
    if (totalBytes <= MAX_SMALL_BYTES && current.equals(large)) {
      small.add(bytes);
      moveTo(small);
    } else {
      current.set(bytes == 0 ? 0 : Math.clamp(current.bytes(), bytes, bytes + SPARE_BYTES));
    }
    ticket = bytes == 0 ? 0 : ticket;
  }

  void close() {
    holders().remove(isWaiting ? ticket : 0);
    isWaiting = false;
    small.close();
    large.close();
  }

  private Reservation targetFor(long unfinishedBytes) {
    return unfinishedBytes > MAX_SMALL_BYTES ? large : current;
  }

  private static long missingBytes(Reservation target, long totalBytes) {
    return totalBytes - OWN_BYTES + SPARE_BYTES - target.bytes();
  }

  private void moveTo(Reservation target) {
    if (!target.equals(current)) {
      current.set(0);
      current = target;
      ticket = 0;
    }
  }

  private WaitingHolders holders() {
    return awaited.equals(large) ? node.largeHolders : node.smallHolders;
  }
}
