package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.expiry.DeadlineHeap;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The deadlines of a keyspace: a heap for each slot, and a heap of these by their first deadlines.
 * So all of a slot's come and go in one step.
 */
final class SlotDeadlines {
  private final DeadlineHeap<OfSlot> slots = new DeadlineHeap<>();
  private int size;

  /** One slot's. */
  static final class OfSlot implements Expirable {
    final DeadlineHeap<Entry.Expiring> heap = new DeadlineHeap<>();
    private long firstMillis;
    private int placeAmongSlots = NOWHERE;

    @Override
    public long deadlineMillis() {
      return firstMillis;
    }

    @Override
    public void deadlineMillis(long millis) {
      firstMillis = millis;
    }

    @Override
    public int place() {
      return placeAmongSlots;
    }

    @Override
    public void place(int place) {
      placeAmongSlots = place;
    }
  }

  int size() {
    return size;
  }

  /** The earliest of all, or {@link Expirable#NEVER}. */
  long firstMillis() {
    OfSlot first = slots.first();
    return first == null ? Expirable.NEVER : first.firstMillis;
  }

  void schedule(SlotTable table, Entry.Expiring entry, long deadlineMillis) {
    if (table.deadlines == null) {
      table.deadlines = new OfSlot();
    }
    size += entry.place() == Expirable.NOWHERE ? 1 : 0;
    table.deadlines.heap.schedule(entry, deadlineMillis);
    rank(table.deadlines);
  }

  void cancel(SlotTable table, Entry.Expiring entry) {
    if (table.deadlines != null && entry.place() != Expirable.NOWHERE) {
      size--;
      table.deadlines.heap.cancel(entry);
      rank(table.deadlines);
    }
  }

  /** The table's deadlines count from now on. */
  void attach(SlotTable table) {
    if (table.deadlines != null) {
      size += table.deadlines.heap.size();
      rank(table.deadlines);
    }
  }

  /** They stay with the table, and do not count. */
  void detach(SlotTable table) {
    if (table.deadlines != null) {
      size -= table.deadlines.heap.size();
      slots.cancel(table.deadlines);
    }
  }

  private void rank(OfSlot slot) {
    Entry.Expiring first = slot.heap.first();
    if (first == null) {
      slots.cancel(slot);
    } else if (slot.place() == Expirable.NOWHERE || slot.firstMillis != first.deadlineMillis()) {
      slots.schedule(slot, first.deadlineMillis());
    }
  }

  /** At most so many of those that are due by this time. */
  List<Entry.Expiring> due(long nowMillis, int limit) {
    List<Entry.Expiring> due = new ArrayList<>();
    slots.due(nowMillis, limit, slot -> slot.heap.due(nowMillis, limit - due.size(), due::add));
    return due;
  }

  /** Calls for the entries of these ranks, which ascend, until one is {@link #size} or more. */
  void visit(LongSupplier ranks, Consumer<Entry.Expiring> visitor) {
    long rank = ranks.getAsLong();
    long passed = 0;
    for (int place = 0; place < slots.size(); place++) {
      DeadlineHeap<Entry.Expiring> heap = slots.thingAt(place).heap;
      for (; rank < passed + heap.size(); rank = ranks.getAsLong()) {
        visitor.accept(heap.thingAt((int) (rank - passed)));
      }
      passed += heap.size();
    }
  }
}
