package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.expiry.ExpiryHeap;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Expiration index of a keyspace: one heap per slot, and a heap of those heaps ordered by their
 * earliest expiration time. A whole slot can therefore be attached or detached in one step.
 */
final class SlotExpiryIndex {
  private final ExpiryHeap<SlotHeap> slots = new ExpiryHeap<>();
  private int size;

  /** The heap of one slot. */
  static final class SlotHeap implements Expirable {
    final ExpiryHeap<KeyEntry.Expiring> heap = new ExpiryHeap<>();
    private long firstMillis;
    private int indexAmongSlots = NOT_IN_HEAP;

    @Override
    public long expiresAtMillis() {
      return firstMillis;
    }

    @Override
    public void expiresAtMillis(long millis) {
      firstMillis = millis;
    }

    @Override
    public int heapIndex() {
      return indexAmongSlots;
    }

    @Override
    public void heapIndex(int heapIndex) {
      indexAmongSlots = heapIndex;
    }
  }

  int size() {
    return size;
  }

  /** The earliest expiration time, or {@link Expirable#NEVER}. */
  long firstMillis() {
    SlotHeap first = slots.first();
    return first == null ? Expirable.NEVER : first.firstMillis;
  }

  void schedule(SlotTable table, KeyEntry.Expiring entry, long expiresAtMillis) {
    if (table.expiry == null) {
      table.expiry = new SlotHeap();
    }
    size += entry.heapIndex() == Expirable.NOT_IN_HEAP ? 1 : 0;
    table.expiry.heap.schedule(entry, expiresAtMillis);
    rank(table.expiry);
  }

  void cancel(SlotTable table, KeyEntry.Expiring entry) {
    if (table.expiry != null && entry.heapIndex() != Expirable.NOT_IN_HEAP) {
      size--;
      table.expiry.heap.cancel(entry);
      rank(table.expiry);
    }
  }

  /** Adds the table's heap to the index. */
  void attach(SlotTable table) {
    if (table.expiry != null) {
      size += table.expiry.heap.size();
      rank(table.expiry);
    }
  }

  /** Removes the table's heap from the index. The table keeps it. */
  void detach(SlotTable table) {
    if (table.expiry != null) {
      size -= table.expiry.heap.size();
      slots.cancel(table.expiry);
    }
  }

  private void rank(SlotHeap slot) {
    KeyEntry.Expiring first = slot.heap.first();
    if (first == null) {
      slots.cancel(slot);
    } else if (slot.heapIndex() == Expirable.NOT_IN_HEAP
        || slot.firstMillis != first.expiresAtMillis()) {
      slots.schedule(slot, first.expiresAtMillis());
    }
  }

  /** Returns up to {@code limit} entries that expire by this time. */
  List<KeyEntry.Expiring> due(long nowMillis, int limit) {
    List<KeyEntry.Expiring> due = new ArrayList<>();
    slots.due(nowMillis, limit, slot -> slot.heap.due(nowMillis, limit - due.size(), due::add));
    return due;
  }

  /** Visits the entries at these ascending ranks, until a rank is {@link #size} or more. */
  void visit(LongSupplier ranks, Consumer<KeyEntry.Expiring> visitor) {
    long rank = ranks.getAsLong();
    long passed = 0;
    for (int heapIndex = 0; heapIndex < slots.size(); heapIndex++) {
      ExpiryHeap<KeyEntry.Expiring> heap = slots.itemAt(heapIndex).heap;
      for (; rank < passed + heap.size(); rank = ranks.getAsLong()) {
        visitor.accept(heap.itemAt((int) (rank - passed)));
      }
      passed += heap.size();
    }
  }
}
