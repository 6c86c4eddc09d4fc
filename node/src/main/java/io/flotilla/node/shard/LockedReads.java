package io.flotilla.node.shard;

import io.flotilla.statemachine.apply.LockChecks;
import io.flotilla.statemachine.apply.LockFootprint;
import io.flotilla.statemachine.transactions.Stamping;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The connections whose next read waits for the locks of a transaction across shards, in arrival
 * order. On the leader each has a claim in the {@link LockWaits}, so that new locks cannot starve
 * it. A listing waits only for the transactions that it has found, and so holds back no others.
 *
 * <p>Confined to the shard loop, except for {@link #isEmpty}.
 */
final class LockedReads {
  private static final long NO_CLAIM = 0;

  private final ShardReplica shard;
  private final LockChecks locks;
  private final LongSupplier nanoTime;
  private final long maxWaitNanos;
  private final Map<PausedReads, Wait> waits = new LinkedHashMap<>();
  private long reviewedReleases;
  private volatile boolean empty = true;

  private record Wait(
      Iterable<Request> reads,
      LockFootprint footprint,
      long deadlineNanos,
      long claim,
      LockWaitMemory.Holder reservation) {}

  LockedReads(ShardReplica shard, LockChecks locks, LongSupplier nanoTime, long maxWaitNanos) {
    this.shard = shard;
    this.locks = locks;
    this.nanoTime = nanoTime;
    this.maxWaitNanos = maxWaitNanos;
  }

  boolean isEmpty() {
    return empty;
  }

  /**
   * The keys of the first read, and of those that must see the same state, if one of them is
   * locked. Otherwise null.
   */
  @Nullable LockFootprint blockedKeys(Iterable<Request> reads) {
    if (locks.isEmpty()) {
      return null;
    }
    Iterator<Request> each = reads.iterator();
    Request first = each.next();
    if (first.kind == Request.Kind.STALE_READ
        || (isSingleListing(reads) && mayIgnore(first, locks))) {
      return null;
    }
    LockFootprint footprint = footprint(first);
    while (each.hasNext()) {
      Request next = each.next();
      if (!next.continuesTransaction()) {
        break;
      }
      footprint.addAll(footprint(next));
    }
    return locks.blocks(footprint) ? footprint : null;
  }

  /**
   * Whether a read may run despite the locks on its keys. A listing needs only the transactions
   * that may have had their replies before it began, unless its stamp reveals those.
   */
  static boolean mayIgnore(Request read, LockChecks locks) {
    if (read.kind == Request.Kind.STALE_READ || read.stamping() == Stamping.AT_ONCE) {
      return true;
    }
    if (!LockChecks.isListing(read.command())) {
      return false;
    }
    if (read.earlierHolders == null) {
      read.earlierHolders = locks.holdersOf(read.scope(), read.command(), read.argv());
    }
    return read.earlierHolders.stream().noneMatch(locks::isHolder);
  }

  /** Whether the first read is a listing, and no other must see the same state. */
  private static boolean isSingleListing(Iterable<Request> reads) {
    Iterator<Request> each = reads.iterator();
    return LockChecks.isListing(each.next().command())
        && !(each.hasNext() && each.next().continuesTransaction());
  }

  private LockFootprint footprint(Request read) {
    return locks.footprint(read.scope(), read.command(), read.argv());
  }

  /** Adds the reads if the first of them must wait, and returns whether it must. */
  boolean addIfBlocked(PausedReads reads) {
    LockFootprint footprint = blockedKeys(reads.reads);
    if (footprint == null) {
      return false;
    }
    Request first = reads.reads.element();
    if (first.lockDeadlineNanos == 0) {
      first.lockDeadlineNanos = nanoTime.getAsLong() + maxWaitNanos;
    }
    // A claim without keys still ends the delay of COMMITs.
    LockFootprint claimed = isSingleListing(reads.reads) ? new LockFootprint() : footprint;
    long claim = shard.leadsOnLoop() ? shard.claimKeys(claimed, false) : NO_CLAIM;
    waits.put(
        reads,
        new Wait(
            reads.reads,
            footprint,
            first.lockDeadlineNanos,
            claim,
            shard.lockWaitMemory().new Holder()));
    first.onLockWait();
    empty = false;
    return true;
  }

  /**
   * Removes the reads whose keys are no longer locked.
   *
   * @param restored whether a snapshot has replaced the locks
   */
  List<PausedReads> removeUnblocked(boolean restored) {
    if (!restored && reviewedReleases == locks.releases()) {
      return List.of();
    }
    reviewedReleases = locks.releases();
    return remove(wait ->
        !locks.blocks(wait.footprint)
            || (isSingleListing(wait.reads) && mayIgnore(wait.reads.iterator().next(), locks)));
  }

  List<PausedReads> removeExpired(long nowNanos) {
    return remove(wait -> nowNanos - wait.deadlineNanos >= 0);
  }

  /** Removes the reads that exceed the {@link LockWaitMemory}. */
  List<PausedReads> removeExcess(long nowNanos) {
    return remove(
        wait -> !wait.reservation.update(wait.reads, maxWaitNanos + nowNanos - wait.deadlineNanos));
  }

  void clear() {
    remove(wait -> true);
  }

  private List<PausedReads> remove(Predicate<Wait> condition) {
    List<PausedReads> removed = new ArrayList<>();
    waits.forEach((reads, wait) -> {
      if (condition.test(wait)) {
        removed.add(reads);
        wait.reservation.release();
        shard.releaseClaim(wait.claim);
      }
    });
    removed.forEach(waits::remove);
    empty = waits.isEmpty();
    return removed;
  }
}
