package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.RegionPadding;

/**
 * The heap that one {@link SlotTable} takes with its keys and values, kept as a part of its shard's
 * total. Whatever allocates or releases memory for the table reports it here.
 *
 * <p>Invariant: the total includes exactly the tables that are attached.
 */
final class TableHeap {
  private final HeapTally total;
  private long bytes;
  private RegionPadding padding = RegionPadding.NONE;
  private boolean attached = true;

  TableHeap(HeapTally total) {
    this.total = total;
  }

  /** Records growth, or a release if it is negative. */
  void add(long grownBytes) {
    add(grownBytes, RegionPadding.NONE, 1);
  }

  /** Adds objects with their padding (sign 1), or removes them (sign -1). */
  void add(long objectBytes, RegionPadding objectPadding, int sign) {
    assert attached : "a dropped table was modified";
    bytes += sign * objectBytes;
    if (!objectPadding.isNone()) {
      padding = padding.plus(objectPadding, sign);
    }
    total.add(objectBytes, objectPadding, sign);
    assert bytes >= 0 : bytes;
  }

  void addTo(HeapTally tally) {
    tally.add(bytes, padding);
  }

  /** Takes a dropped table out of the total, or puts it back for an undo. */
  void setAttached(boolean on) {
    assert attached != on;
    attached = on;
    total.add(bytes, padding, on ? 1 : -1);
  }
}
