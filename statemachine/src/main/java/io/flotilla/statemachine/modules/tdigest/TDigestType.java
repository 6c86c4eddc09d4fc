package io.flotilla.statemachine.modules.tdigest;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleReader;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.nio.ByteBuffer;

/**
 * The serialized forms of a {@link TDigest}. Only a snapshot keeps unmerged observations.
 *
 * <pre>
 * RDB     compression, min, max, slots, merged, unmerged, compressions, merged weight,
 *         unmerged weight, the merged means, their weights
 * header  u32 compression, merged, unmerged; f64 min, max; u64 merged weight, compressions
 * </pre>
 */
public final class TDigestType extends SketchType {
  /** The only instance. */
  public static final TDigestType INSTANCE = new TDigestType();

  private static final int HEADER_BYTES = 44;

  private TDigestType() {
    super(20, 0);
  }

  @Override
  public DataType<TDigest> dataType() {
    return TDigest.TYPE;
  }

  static byte[] header(TDigest digest) {
    byte[] header = new byte[HEADER_BYTES];
    fields(header)
        .putInt(digest.compression)
        .putInt(digest.merged)
        .putInt(digest.unmerged)
        .putDouble(digest.min)
        .putDouble(digest.max)
        .putLong(digest.mergedWeight)
        .putLong(digest.compressions);
    return header;
  }

  @Override
  protected Sketch allocate(byte[] header) {
    require(header.length == HEADER_BYTES, "header length");
    ByteBuffer in = fields(header);
    TDigest digest = new TDigest(inRange(in.getInt(), 1, TDigest.MAX_COMPRESSION, "compression"));
    digest.merged = inRange(in.getInt(), 0, digest.slots(), "number of centroids");
    digest.unmerged = inRange(in.getInt(), 0, digest.slots() - digest.merged, "number of samples");
    digest.min = in.getDouble();
    digest.max = in.getDouble();
    digest.mergedWeight = count(in.getLong(), "weight");
    digest.compressions = count(in.getLong(), "number of compressions");
    return digest;
  }

  static void writeFields(TDigest digest, ModuleWriter out, long compressions) {
    Centroids centroids = digest.centroids();
    out.writeDouble(digest.compression);
    out.writeDouble(digest.min);
    out.writeDouble(digest.max);
    out.writeInteger(digest.slots());
    out.writeInteger(centroids.size());
    out.writeInteger(0);
    out.writeInteger(compressions);
    out.writeDouble((double) digest.observations());
    out.writeDouble(0);
    for (int i = 0; i < centroids.size(); i++) {
      out.writeDouble(centroids.mean(i));
    }
    for (int i = 0; i < centroids.size(); i++) {
      out.writeDouble((double) centroids.weight(i));
    }
  }

  @Override
  public TDigest readRdb(ModuleReader in, int version, SipHash hash) {
    int compression = compression(in.readDouble());
    final double min = in.readDouble();
    final double max = in.readDouble();
    int slots = TDigest.slotsFor(compression);
    require(in.readInteger() == slots, "number of slots");
    int merged = inRange(in.readInteger(), 0, slots, "number of centroids");
    int unmerged = inRange(in.readInteger(), 0, merged == 0 ? 1 : 0, "number of samples");
    final long compressions = count(in.readInteger(), "number of compressions");
    final double mergedWeight = in.readDouble();
    require(in.readDouble() == unmerged, "unmerged weight");
    in.reserve(Sketch.layerFootprint((long) (slots + merged) * TDigest.SLOT_BYTES));
    Centroids centroids = readCentroids(in, merged, min, max);
    require((double) centroids.totalWeight() == mergedWeight, "merged weight");
    if (unmerged == 1) { // Redis does not merge a single observation, and saves no mean for it
      centroids = Centroids.ofSamples(new double[] {min});
    }
    TDigest digest = new TDigest(compression);
    digest.compressions = compressions;
    if (centroids.size() > 0) {
      require(Double.isFinite(min) && Double.isFinite(max) && min <= max, "range");
      digest.min = min;
      digest.max = max;
      digest.setCentroids(centroids);
    }
    return digest;
  }

  private static int compression(double compression) {
    require(compression >= 1 && compression == Math.rint(compression), "compression");
    if (compression > TDigest.MAX_COMPRESSION) {
      throw new UnsupportedValueException(
          "a t-digest with a compression above " + TDigest.MAX_COMPRESSION);
    }
    return (int) compression;
  }

  private static Centroids readCentroids(ModuleReader in, int count, double min, double max) {
    double[] means = new double[count];
    for (int i = 0; i < count; i++) {
      means[i] = in.readDouble();
      require(means[i] >= (i == 0 ? min : means[i - 1]) && means[i] <= max, "mean");
    }
    long[] weights = new long[count];
    long total = 0;
    for (int i = 0; i < count; i++) {
      double weight = in.readDouble();
      weights[i] = (long) weight;
      require(weight >= 1 && weight == Math.rint(weight), "weight");
      require(weights[i] <= TDigest.MAX_WEIGHT - total, "total weight");
      total += weights[i];
    }
    return new Centroids(means, weights, count);
  }
}
