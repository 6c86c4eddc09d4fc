package io.flotilla.node.shard;

import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Bounds the data that the holders of a shard's locks may add beyond their arguments. Only the
 * leader that evaluated them knows the amount. However, it admits no more than the growth of one
 * entry, and every replica sees the budgets of the entries that granted the locks.
 *
 * <p>Confined to the shard loop, except for {@link #bytes}.
 */
final class LockedGrowth {
  private final Supplier<List<OpenTransaction>> open;

  /** The bound for each holder at the last review. */
  private Map<TransactionId, Long> reviewed = Map.of();

  /** The bound for the holders that came later. */
  private long recentBytes;

  private volatile long bytes;

  LockedGrowth(Supplier<List<OpenTransaction>> open) {
    this.open = open;
  }

  long bytes() {
    return bytes;
  }

  /** Records the budget of an entry after which keys are locked. */
  void locked(EntryBudget budget) {
    long entryBytes = budget.growthBytes() + budget.growthBytes() / EntryBudget.SHARED_FRACTION;
    recentBytes = Math.max(recentBytes, entryBytes);
    if (entryBytes >= bytes) {
      bytes = entryBytes;
    } else if (entryBytes < bytes - bytes / EntryBudget.SHARED_FRACTION) {
      review();
    }
  }

  /** Records that no key is locked. */
  void unlocked() {
    if (bytes != 0) {
      reviewed = Map.of();
      recentBytes = 0;
      bytes = 0;
    }
  }

  /** A busy shard always has locks, so the bound must also fall when their holders change. */
  private void review() {
    Map<TransactionId, Long> holders = new HashMap<>();
    for (OpenTransaction each : open.get()) {
      if (each.undelivered() == null) {
        holders.put(each.id(), Math.max(recentBytes, reviewed.getOrDefault(each.id(), 0L)));
      }
    }
    reviewed = holders;
    recentBytes = 0;
    bytes = holders.values().stream().reduce(0L, Math::max);
  }
}
