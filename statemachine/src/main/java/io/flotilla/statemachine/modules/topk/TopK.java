package io.flotilla.statemachine.modules.topk;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.MurmurHash2;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The most frequent items of a stream, found with HeavyKeeper (Gong et al., 2018) and Redis's
 * hashes.
 *
 * <p>An item has one bucket in each row, which holds a fingerprint and a count. An occurrence of
 * another item decrements that count with the probability decay<sup>count</sup>, and takes over the
 * bucket at 0. Rare items therefore displace each other, but hardly a frequent one. The items with
 * the highest estimates are kept in an {@link ItemHeap}.
 */
public final class TopK extends Sketch {
  /** The type for keyspace lookups. */
  public static final DataType<TopK> TYPE = DataType.ofModule("TopK-TYPE", TopK.class);

  /** Each addition searches the heap, which takes a few milliseconds at this size. */
  static final int MAX_K = 1_000_000;

  /** The size of a heap entry in RDB form, and the framing of its item. */
  private static final int SERIALIZED_ENTRY_BYTES = 32;

  private static final int BUCKET_BYTES = 8;
  private static final int COUNT_OFFSET = 4;
  private static final long MAX_COUNT = 0xffff_ffffL;
  private static final int FINGERPRINT_SEED = 1919;

  final int width;
  final int depth;
  final double decay;
  final PagedTable buckets;
  final ItemHeap heap;

  TopK(int width, int depth, double decay, PagedTable buckets, ItemHeap heap) {
    this.width = width;
    this.depth = depth;
    this.decay = decay;
    this.buckets = buckets;
    this.heap = heap;
  }

  /** The length of the table of a sketch with these dimensions. */
  static long bytesFor(long width, long depth) {
    return Meter.product(Meter.product(width, depth), BUCKET_BYTES);
  }

  /** The bytes that count against {@link #MAX_BYTES}. */
  static long limitedBytes(long tableBytes, long k, long itemBytes) {
    return tableBytes + k * SERIALIZED_ENTRY_BYTES + itemBytes;
  }

  private static long fingerprint(byte[] item) {
    return Integer.toUnsignedLong(MurmurHash2.hash32(item, FINGERPRINT_SEED));
  }

  private int offsetOf(byte[] item, int row) {
    int column = Integer.remainderUnsigned(MurmurHash2.hash32(item, row), width);
    return (row * width + column) * BUCKET_BYTES;
  }

  boolean isTop(byte[] item) {
    return heap.indexOf(fingerprint(item), item) != ItemHeap.ABSENT;
  }

  /** The estimated count, which is rarely too high. */
  long count(byte[] item) {
    long fingerprint = fingerprint(item);
    long max = 0;
    for (int row = 0; row < depth; row++) {
      int at = offsetOf(item, row);
      if (buckets.getUnsignedInt(at) == fingerprint) {
        max = Math.max(max, buckets.getUnsignedInt(at + COUNT_OFFSET));
      }
    }
    return max;
  }

  /**
   * Records occurrences of an item, and returns the item that it displaces from the heap, if any.
   */
  byte @Nullable [] add(byte[] item, int occurrences, DeterministicRandom random) {
    long fingerprint = fingerprint(item);
    long estimate = 0;
    for (int row = 0; row < depth; row++) {
      estimate = Math.max(estimate, addAt(offsetOf(item, row), fingerprint, occurrences, random));
    }
    ItemHeap.Entry lowest = heap.get(0);
    if (estimate == 0 || estimate < lowest.count()) {
      return null;
    }
    int index = heap.indexOf(fingerprint, item);
    heap.replace(Math.max(index, 0), new ItemHeap.Entry(fingerprint, estimate, item));
    return index == ItemHeap.ABSENT && lowest.count() > 0 ? lowest.item() : null;
  }

  /** Returns the bucket's new count if it belongs to the fingerprint, and otherwise 0. */
  private long addAt(int at, long fingerprint, int occurrences, DeterministicRandom random) {
    long count = buckets.getUnsignedInt(at + COUNT_OFFSET);
    long added = occurrences;
    if (count > 0 && buckets.getUnsignedInt(at) != fingerprint) {
      double chance = StrictMath.pow(decay, (double) count);
      for (; added > 0; added--) {
        if ((double) (random.next() >>> 11) * 0x1p-53 < chance) {
          chance /= decay;
          if (--count == 0) {
            break; // this occurrence is the first of the new owner
          }
        }
      }
      if (count > 0) {
        buckets.setUnsignedInt(at + COUNT_OFFSET, count);
        return 0;
      }
    }
    count = Math.min(count + added, MAX_COUNT);
    buckets.setUnsignedInt(at, fingerprint);
    buckets.setUnsignedInt(at + COUNT_OFFSET, count);
    return count;
  }

  @Override
  public ModuleType moduleType() {
    return TopKType.INSTANCE;
  }

  @Override
  protected TopK withTables(UnaryOperator<PagedTable> mapping) {
    return new TopK(width, depth, decay, mapping.apply(buckets), heap.copy());
  }

  @Override
  public byte[] header() {
    return TopKType.header(this);
  }

  @Override
  public List<PagedTable> tables() {
    return List.of(buckets);
  }

  @Override
  public long weight() {
    return 1L + heap.size();
  }

  @Override
  public long bytesUpTo(long limit) {
    return limitedBytes(super.bytesUpTo(limit), heap.size(), heap.itemBytes());
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(footprint(), heap.itemPadding());
  }

  @Override
  public long footprint() {
    return super.footprint() + ItemHeap.emptyFootprint(heap.size()) + heap.itemBytes();
  }

  @Override
  public void emit(ElementVisitor visitor) {
    super.emit(visitor);
    heap.emit(visitor);
  }

  @Override
  public ElementChunks capture() {
    return new ElementChunks.Concatenated(super.capture(), heap.capture());
  }

  @Override
  public void writeRdb(ModuleWriter out) {
    TopKType.writeTable(this, out);
    TopKType.writeHeap(heap, out);
  }

  /** Omits the order of the heap, which servers may choose differently for equal counts. */
  @Override
  public void writeFingerprint(ModuleWriter out) {
    TopKType.writeTable(this, out);
    for (ItemHeap.Entry entry : heap.ranked()) {
      out.writeString(entry.item());
      out.writeInteger(entry.count());
    }
  }
}
