package io.flotilla.bench.search;

import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.lucene.util.VectorUtil;

/** Numbered vectors, which are generated or read on demand. Thread-safe. */
public record Vectors(String description, int dimensions, IntFunction<float[]> source) {
  private static final int DIMENSIONS = 384;
  private static final int SUBSPACE = 24;
  private static final int CLUSTERS = 100;

  private record Neighbor(int number, float similarity) {}

  /** Returns clusters in a subspace: uniformly random vectors would have no near neighbors. */
  public static Vectors synthetic() {
    SplittableRandom shape = new SplittableRandom(-1);
    List<float[]> axes =
        Stream.generate(() -> gaussian(shape, DIMENSIONS)).limit(SUBSPACE).toList();
    List<float[]> centers =
        Stream.generate(() -> gaussian(shape, SUBSPACE)).limit(CLUSTERS).toList();
    return new Vectors(
        "synthetic, %d dimensions, %d Gaussian clusters in a subspace of %d"
            .formatted(DIMENSIONS, CLUSTERS, SUBSPACE),
        DIMENSIONS,
        number -> {
          SplittableRandom random = new SplittableRandom(number);
          float[] point = gaussian(random, SUBSPACE);
          VectorUtil.add(point, centers.get(random.nextInt(CLUSTERS)));
          return combine(axes, point);
        });
  }

  private static float[] gaussian(SplittableRandom random, int length) {
    float[] vector = new float[length];
    for (int i = 0; i < length; i++) {
      vector[i] = (float) random.nextGaussian();
    }
    return vector;
  }

  private static float[] combine(List<float[]> axes, float[] weights) {
    float[] sum = new float[DIMENSIONS];
    for (int i = 0; i < weights.length; i++) {
      float[] axis = axes.get(i);
      float weight = weights[i];
      for (int j = 0; j < sum.length; j++) {
        sum[j] += weight * axis[j];
      }
    }
    return sum;
  }

  /** Maps this many vectors of an fvecs file: each is its length and its floats, little-endian. */
  public static Vectors read(Path file, int count) {
    ByteBuffer bytes;
    try (FileChannel channel = FileChannel.open(file)) {
      bytes =
          channel
              .map(FileChannel.MapMode.READ_ONLY, 0, Math.min(channel.size(), Integer.MAX_VALUE))
              .order(ByteOrder.LITTLE_ENDIAN);
    } catch (IOException e) {
      throw new BenchException("cannot read " + file + ": " + e, e);
    }
    int dimensions = bytes.limit() < Integer.BYTES ? 0 : bytes.getInt(0);
    if (dimensions < 1 || (dimensions + 1L) * count > bytes.limit() / Float.BYTES) {
      throw new BenchException(
          file + " must have " + count + " vectors in fvecs format within its first 2 GiB");
    }
    return new Vectors(
        file.getFileName() + ", " + dimensions + " dimensions",
        dimensions,
        number -> {
          float[] vector = new float[dimensions];
          bytes.asFloatBuffer().get(number * (dimensions + 1) + 1, vector);
          return vector;
        });
  }

  /** Returns a vector, scaled to length 1. */
  public float[] get(int number) {
    return VectorUtil.l2normalize(source.apply(number));
  }

  /** Scans the first {@code count} vectors for each query's {@code k} nearest, by cosine. */
  public List<Set<Integer>> exactNeighbors(List<float[]> queries, int count, int k) {
    Comparator<Neighbor> farthestFirst = Comparator.comparingDouble(Neighbor::similarity);
    List<PriorityQueue<Neighbor>> nearest =
        queries.stream().map(query -> new PriorityQueue<>(farthestFirst)).toList();
    for (int number = 0; number < count; number++) {
      float[] vector = get(number);
      for (int query = 0; query < queries.size(); query++) {
        PriorityQueue<Neighbor> best = nearest.get(query);
        best.add(new Neighbor(number, VectorUtil.dotProduct(vector, queries.get(query))));
        if (best.size() > k) {
          best.remove();
        }
      }
    }
    return nearest.stream()
        .map(best -> best.stream().map(Neighbor::number).collect(Collectors.toSet()))
        .toList();
  }
}
