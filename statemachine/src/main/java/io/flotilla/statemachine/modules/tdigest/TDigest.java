package io.flotilla.statemachine.modules.tdigest;

import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Merging t-digest (Dunning and Ertl, 2019), which estimates the quantiles of a stream of numbers.
 *
 * <p>Its table has a fixed number of slots, each a mean and a weight. The sorted centroids come
 * first, followed by the observations that have not been merged yet. Those are merged when the
 * table is full. A read merges them in a working copy, because it runs on only one replica.
 */
public final class TDigest extends Sketch {
  /** The type for keyspace lookups. */
  public static final DataType<TDigest> TYPE = DataType.ofModule("TDIS-TYPE", TDigest.class);

  /** Every read may sort the whole table, which takes about 0.1 s at this compression. */
  static final int MAX_COMPRESSION = 100_000;

  /** The limit on observations, up to which a double holds every position and half position. */
  static final long MAX_WEIGHT = 1L << 52;

  static final int SLOT_BYTES = 16;

  private static final int WEIGHT_OFFSET = 8;

  final int compression;
  private final PagedTable table;

  // Redis's values for an empty digest.
  double min = Double.MAX_VALUE;
  double max = -Double.MAX_VALUE;

  int merged;
  long mergedWeight;

  /** The number of observations after the centroids. */
  int unmerged;

  long compressions;

  /** Creates an empty digest. */
  TDigest(int compression) {
    this(compression, new PagedTable(slotsFor(compression) * SLOT_BYTES));
  }

  private TDigest(int compression, PagedTable table) {
    this.compression = compression;
    this.table = table;
  }

  static int slotsFor(int compression) {
    return 6 * compression + 10;
  }

  /** The most centroids after a compression, which leaves a quarter of the slots free. */
  static int maxCentroids(int compression) {
    return slotsFor(compression) * 3 / 4;
  }

  int slots() {
    return slotsFor(compression);
  }

  int usedSlots() {
    return merged + unmerged;
  }

  long observations() {
    return mergedWeight + unmerged;
  }

  /** Adds a finite observation. */
  void add(double value) {
    if (usedSlots() == slots()) {
      setCentroids(allCentroids().compressed(compression, maxCentroids(compression)));
      compressions = SketchType.increment(compressions);
    }
    setSlot(usedSlots(), value, 1);
    unmerged++;
    min = Math.min(min, value);
    max = Math.max(max, value);
  }

  void reset() {
    setCentroids(Centroids.EMPTY);
    min = Double.MAX_VALUE;
    max = -Double.MAX_VALUE;
    compressions = 0;
  }

  /** Replaces the content of the table. */
  void setCentroids(Centroids centroids) {
    for (int i = 0; i < centroids.size(); i++) {
      setSlot(i, centroids.mean(i), centroids.weight(i));
    }
    merged = centroids.size();
    mergedWeight = centroids.totalWeight();
    unmerged = 0;
  }

  private void setSlot(int slot, double mean, long weight) {
    table.setLong(slot * SLOT_BYTES, Double.doubleToRawLongBits(mean));
    table.setLong(slot * SLOT_BYTES + WEIGHT_OFFSET, weight);
  }

  /** The centroids as they would be with all observations merged. The digest does not change. */
  Centroids centroids() {
    Centroids all = allCentroids();
    return unmerged == 0 ? all : all.compressed(compression, maxCentroids(compression));
  }

  private Centroids allCentroids() {
    double[] means = new double[merged];
    long[] weights = new long[merged];
    double[] samples = new double[unmerged];
    Arrays.setAll(means, this::meanAt);
    Arrays.setAll(weights, slot -> table.getLong(slot * SLOT_BYTES + WEIGHT_OFFSET));
    Arrays.setAll(samples, i -> meanAt(merged + i));
    return new Centroids(means, weights, merged).union(Centroids.ofSamples(samples));
  }

  private double meanAt(int slot) {
    return Double.longBitsToDouble(table.getLong(slot * SLOT_BYTES));
  }

  @Override
  public ModuleType moduleType() {
    return TDigestType.INSTANCE;
  }

  @Override
  protected TDigest withTables(UnaryOperator<PagedTable> mapping) {
    TDigest copy = new TDigest(compression, mapping.apply(table));
    copy.min = min;
    copy.max = max;
    copy.merged = merged;
    copy.mergedWeight = mergedWeight;
    copy.unmerged = unmerged;
    copy.compressions = compressions;
    return copy;
  }

  @Override
  public byte[] header() {
    return TDigestType.header(this);
  }

  @Override
  public List<PagedTable> tables() {
    return List.of(table);
  }

  @Override
  protected int usedBytes(PagedTable slots) {
    return usedSlots() * SLOT_BYTES;
  }

  @Override
  public long weight() {
    return 1L + usedSlots();
  }

  @Override
  public void writeRdb(ModuleWriter out) {
    TDigestType.writeFields(
        this, out, unmerged == 0 ? compressions : SketchType.increment(compressions));
  }

  /** Omits the number of compressions, which Redis increments when it serializes or reads. */
  @Override
  public void writeFingerprint(ModuleWriter out) {
    TDigestType.writeFields(this, out, 0);
  }
}
