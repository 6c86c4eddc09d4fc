package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Arrays;

/**
 * Counts the visible keys of a keyspace by {@link SizeClass}.
 *
 * <p>Each table has its own counts too, so that a slot can be hidden or cleared without visiting
 * its keys. The keys of a slot usually share one class, which the table therefore counts in a
 * field.
 */
final class SizeCounts {
  static final int[] NO_CLASSES = {};

  private static final int PAIR_BYTES = 2 * Integer.BYTES;

  private final long[] totals = new long[SizeClass.LOCAL_COUNT];

  /** Records that a visible table gained a key of this class (sign 1), or lost one (sign -1). */
  void add(SlotTable table, int sizeClass, int sign) {
    totals[sizeClass] += sign;
    if (table.size == 0) {
      table.firstSizeClass = sizeClass;
    }
    if (sizeClass == table.firstSizeClass) {
      table.keysOfFirstSizeClass += sign;
    } else {
      int at = positionOf(table, sizeClass);
      table.otherSizeClasses[at + 1] += sign;
    }
  }

  /** Finds the pair of a class, or else assigns it an unused or new one. */
  private static int positionOf(SlotTable table, int sizeClass) {
    int[] pairs = table.otherSizeClasses;
    int unused = pairs.length;
    for (int at = 0; at < pairs.length; at += 2) {
      if (pairs[at] == sizeClass) {
        return at;
      }
      unused = pairs[at + 1] == 0 ? at : unused;
    }
    if (unused == pairs.length) {
      table.otherSizeClasses = Arrays.copyOf(pairs, pairs.length + 2);
      table.heap.add(pairs.length == 0 ? HeapTally.arrayBytes(PAIR_BYTES) : PAIR_BYTES);
    }
    table.otherSizeClasses[unused] = sizeClass;
    return unused;
  }

  /** Adds a whole table to the totals (sign 1), or removes it (sign -1). */
  void count(SlotTable table, long sign) {
    totals[table.firstSizeClass] += sign * table.keysOfFirstSizeClass;
    for (int at = 0; at < table.otherSizeClasses.length; at += 2) {
      totals[table.otherSizeClasses[at]] += sign * table.otherSizeClasses[at + 1];
    }
  }

  KeySizes current() {
    long[] counts = Arrays.copyOf(totals, SizeClass.COUNT);
    for (int local = SizeClass.COUNT; local < totals.length; local++) {
      counts[SizeClass.sharedOfLocal(local)] += totals[local];
    }
    return new KeySizes(counts);
  }

  static long largestMutableStringBytes(SlotTable table) {
    int largest = table.keysOfFirstSizeClass > 0 ? table.firstSizeClass : 0;
    for (int at = 0; at < table.otherSizeClasses.length; at += 2) {
      if (table.otherSizeClasses[at + 1] > 0) {
        largest = Math.max(largest, table.otherSizeClasses[at]);
      }
    }
    return largest < SizeClass.COUNT ? 0 : SizeClass.capacityOfLocal(largest);
  }

  long largestMutableStringBytes() {
    for (int local = totals.length - 1; local >= SizeClass.COUNT; local--) {
      if (totals[local] > 0) {
        return SizeClass.capacityOfLocal(local);
      }
    }
    return 0;
  }
}
