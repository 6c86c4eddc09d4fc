package io.flotilla.statemachine.modules.bloom;

import static io.flotilla.statemachine.modules.sketch.SketchType.require;

import io.flotilla.statemachine.modules.sketch.SketchType;

/**
 * The constant parameters of one layer of a Bloom filter.
 *
 * @param capacity the number of items after which the layer is full
 * @param error the false-positive rate of the full layer
 * @param probes the number of bits that an item sets
 * @param bytes the length of the bitmap
 */
record LayerShape(
    long capacity, double error, int probes, double bitsPerItem, long bits, long bytes) {
  /** More than the smallest positive error rate, 2⁻¹⁰⁷⁴, requires. */
  private static final int MAX_PROBES = 1100;

  /** Keeps the sum of all capacities far from overflowing. */
  private static final long MAX_CAPACITY = 1L << 48;

  // Redis's approximations, on which the sizes depend.
  private static final double LN2 = 0.693147180559945;
  private static final double LN2_SQUARED = 0.480453013918201;

  /** The optimal shape for a positive error rate. It may be too large to allocate. */
  static LayerShape optimal(long capacity, double error) {
    double bitsPerItem = -StrictMath.log(error) / LN2_SQUARED;
    long wanted = Math.clamp((long) ((double) capacity * bitsPerItem), 1, MAX_CAPACITY);
    long bytes = Math.ceilDiv(wanted, Long.SIZE) * Long.BYTES;
    int probes = (int) Math.ceil(LN2 * bitsPerItem);
    return new LayerShape(capacity, error, probes, bitsPerItem, bytes * Byte.SIZE, bytes);
  }

  /** Validates the fields of a serialized layer. */
  static LayerShape validated(
      long capacity, double error, long probes, double bitsPerItem, long bits, long bytes) {
    require(capacity > 0 && capacity <= MAX_CAPACITY, "capacity");
    require(error > 0 && error < 1, "error rate");
    require(bitsPerItem > 0 && Double.isFinite(bitsPerItem), "bits per item");
    require(bits > 0 && Math.ceilDiv(bits, Byte.SIZE) <= bytes, "number of bits");
    require(bytes <= Math.ceilDiv(bits, Long.SIZE) * Long.BYTES, "bitmap length");
    SketchType.requireSupportedSize(bytes);
    int validProbes = SketchType.inRange(probes, 1, MAX_PROBES, "number of probes");
    return new LayerShape(capacity, error, validProbes, bitsPerItem, bits, bytes);
  }
}
