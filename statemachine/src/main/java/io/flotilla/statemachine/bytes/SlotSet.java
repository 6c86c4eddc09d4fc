package io.flotilla.statemachine.bytes;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.IntPredicate;
import java.util.function.ToIntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** An immutable set of hash slots. */
public final class SlotSet {
  /** The empty set. */
  public static final SlotSet NONE = new SlotSet(new BitSet());

  /** The set of all slots. */
  public static final SlotSet ALL = of(IntStream.range(0, HashSlot.COUNT));

  private final BitSet bits;

  private SlotSet(BitSet bits) {
    this.bits = bits;
  }

  /** Creates a set of these slots. */
  public static SlotSet of(IntStream slots) {
    return new SlotSet(slots.collect(BitSet::new, BitSet::set, BitSet::or));
  }

  /** Creates a set from inclusive ranges, skipping invalid slots. */
  public static <R> SlotSet of(List<R> ranges, ToIntFunction<R> first, ToIntFunction<R> last) {
    BitSet bits = new BitSet();
    for (R range : ranges) {
      int from = Math.clamp(first.applyAsInt(range), 0, HashSlot.COUNT);
      bits.set(from, Math.clamp(last.applyAsInt(range) + 1L, from, HashSlot.COUNT));
    }
    return new SlotSet(bits);
  }

  /** Creates a set from a bitmap. */
  public static SlotSet of(long[] bitmap) {
    return new SlotSet(BitSet.valueOf(bitmap));
  }

  /** Whether the set contains this slot. */
  public boolean has(int slot) {
    return slot >= 0 && bits.get(slot);
  }

  /** The first slot from this one on that the set lacks, or the number of slots. */
  public int nextAbsent(int slot) {
    return bits.nextClearBit(slot);
  }

  /** Whether the set is empty. */
  public boolean isEmpty() {
    return bits.isEmpty();
  }

  /** The number of slots. */
  public int size() {
    return bits.cardinality();
  }

  /** The lowest slot, or −1. */
  public int first() {
    return bits.nextSetBit(0);
  }

  /** All slots in ascending order. */
  public IntStream stream() {
    return bits.stream();
  }

  /** Returns the slots that match the predicate. */
  public SlotSet where(IntPredicate test) {
    return of(stream().filter(test));
  }

  /** Returns the slots that are in either set. */
  public SlotSet union(SlotSet other) {
    return other.isEmpty() ? this : combine(other, BitSet::or);
  }

  /** Returns the slots that are in both sets. */
  public SlotSet intersection(SlotSet other) {
    return combine(other, BitSet::and);
  }

  /** Returns the slots that the other set lacks. */
  public SlotSet minus(SlotSet other) {
    return combine(other, BitSet::andNot);
  }

  private SlotSet combine(SlotSet other, BiConsumer<BitSet, BitSet> operation) {
    BitSet result = new BitSet(); // Cloning may modify the original.
    result.or(bits);
    operation.accept(result, other.bits);
    return new SlotSet(result);
  }

  /** Returns the maximal ranges in ascending order, each built from its first and last slot. */
  public <R> List<R> ranges(BiFunction<Integer, Integer, R> range) {
    List<R> ranges = new ArrayList<>();
    for (int first = first(); first >= 0; ) {
      int end = bits.nextClearBit(first);
      ranges.add(range.apply(first, end - 1));
      first = bits.nextSetBit(end);
    }
    return ranges;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof SlotSet set && bits.equals(set.bits);
  }

  @Override
  public int hashCode() {
    return bits.hashCode();
  }

  @Override
  public String toString() {
    return String.join(
        ",", ranges((first, last) -> first.equals(last) ? first.toString() : first + "-" + last));
  }
}
