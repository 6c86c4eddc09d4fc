package io.flotilla.statemachine.modules.cuckoo;

import static io.flotilla.statemachine.modules.sketch.SketchType.require;

import io.flotilla.statemachine.modules.sketch.SketchType;

/**
 * The constant parameters of a cuckoo filter.
 *
 * @param buckets the number of buckets in the first layer, a power of two
 * @param bucketSize the number of slots in a bucket
 * @param maxIterations how many fingerprints an insertion may move before the filter grows
 * @param expansion the factor between the sizes of consecutive layers: a power of two, or 0 for a
 *     filter that never grows
 */
record CuckooShape(int buckets, int bucketSize, int maxIterations, int expansion) {
  static final int MAX_CAPACITY = 1 << 30;
  static final int MAX_BUCKET_SIZE = 255;
  static final int MAX_ITERATIONS = 65_535;
  static final int MAX_EXPANSION = 32_768;

  /** The shape for a capacity of at least one bucket. It may be too large to allocate. */
  static CuckooShape forCapacity(int capacity, int bucketSize, int maxIterations, int expansion) {
    return new CuckooShape(
        roundUp(capacity / bucketSize), bucketSize, maxIterations, roundUp(expansion));
  }

  /** Validates the fields of a serialized filter. */
  static CuckooShape validated(long buckets, long bucketSize, long maxIterations, long expansion) {
    require(Long.bitCount(buckets) == 1, "number of buckets");
    require(Long.bitCount(expansion) <= 1, "expansion");
    return new CuckooShape(
        SketchType.inRange(buckets, 1, MAX_CAPACITY, "number of buckets"),
        SketchType.inRange(bucketSize, 1, MAX_BUCKET_SIZE, "bucket size"),
        SketchType.inRange(maxIterations, 1, MAX_ITERATIONS, "number of iterations"),
        SketchType.inRange(expansion, 0, MAX_EXPANSION, "expansion"));
  }

  private static int roundUp(int number) {
    return number <= 1 ? number : Integer.highestOneBit(number - 1) << 1;
  }

  long firstLayerBytes() {
    return (long) buckets * bucketSize;
  }

  /** The lengths of the tables of a serialized filter with this many layers. */
  int[] layerBytes(int layers) {
    require(layers == 1 || expansion > 0, "number of layers");
    int[] lengths = new int[layers];
    long next = firstLayerBytes();
    long total = 0;
    for (int i = 0; i < layers; i++) {
      total += next;
      SketchType.requireSupportedSize(total);
      lengths[i] = (int) next;
      next *= expansion;
    }
    return lengths;
  }
}
