package io.flotilla.statemachine.bytes;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.IntPredicate;
import java.util.function.ToIntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Some hash slots. Immutable. */
public final class SlotSet {
  /** No slot. */
  public static final SlotSet NONE = new SlotSet(new BitSet());

  private final BitSet bits;

  private SlotSet(BitSet bits) {
    this.bits = bits;
  }

  /** These slots. */
  public static SlotSet of(IntStream slots) {
    return new SlotSet(slots.collect(BitSet::new, BitSet::set, BitSet::or));
  }

  /** The slots of ranges whose ends are included; what is no slot is left out. */
  public static <R> SlotSet of(List<R> ranges, ToIntFunction<R> first, ToIntFunction<R> last) {
    BitSet bits = new BitSet();
    for (R range : ranges) {
      int from = Math.clamp(first.applyAsInt(range), 0, HashSlot.COUNT);
      bits.set(from, Math.clamp(last.applyAsInt(range) + 1L, from, HashSlot.COUNT));
    }
    return new SlotSet(bits);
  }

  /** The slots whose bits are set. */
  public static SlotSet of(long[] words) {
    return new SlotSet(BitSet.valueOf(words));
  }

  /** Whether the slot is one of them. */
  public boolean has(int slot) {
    return slot >= 0 && bits.get(slot);
  }

  /** Whether there is none. */
  public boolean isEmpty() {
    return bits.isEmpty();
  }

  /** How many they are. */
  public int size() {
    return bits.cardinality();
  }

  /** The lowest, or −1. */
  public int first() {
    return bits.nextSetBit(0);
  }

  /** All of them, ascending. */
  public IntStream stream() {
    return bits.stream();
  }

  /** Those of them for which this holds. */
  public SlotSet where(IntPredicate test) {
    return of(stream().filter(test));
  }

  /** The longest ranges, ascending, each made of its first and its last slot. */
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
