package io.flotilla.statemachine.modules.bloom;

import io.flotilla.statemachine.bytes.HeapTally;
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
 * Scalable Bloom filter (Almeida, Baquero, Preguiça and Hutchison, 2007), with Redis's hashes and
 * sizes.
 *
 * <p>Items are added to the newest layer. When that is full, the filter gets a layer with {@code
 * expansion} times its capacity and half its error rate. The first layer has half the requested
 * rate, so the rates of all layers add up to less than that.
 */
public final class BloomFilter extends Sketch {
  /** The type for keyspace lookups. */
  public static final DataType<BloomFilter> TYPE =
      DataType.ofModule("MBbloom--", BloomFilter.class);

  /** An error rate cannot be halved more often than this. */
  static final int MAX_LAYERS = 1075;

  private static final long SEED = 0xc6a4a7935bd1e995L;

  /** The result of adding an item. */
  enum Added {
    NEW,
    PRESENT,
    FULL
  }

  /** What the footprint omits of a layer: its shape, and its places in two lists. */
  private static final long LAYER_OBJECT_BYTES = 128;

  final boolean scaling;
  final long expansion;
  final List<BloomLayer> layers;
  private final List<PagedTable> bitmaps = new ArrayList<>(1);
  private long items;
  private long probes;

  BloomFilter(boolean scaling, long expansion, long items, List<BloomLayer> initialLayers) {
    this.scaling = scaling;
    this.expansion = expansion;
    this.items = items;
    this.layers = new ArrayList<>(initialLayers.size());
    initialLayers.forEach(this::append);
  }

  private void append(BloomLayer layer) {
    layers.add(layer);
    bitmaps.add(layer.bitmap);
    probes += layer.shape.probes();
  }

  /** The number of items that were reported as new. */
  long items() {
    return items;
  }

  /** The most bits that a lookup reads. */
  long probes() {
    return probes;
  }

  /** How many more items fit without another layer. */
  long room() {
    return layers.getLast().room();
  }

  boolean contains(byte[] item) {
    long a = MurmurHash2.hash64(item, SEED);
    return contains(a, MurmurHash2.hash64(item, a));
  }

  private boolean contains(long a, long b) {
    for (int i = layers.size() - 1; i >= 0; i--) {
      if (layers.get(i).contains(a, b)) {
        return true;
      }
    }
    return false;
  }

  /** Adds an item. The caller has reserved the layers that {@link #growthFor} returns. */
  Added add(byte[] item) {
    long a = MurmurHash2.hash64(item, SEED);
    long b = MurmurHash2.hash64(item, a);
    if (contains(a, b)) {
      return Added.PRESENT;
    }
    if (room() == 0) {
      List<LayerShape> growth = growthFor(1);
      if (growth.isEmpty()) {
        return Added.FULL;
      }
      append(new BloomLayer(growth.getFirst(), 0));
    }
    layers.getLast().add(a, b);
    items = SketchType.increment(items);
    return Added.NEW;
  }

  /** The layers that this many new items would add, as far as the limits allow. */
  List<LayerShape> growthFor(long newItems) {
    List<LayerShape> growth = new ArrayList<>();
    LayerShape last = layers.getLast().shape;
    long bytes = tableBytes();
    long left = newItems - room();
    while (scaling
        && left > 0
        && last.error() / 2 > 0
        && layers.size() + growth.size() < MAX_LAYERS) {
      last = LayerShape.optimal(Meter.product(last.capacity(), expansion), last.error() / 2);
      bytes += last.bytes();
      if (bytes > MAX_BYTES) {
        break;
      }
      growth.add(last);
      left -= last.capacity();
    }
    return growth;
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(footprint() + LAYER_OBJECT_BYTES * layers.size());
  }

  @Override
  public ModuleType moduleType() {
    return BloomType.INSTANCE;
  }

  @Override
  protected BloomFilter withTables(UnaryOperator<PagedTable> mapping) {
    return new BloomFilter(
        scaling, expansion, items, layers.stream().map(layer -> layer.withTable(mapping)).toList());
  }

  @Override
  public byte[] header() {
    return BloomType.header(this);
  }

  @Override
  public List<PagedTable> tables() {
    return bitmaps;
  }

  @Override
  public void writeRdb(ModuleWriter out) {
    BloomType.writeFields(this, out, true);
  }

  /** Omits the bits per item, whose last digit depends on a server's logarithm function. */
  @Override
  public void writeFingerprint(ModuleWriter out) {
    BloomType.writeFields(this, out, false);
  }
}
