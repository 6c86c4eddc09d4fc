package io.flotilla.statemachine.bytes;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongUnaryOperator;

/**
 * The lengths of the long arrays that some state holds. A garbage collector can pad such an array
 * to twice its length, and only the node knows by how much. No result of a command depends on this.
 */
public final class LongArrays {
  /** No shorter array is padded. */
  public static final int MIN_BYTES = 63 << 10;

  private final Map<Integer, Integer> countByLength = new TreeMap<>();

  /** Counts an array, if it is long. */
  public void add(byte[] array) {
    count(array, 1);
  }

  /** Undoes {@link #add}. */
  public void remove(byte[] array) {
    count(array, -1);
  }

  private void count(byte[] array, int change) {
    if (array.length >= MIN_BYTES) {
      countByLength.merge(array.length, change, (old, more) -> old + more == 0 ? null : old + more);
    }
  }

  /** The padding of all arrays, given that of one array by its length. */
  public long paddingBytes(LongUnaryOperator paddingOfArray) {
    long bytes = 0;
    for (Map.Entry<Integer, Integer> each : countByLength.entrySet()) {
      bytes += each.getValue() * paddingOfArray.applyAsLong(each.getKey());
    }
    return bytes;
  }
}
