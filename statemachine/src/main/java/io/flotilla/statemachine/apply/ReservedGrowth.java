package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.log.EntryBudget;
import java.util.function.Supplier;

/**
 * The data that a shard's evaluated transactions will add when they commit. A COMMIT cannot fail,
 * so this memory is reserved from the evaluation until the transaction ends.
 *
 * <p>Not replicated. Confined to the shard loop.
 */
final class ReservedGrowth {
  /** Smaller reservations never wait for others. The coordinators' permits bound their number. */
  private static final long SMALL_BYTES = 64 << 10;

  /**
   * The limits of the entry with a LOCK.
   *
   * @param usedBytes the shard's data and reservations at that time
   */
  record AtLock(Meter.Limits limits, long usedBytes) {}

  private Supplier<EntryBudget> budgets = () -> EntryBudget.UNLIMITED;
  private long bytes;

  /** The growth beyond the commands' arguments, which are in memory already. */
  private long growthBytes;

  void limit(Supplier<EntryBudget> current) {
    budgets = current;
  }

  long bytes() {
    return bytes;
  }

  void add(long moreBytes, long moreGrowthBytes) {
    bytes += moreBytes;
    growthBytes += moreGrowthBytes;
  }

  void clear() {
    bytes = 0;
    growthBytes = 0;
  }

  AtLock atLock(Meter.Limits limits, long dataBytes) {
    return new AtLock(limits, dataBytes + bytes);
  }

  /** Returns what the shard's growth has left of a LOCK's limits, capped by the current budget. */
  EntryBudget remaining(AtLock lock, long dataBytes) {
    EntryBudget current = budgets.get();
    Meter.Limits limits = lock.limits;
    return new EntryBudget(
        Math.min(current.freeBytes(), limits.freeBytes() - (dataBytes + bytes - lock.usedBytes)),
        Math.min(current.growthBytes(), limits.growthBytes()),
        limits.replyBytes(),
        limits.steps());
  }

  /**
   * Whether a transaction may keep this part of {@link #growthBytes}. The leaders of other shards
   * spend the same heaps, so all transactions together get only the growth of one entry.
   */
  boolean admits(long ownGrowthBytes, EntryBudget budget) {
    return ownGrowthBytes <= SMALL_BYTES
        || growthBytes <= budget.growthBytes()
        || growthBytes - ownGrowthBytes <= budget.sharedGrowthBytes();
  }
}
