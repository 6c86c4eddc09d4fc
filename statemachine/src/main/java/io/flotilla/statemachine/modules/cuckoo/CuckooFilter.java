package io.flotilla.statemachine.modules.cuckoo;

import io.flotilla.statemachine.bytes.MurmurHash2;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Cuckoo filter (Fan, Andersen, Kaminsky and Mitzenmacher, 2014) that grows by adding layers, with
 * Redis's hashes and placement.
 *
 * <p>A layer is a table of buckets, each a few one-byte slots that hold a fingerprint or 0. An item
 * has two buckets in each layer, and either follows from the other and the fingerprint. The number
 * of buckets is a power of two that divides that of every newer layer, so a fingerprint can also
 * move to an older layer without its item.
 */
public final class CuckooFilter extends Sketch {
  /** The type for keyspace lookups. */
  public static final DataType<CuckooFilter> TYPE =
      DataType.ofModule("MBbloomCF", CuckooFilter.class);

  /** The content of a free slot. */
  static final int FREE = 0;

  /** The result of a search that found no slot. */
  static final int NONE = -1;

  private static final int SLOTS_PER_STEP = 4;

  final CuckooShape shape;
  final List<PagedTable> layers;
  long items;

  /** The deletions since the last compaction. */
  long deletions;

  CuckooFilter(CuckooShape shape, long items, long deletions, List<PagedTable> layers) {
    this.shape = shape;
    this.items = items;
    this.deletions = deletions;
    this.layers = new ArrayList<>(layers);
  }

  static long hash(byte[] item) {
    return MurmurHash2.hash64(item, 0);
  }

  static int fingerprint(long hash) {
    return (int) Long.remainderUnsigned(hash, 255) + 1;
  }

  /** A fingerprint's other bucket. Like the argument, it is reduced modulo a layer's size later. */
  static long alternate(long bucket, int fingerprint) {
    return bucket ^ (fingerprint * 0x5bd1e995L);
  }

  /** The offset of a bucket's first slot. */
  int offsetOf(PagedTable layer, long bucket) {
    int buckets = layer.length() / shape.bucketSize();
    return (int) (bucket & (buckets - 1)) * shape.bucketSize();
  }

  /** The offset of the bucket's first slot with this content, or {@link #NONE}. */
  int find(PagedTable layer, long bucket, int content) {
    int first = offsetOf(layer, bucket);
    for (int at = first; at < first + shape.bucketSize(); at++) {
      if (layer.getByte(at) == content) {
        return at;
      }
    }
    return NONE;
  }

  /** Like {@link #find}, in both buckets of a fingerprint. */
  int findInPair(PagedTable layer, long bucket, int fingerprint, int content) {
    int at = find(layer, bucket, content);
    return at != NONE ? at : find(layer, alternate(bucket, fingerprint), content);
  }

  /** The steps for searching one bucket. */
  int bucketSteps() {
    return 1 + shape.bucketSize() / SLOTS_PER_STEP;
  }

  /** The steps for searching an item's buckets in all layers. */
  long searchSteps() {
    return 2L * layers.size() * bucketSteps();
  }

  boolean contains(long hash) {
    int fingerprint = fingerprint(hash);
    for (PagedTable layer : layers) {
      if (findInPair(layer, hash, fingerprint, fingerprint) != NONE) {
        return true;
      }
    }
    return false;
  }

  /** An upper bound on an item's copies. As in Redis, two coinciding buckets count twice. */
  long count(long hash) {
    int fingerprint = fingerprint(hash);
    long count = 0;
    for (PagedTable layer : layers) {
      int first = offsetOf(layer, hash);
      int second = offsetOf(layer, alternate(hash, fingerprint));
      for (int slot = 0; slot < shape.bucketSize(); slot++) {
        count += layer.getByte(first + slot) == fingerprint ? 1 : 0;
        count += layer.getByte(second + slot) == fingerprint ? 1 : 0;
      }
    }
    return count;
  }

  /** Removes one copy of an item, from the newest layer that has one. */
  boolean delete(long hash) {
    int fingerprint = fingerprint(hash);
    for (PagedTable layer : layers.reversed()) {
      int at = findInPair(layer, hash, fingerprint, fingerprint);
      if (at != NONE) {
        layer.setByte(at, FREE);
        items = Math.max(0, items - 1);
        deletions = SketchType.increment(deletions);
        return true;
      }
    }
    return false;
  }

  /** Reserves the most steps that a complete {@link #compact} takes. */
  void reserveCompaction(Meter meter) {
    for (int index = 1; index < layers.size(); index++) {
      PagedTable layer = layers.get(index);
      meter.work(layer.length() / SLOTS_PER_STEP); // this pass, and that of the compaction
      long used = 0;
      for (int at = 0; at < layer.length(); at++) {
        used += layer.getByte(at) == FREE ? 0 : 1;
      }
      // A fingerprint that moves is visited once more in its new layer.
      meter.work(2 * used * 2 * index * bucketSteps());
    }
  }

  /**
   * Moves fingerprints into the free slots of older layers, and drops the newest layers that become
   * empty. The filter is valid after each move, so this stops when it has used its steps.
   *
   * @return the steps that it used
   */
  long compact(long maxSteps) {
    deletions = 0;
    long steps = 0;
    for (int index = layers.size() - 1; index > 0; index--) {
      PagedTable layer = layers.get(index);
      boolean emptied = true;
      for (int at = 0; at < layer.length(); at++) {
        if (steps >= maxSteps) {
          return steps;
        }
        steps += at % (2 * SLOTS_PER_STEP) == 0 ? 1 : 0;
        if (layer.getByte(at) != FREE) {
          steps += 2L * index * bucketSteps();
          emptied &= moveToOlderLayer(index, at);
        }
      }
      if (emptied && index == layers.size() - 1) {
        layers.removeLast();
      }
    }
    return steps;
  }

  private boolean moveToOlderLayer(int index, int at) {
    int fingerprint = layers.get(index).getByte(at);
    for (int older = 0; older < index; older++) {
      int free = findInPair(layers.get(older), at / shape.bucketSize(), fingerprint, FREE);
      if (free != NONE) {
        layers.get(older).setByte(free, fingerprint);
        layers.get(index).setByte(at, FREE);
        return true;
      }
    }
    return false;
  }

  @Override
  public ModuleType moduleType() {
    return CuckooType.INSTANCE;
  }

  @Override
  protected CuckooFilter withTables(UnaryOperator<PagedTable> mapping) {
    return new CuckooFilter(shape, items, deletions, layers.stream().map(mapping).toList());
  }

  @Override
  public byte[] header() {
    return CuckooType.header(this);
  }

  @Override
  public List<PagedTable> tables() {
    return layers;
  }

  @Override
  public void writeRdb(ModuleWriter out) {
    CuckooType.writeFields(this, out);
  }
}
