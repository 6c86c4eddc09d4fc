package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.expiry.ExpiryHeap;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Expiration index of a keyspace: one heap of ranges per slot, and a heap of those heaps, both
 * ordered by the earliest expiration time. A whole slot can therefore be attached or detached in
 * one step.
 */
final class SlotExpiryIndex {
  private final ExpiryHeap<SlotHeap> slots = new ExpiryHeap<>();
  private int size;

  /** The heap of one slot. */
  static final class SlotHeap implements Expirable {
    /** This object, its smallest heap, and its place among the slots. */
    private static final int HEAP_BYTES = 88;

    final ExpiryHeap<KeyRange> heap = new ExpiryHeap<>();

    /** The number of keys with a due time. */
    int keys;

    private long firstMillis;
    private int indexAmongSlots = NOT_IN_HEAP;

    /** Adds keys that expire by this time to the list, until it has {@code limit} of them. */
    void due(long nowMillis, int limit, List<byte[]> due) {
      heap.due(
          nowMillis,
          limit - due.size(),
          range -> {
            for (int i = 0; due.size() < limit && i < range.size; i++) {
              if (range.dueMillis(i) <= nowMillis && range.dueMillis(i) != NEVER) {
                due.add(range.at(i).key());
              }
            }
          });
    }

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

  /** Sets an entry's due time, or clears it ({@link Expirable#NEVER}). */
  void schedule(SlotTable table, KeyEntry entry, long dueMillis) {
    long old = entry.dueMillis();
    if (dueMillis == old) {
      return;
    }
    if (table.expiry == null) {
      table.expiry = new SlotHeap();
      table.heap.add(SlotHeap.HEAP_BYTES);
    }
    SlotHeap slot = table.expiry;
    KeyRange range = entry.range;
    int before = range.expiring;
    range.dueMillis(entry.position, dueMillis);
    if (range.expiring != before) {
      slot.keys += range.expiring - before;
      size += range.expiring - before;
    }
    if (range.expiring == 0) {
      slot.heap.cancel(range);
    } else if (before == 0
        || (dueMillis != Expirable.NEVER && dueMillis < range.expiresAtMillis())) {
      slot.heap.schedule(range, dueMillis);
    } else if (old == range.expiresAtMillis()) {
      slot.heap.schedule(range, range.scanFirstDueMillis(old));
    } else {
      return;
    }
    rank(slot);
  }

  /** Adds the table's heap to the index. */
  void attach(SlotTable table) {
    if (table.expiry != null) {
      size += table.expiry.keys;
      rank(table.expiry);
    }
  }

  /** Removes the table's heap from the index. The table keeps it. */
  void detach(SlotTable table) {
    if (table.expiry != null) {
      size -= table.expiry.keys;
      slots.cancel(table.expiry);
    }
  }

  private void rank(SlotHeap slot) {
    KeyRange first = slot.heap.first();
    if (first == null) {
      slots.cancel(slot);
    } else if (slot.heapIndex() == Expirable.NOT_IN_HEAP
        || slot.firstMillis != first.expiresAtMillis()) {
      slots.schedule(slot, first.expiresAtMillis());
    }
  }

  /** Returns up to {@code limit} keys that expire by this time. */
  List<byte[]> due(long nowMillis, int limit) {
    List<byte[]> due = new ArrayList<>();
    slots.due(
        nowMillis,
        limit,
        slot -> {
          if (due.size() < limit) {
            slot.due(nowMillis, limit, due);
          }
        });
    return due;
  }

  /** Visits the entries at these ascending ranks, until a rank is {@link #size} or more. */
  void visit(LongSupplier ranks, Consumer<KeyEntry> visitor) {
    long rank = ranks.getAsLong();
    long passed = 0;
    for (int slotIndex = 0; slotIndex < slots.size(); slotIndex++) {
      SlotHeap slot = slots.itemAt(slotIndex);
      long slotEnd = passed + slot.keys;
      for (int rangeIndex = 0; rank < slotEnd; rangeIndex++) {
        KeyRange range = slot.heap.itemAt(rangeIndex);
        long rangeEnd = passed + range.expiring;
        for (int i = 0; rank < rangeEnd; i++) {
          if (range.dueMillis(i) != Expirable.NEVER && passed++ == rank) {
            visitor.accept(range.at(i));
            rank = ranks.getAsLong();
          }
        }
        passed = rangeEnd;
      }
      passed = slotEnd;
    }
  }
}
