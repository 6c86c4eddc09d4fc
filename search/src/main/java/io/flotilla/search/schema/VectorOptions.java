package io.flotilla.search.schema;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.statemachine.command.CommandException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The options of a VECTOR field.
 *
 * @param links M, the number of a vector's neighbors in the graph
 */
public record VectorOptions(
    Algorithm algorithm,
    VectorType type,
    int dimensions,
    Metric metric,
    int links,
    int efConstruction,
    int efRuntime) {
  /** The search method. */
  public enum Algorithm {
    FLAT,
    HNSW
  }

  /** The distance: squared Euclidean, 1 − dot product, or 1 − cosine. */
  public enum Metric {
    L2,
    IP,
    COSINE
  }

  static VectorOptions parse(ArgumentCursor field) {
    if (field.accept("SVS-VAMANA")) {
      throw SearchErrors.unsupported("SVS-VAMANA");
    }
    Algorithm algorithm = field.nextEnum(Algorithm.class);
    VectorType type = null;
    Metric metric = null;
    int dimensions = 0;
    int links = 16;
    int efConstruction = 200;
    int efRuntime = 10;
    for (ArgumentCursor in = field.nextCounted(); in.hasNext(); ) {
      switch (in.nextOption()) {
        case "TYPE" -> type = in.nextEnum(VectorType.class);
        case "DIM" -> dimensions = SearchLimit.DIMENSIONS.check(in.nextLong(1));
        case "DISTANCE_METRIC" -> metric = in.nextEnum(Metric.class);
        case "M" -> links = SearchLimit.GRAPH_LINKS.check(in.nextLong(1));
        case "EF_CONSTRUCTION" -> efConstruction = SearchLimit.CANDIDATES.check(in.nextLong(1));
        case "EF_RUNTIME" -> efRuntime = SearchLimit.CANDIDATES.check(in.nextLong(1));
        case "INITIAL_CAP", "BLOCK_SIZE", "EPSILON" -> in.nextDouble();
        default -> throw in.unknown();
      }
    }
    if (type == null || metric == null || dimensions == 0) {
      throw field.invalid("TYPE, DIM and DISTANCE_METRIC are required");
    }
    return new VectorOptions(algorithm, type, dimensions, metric, links, efConstruction, efRuntime);
  }

  /** Decodes the vector of a query. */
  public float[] decode(byte[] blob) {
    float[] vector = decodeStored(blob);
    if (!Double.isFinite(squares(vector))) {
      throw new CommandException("Invalid vector: an element is NaN, infinite or too large");
    }
    return vector;
  }

  /** Decodes a vector from a hash field, whose elements may have any value. */
  public float[] decodeStored(byte[] blob) {
    if (blob.length != dimensions * type.bytes) {
      throw new CommandException(
          "Invalid vector: blob size ("
              + blob.length
              + ") does not match index's expected size ("
              + dimensions * type.bytes
              + ")");
    }
    ByteBuffer in = ByteBuffer.wrap(blob).order(ByteOrder.LITTLE_ENDIAN);
    float[] vector = new float[dimensions];
    for (int i = 0; i < dimensions; i++) {
      vector[i] = type.read(in);
    }
    return prepare(vector);
  }

  /** Whether no distance between this vector and another such one overflows a float. */
  public static boolean isBounded(float[] vector) {
    return squares(vector) <= Float.MAX_VALUE / 8;
  }

  private static double squares(float[] vector) {
    double squares = 0;
    for (float element : vector) {
      squares += (double) element * element;
    }
    return squares;
  }

  /** For COSINE, scales a vector in place to length 1, unless it is zero. */
  public float[] prepare(float[] vector) {
    double squares = metric == Metric.COSINE ? squares(vector) : 0;
    if (squares > 0) {
      double scale = 1 / Math.sqrt(squares);
      for (int i = 0; i < vector.length; i++) {
        vector[i] = (float) (vector[i] * scale);
      }
    }
    return vector;
  }
}
