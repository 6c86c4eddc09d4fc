package io.flotilla.statemachine.modules.bloom;

import io.flotilla.statemachine.modules.sketch.PagedTable;
import java.util.function.UnaryOperator;

/** One plain Bloom filter. Probe i of an item is bit (a + i·b) mod bits, with unsigned numbers. */
public final class BloomLayer {
  final LayerShape shape;
  final PagedTable bitmap;
  long items;

  BloomLayer(LayerShape shape, long items, PagedTable bitmap) {
    this.shape = shape;
    this.items = items;
    this.bitmap = bitmap;
  }

  /** Creates a layer whose bits are all clear. */
  BloomLayer(LayerShape shape, long items) {
    this(shape, items, new PagedTable((int) shape.bytes()));
  }

  /** Creates an empty filter that has this false-positive rate when it is full. */
  public static BloomLayer withCapacity(int capacity, double error) {
    return new BloomLayer(LayerShape.optimal(capacity, error), 0);
  }

  BloomLayer withTable(UnaryOperator<PagedTable> mapping) {
    return new BloomLayer(shape, items, mapping.apply(bitmap));
  }

  /** How many more items fit. */
  long room() {
    return Math.max(0, shape.capacity() - items);
  }

  /** Whether the item with these two hashes may have been added. */
  public boolean contains(long a, long b) {
    for (int i = 0; i < shape.probes(); i++) {
      long bit = Long.remainderUnsigned(a + i * b, shape.bits());
      if ((bitmap.getByte((int) (bit >>> 3)) & mask(bit)) == 0) {
        return false;
      }
    }
    return true;
  }

  /** Adds the item with these two hashes. */
  public void add(long a, long b) {
    for (int i = 0; i < shape.probes(); i++) {
      long bit = Long.remainderUnsigned(a + i * b, shape.bits());
      int at = (int) (bit >>> 3);
      bitmap.setByte(at, bitmap.getByte(at) | mask(bit));
    }
    items++;
  }

  private static int mask(long bit) {
    return 1 << (int) (bit & 7);
  }
}
