package io.flotilla.statemachine.modules.cms;

import io.flotilla.statemachine.bytes.MurmurHash2;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Count-min sketch (Cormode and Muthukrishnan, 2005), with Redis's hashes: rows of unsigned 32-bit
 * counters, of which an item has one in each row. Its smallest counter is never below its count.
 */
public final class CountMinSketch extends Sketch {
  /** The type for keyspace lookups. */
  public static final DataType<CountMinSketch> TYPE =
      DataType.ofModule("CMSk-TYPE", CountMinSketch.class);

  /** The value at which a counter saturates. */
  static final long MAX_COUNTER = 0xffff_ffffL;

  /** A source of a merge. */
  record Weighted(CountMinSketch sketch, long weight) {}

  final int width;
  final int depth;
  private final PagedTable counters;

  /** The sum of all increments. */
  private long total;

  CountMinSketch(int width, int depth, long total, PagedTable counters) {
    this.width = width;
    this.depth = depth;
    this.total = total;
    this.counters = counters;
  }

  /** The length of the table of a sketch with these dimensions. */
  static long bytesFor(long width, long depth) {
    return Meter.product(Meter.product(width, depth), Integer.BYTES);
  }

  long total() {
    return total;
  }

  long query(byte[] item) {
    long min = MAX_COUNTER;
    for (int row = 0; row < depth; row++) {
      min = Math.min(min, counters.getUnsignedInt(offsetOf(item, row)));
    }
    return min;
  }

  /** Adds a non-negative increment, and returns the item's new estimate. */
  long increment(byte[] item, long increment) {
    long min = MAX_COUNTER;
    for (int row = 0; row < depth; row++) {
      int at = offsetOf(item, row);
      long old = counters.getUnsignedInt(at);
      long counter = old + Math.min(increment, MAX_COUNTER - old);
      counters.setUnsignedInt(at, counter);
      min = Math.min(min, counter);
    }
    total += Math.min(increment, Long.MAX_VALUE - total);
    return min;
  }

  private int offsetOf(byte[] item, int row) {
    int column = Integer.remainderUnsigned(MurmurHash2.hash32(item, row), width);
    return (row * width + column) * Integer.BYTES;
  }

  /**
   * Replaces the content with the weighted sum of sketches of the same dimensions, which may
   * include this one. Returns false, with nothing changed, if a sum is out of range.
   */
  boolean setToSum(List<Weighted> sources) {
    long newTotal = 0;
    try {
      for (Weighted source : sources) {
        newTotal = Math.addExact(newTotal, Math.multiplyExact(source.sketch.total, source.weight));
      }
      for (int at = 0; at < counters.length(); at += Integer.BYTES) {
        long sum = sumAt(sources, at);
        if (sum < 0 || sum > MAX_COUNTER) {
          return false;
        }
      }
    } catch (ArithmeticException overflow) {
      return false;
    }
    if (newTotal < 0) {
      return false;
    }
    for (int at = 0; at < counters.length(); at += Integer.BYTES) {
      counters.setUnsignedInt(at, sumAt(sources, at));
    }
    total = newTotal;
    return true;
  }

  private static long sumAt(List<Weighted> sources, int at) {
    long sum = 0;
    for (int i = 0; i < sources.size(); i++) {
      Weighted source = sources.get(i);
      long counter = source.sketch.counters.getUnsignedInt(at);
      sum = Math.addExact(sum, Math.multiplyExact(counter, source.weight));
    }
    return sum;
  }

  @Override
  public ModuleType moduleType() {
    return CountMinType.INSTANCE;
  }

  @Override
  protected CountMinSketch withTables(UnaryOperator<PagedTable> mapping) {
    return new CountMinSketch(width, depth, total, mapping.apply(counters));
  }

  @Override
  public byte[] header() {
    return CountMinType.header(this);
  }

  @Override
  public List<PagedTable> tables() {
    return List.of(counters);
  }

  @Override
  public void writeRdb(ModuleWriter out) {
    out.writeInteger(width);
    out.writeInteger(depth);
    out.writeInteger(total);
    counters.writeRdb(out);
  }
}
