package io.flotilla.statemachine.datatypes;

import static io.flotilla.statemachine.bytes.MurmurHash2.littleEndian;

import io.flotilla.statemachine.bytes.MurmurHash2;
import java.util.Arrays;

/**
 * HyperLogLog: estimates the number of distinct elements with 0.8% error, in a string of at most 12
 * KB.
 *
 * <p>The low 14 bits of an element's hash select one of {@value #REGISTERS} registers. The register
 * stores the longest initial run of zeros, plus one, seen in the other 50 bits. More distinct
 * elements make long runs more likely, so the distribution of the registers gives the estimate. The
 * register-wise maximum of two HyperLogLogs represents their union.
 *
 * <pre>
 *   "HYLL" | encoding | 3 × 0 | count, 8 bytes little-endian | registers
 *
 *   dense    12288 bytes, 6 bits a register, from the lowest bit of a byte up
 *   sparse   runs:  00nnnnnn           n + 1 registers of 0
 *                   01nnnnnn nnnnnnnn  n + 1 registers of 0
 *                   1vvvvvnn           n + 1 registers of v + 1
 * </pre>
 *
 * <p>The bytes match Redis's after every operation, so values can be exchanged; the run layout
 * depends on how each change is made. A sparse HyperLogLog becomes permanently dense when a
 * register exceeds 32 or the string would exceed {@code hll-sparse-max-bytes}.
 *
 * <p><b>Cached count.</b> Redis caches the count in the header when queried, and sets its highest
 * bit on the next change to mark it stale. In Flotilla reads never write, so PFADD and PFMERGE
 * always leave it stale and each count is recomputed, in a few microseconds. A valid cached count
 * in a string written by Redis is trusted. The bytes therefore match Redis's as long as Redis has
 * not been asked for a count.
 *
 * <p>Sources: Flajolet, Fusy, Gandouet, Meunier, "HyperLogLog: the analysis of a near-optimal
 * cardinality estimation algorithm", 2007; O. Ertl, "New cardinality estimation algorithms for
 * HyperLogLog sketches", arXiv:1702.01284; A. Appleby's MurmurHash2, 64 bits; Redis for the format.
 *
 * <p>Callers must check untrusted bytes with {@link #isHyperLogLog} and, if sparse, {@link
 * #isValid}.
 */
public final class HyperLogLog {
  /** The number of registers. */
  public static final int REGISTERS = 1 << 14;

  /** Maximum register value, reached when all 50 bits are zero. */
  private static final int MAX_REGISTER_VALUE = 51;

  private static final int HEADER = 16;
  private static final int ENCODING_AT = 4;
  private static final int COUNT_AT = 8;
  private static final int STALE_AT = 15;
  private static final byte STALE = (byte) 0x80;
  private static final byte DENSE = 0;
  private static final byte SPARSE = 1;
  private static final int REGISTER_BITS = 6;
  private static final int REGISTER_MASK = (1 << REGISTER_BITS) - 1;

  /** The length of the dense encoding. */
  public static final int DENSE_BYTES = HEADER + REGISTERS * REGISTER_BITS / 8;

  /** Maximum length of a valid HyperLogLog: one two-byte run per register. */
  public static final int MAX_VALID_BYTES = HEADER + 2 * REGISTERS;

  private static final int MAX_ZERO_RUN = 64;
  private static final int MAX_VALUE_RUN = 4;
  private static final int MAX_SPARSE_VALUE = 32;

  /** Number of runs examined for merging after a change. */
  private static final int MERGE_STEPS = 5;

  private static final long SEED = 0xadc83b19L;

  /** 1 / (2 ln 2). */
  private static final double ALPHA = 0.7213475204444817;

  private byte[] bytes;
  private int length;

  private HyperLogLog(byte[] bytes, int length) {
    this.bytes = bytes;
    this.length = length;
  }

  /** Creates an empty, sparse HyperLogLog. */
  public static HyperLogLog empty() {
    byte[] bytes = new byte[HEADER + 2];
    bytes[0] = 'H';
    bytes[1] = 'Y';
    bytes[2] = 'L';
    bytes[3] = 'L';
    bytes[ENCODING_AT] = SPARSE;
    bytes[HEADER] = 0x40 | ((REGISTERS - 1) >> 8);
    bytes[HEADER + 1] = (byte) (REGISTERS - 1);
    return new HyperLogLog(bytes, bytes.length);
  }

  /** Copies the HyperLogLog from a string, leaving the string unchanged. */
  public static HyperLogLog of(StringValue string) {
    return new HyperLogLog(string.range(0, string.length()), string.length());
  }

  /** Whether a string has a HyperLogLog header and, if dense, the right length. */
  public static boolean isHyperLogLog(StringValue string) {
    byte[] array = string.range(0, Math.min(HEADER, string.length()));
    if (string.length() < HEADER
        || array[0] != 'H'
        || array[1] != 'Y'
        || array[2] != 'L'
        || array[3] != 'L') {
      return false;
    }
    return array[ENCODING_AT] == SPARSE
        || (array[ENCODING_AT] == DENSE && string.length() == DENSE_BYTES);
  }

  /**
   * Returns a string that takes ownership of the bytes. This object must not be modified afterward.
   */
  public StringValue string() {
    return StringValue.changedInPlace(
        bytes.length == length ? bytes : Arrays.copyOf(bytes, length));
  }

  /** Whether it uses the dense encoding. */
  public boolean isDense() {
    return bytes[ENCODING_AT] == DENSE;
  }

  /** Whether its runs cover exactly all registers. */
  public boolean isValid() {
    if (isDense()) {
      return true;
    }
    int covered = 0;
    for (int at = HEADER; at < length; at += runBytes(at)) {
      if (runBytes(at) > length - at) {
        return false;
      }
      covered += runLength(at);
      if (covered > REGISTERS) {
        return false;
      }
    }
    return covered == REGISTERS;
  }

  // ---------------------------------------------------------------- elements

  /**
   * Adds an element. Returns whether a register changed.
   *
   * @param sparseMaxBytes the maximum size of the sparse encoding
   */
  public boolean add(byte[] element, int sparseMaxBytes) {
    long hash = MurmurHash2.hash64(element, SEED);
    int run = Long.numberOfTrailingZeros((hash >>> 14) | (1L << 50)) + 1;
    return raise((int) hash & (REGISTERS - 1), run, sparseMaxBytes);
  }

  /**
   * Raises a register to a value of 1 or more. Returns whether it was lower. Does not invalidate
   * the cached count.
   */
  public boolean raise(int register, int value, int sparseMaxBytes) {
    if (isDense()) {
      return raiseDense(register, value);
    }
    return raiseSparse(register, value, sparseMaxBytes);
  }

  /** Marks the count in the header as stale. */
  public void invalidateCount() {
    bytes[STALE_AT] |= STALE;
  }

  // ---------------------------------------------------------------- dense

  private static int dense(byte[] bytes, int register) {
    int bit = register * REGISTER_BITS;
    int at = HEADER + (bit >>> 3);
    int low = bytes[at] & 0xff;
    int high = at + 1 < bytes.length ? bytes[at + 1] & 0xff : 0;
    return ((low | (high << 8)) >>> (bit & 7)) & REGISTER_MASK;
  }

  private static void dense(byte[] bytes, int register, int value) {
    int bit = register * REGISTER_BITS;
    int at = HEADER + (bit >>> 3);
    int shift = bit & 7;
    bytes[at] = (byte) ((bytes[at] & ~(REGISTER_MASK << shift)) | (value << shift));
    if (shift + REGISTER_BITS > 8) {
      int left = 8 - shift;
      bytes[at + 1] = (byte) ((bytes[at + 1] & ~(REGISTER_MASK >>> left)) | (value >>> left));
    }
  }

  private boolean raiseDense(int register, int value) {
    if (value <= dense(bytes, register)) {
      return false;
    }
    dense(bytes, register, value);
    return true;
  }

  /** Converts to the dense encoding, leaving the cached count unchanged. */
  public void toDense() {
    if (isDense()) {
      return;
    }
    byte[] array = Arrays.copyOf(Arrays.copyOf(bytes, HEADER), DENSE_BYTES);
    array[ENCODING_AT] = DENSE;
    int[] register = {0};
    forEachRun((value, count) -> {
      for (int i = 0; i < count && value > 0; i++) {
        dense(array, register[0] + i, value);
      }
      register[0] += count;
    });
    bytes = array;
    length = array.length;
  }

  // ---------------------------------------------------------------- sparse

  private boolean isValue(int at) {
    return bytes[at] < 0;
  }

  private boolean isLongZero(int at) {
    return (bytes[at] & 0xc0) == 0x40;
  }

  private int runBytes(int at) {
    return isLongZero(at) ? 2 : 1;
  }

  private int runLength(int at) {
    int head = bytes[at];
    if (isValue(at)) {
      return (head & 3) + 1;
    }
    return isLongZero(at) ? (((head & 0x3f) << 8) | (bytes[at + 1] & 0xff)) + 1 : (head & 0x3f) + 1;
  }

  private int runValue(int at) {
    return isValue(at) ? ((bytes[at] >>> 2) & 0x1f) + 1 : 0;
  }

  private static byte valueRun(int value, int count) {
    return (byte) (0x80 | ((value - 1) << 2) | (count - 1));
  }

  private boolean raiseSparse(int register, int value, int maxBytes) {
    if (value > MAX_SPARSE_VALUE) {
      toDense();
      return raiseDense(register, value);
    }
    int before = -1;
    int at = HEADER;
    int first = 0;
    while (register >= first + runLength(at)) {
      first += runLength(at);
      before = at;
      at += runBytes(at);
    }
    int count = runLength(at);
    int old = runValue(at);
    if (old >= value) {
      return false;
    }
    if (count == 1 && !isLongZero(at)) {
      bytes[at] = valueRun(value, 1);
    } else {
      byte[] split = split(old, register - first, value, first + count - 1 - register);
      int grown = split.length - runBytes(at);
      if (grown > 0 && length + grown > maxBytes) {
        toDense();
        return raiseDense(register, value);
      }
      replace(at, runBytes(at), split);
    }
    merge(before < 0 ? HEADER : before);
    return true;
  }

  /** Splits a run into three: the old value, one register with the new value, and the old value. */
  private static byte[] split(int old, int before, int value, int after) {
    byte[] runs = new byte[5];
    int at = run(runs, 0, old, before);
    runs[at] = valueRun(value, 1);
    return Arrays.copyOf(runs, run(runs, at + 1, old, after));
  }

  /** Writes a run unless it is empty. Returns the offset after it. */
  private static int run(byte[] runs, int at, int value, int count) {
    if (count == 0) {
      return at;
    }
    if (value > 0) {
      runs[at] = valueRun(value, count);
      return at + 1;
    }
    if (count <= MAX_ZERO_RUN) {
      runs[at] = (byte) (count - 1);
      return at + 1;
    }
    runs[at] = (byte) (0x40 | ((count - 1) >> 8));
    runs[at + 1] = (byte) (count - 1);
    return at + 2;
  }

  private void replace(int at, int oldBytes, byte[] replacement) {
    int growth = replacement.length - oldBytes;
    if (length + growth > bytes.length) {
      bytes = Arrays.copyOf(bytes, length + growth + Math.min(length, 300));
    }
    System.arraycopy(bytes, at + oldBytes, bytes, at + replacement.length, length - at - oldBytes);
    System.arraycopy(replacement, 0, bytes, at, replacement.length);
    length += growth;
  }

  /** Merges adjacent runs with equal values, starting at the given offset. */
  private void merge(int from) {
    int at = from;
    for (int left = MERGE_STEPS; left > 0 && at < length; left--) {
      if (isValue(at) && at + 1 < length && isValue(at + 1) && runValue(at) == runValue(at + 1)) {
        int combined = runLength(at) + runLength(at + 1);
        if (combined <= MAX_VALUE_RUN) {
          replace(at, 2, new byte[] {valueRun(runValue(at), combined)});
          continue; // it may also merge with the next run
        }
      }
      at += runBytes(at);
    }
  }

  /** Formats the sparse runs as text: {@code z} and {@code Z} for zeros, {@code v} for a value. */
  public String runs() {
    StringBuilder text = new StringBuilder();
    for (int at = HEADER; at < length; at += runBytes(at)) {
      text.append(text.isEmpty() ? "" : " ");
      if (isValue(at)) {
        text.append("v:").append(runValue(at)).append(',').append(runLength(at));
      } else {
        text.append(isLongZero(at) ? "Z:" : "z:").append(runLength(at));
      }
    }
    return text.toString();
  }

  @FunctionalInterface
  private interface RunVisitor {
    void visit(int value, int count);
  }

  private void forEachRun(RunVisitor visitor) {
    for (int at = HEADER; at < length; at += runBytes(at)) {
      visitor.visit(runValue(at), runLength(at));
    }
  }

  // ---------------------------------------------------------------- counting

  /** Raises each of the given {@link #REGISTERS} registers to at least this HyperLogLog's value. */
  public void mergeInto(byte[] registers) {
    if (isDense()) {
      for (int register = 0, at = HEADER; register < REGISTERS; at += 3) { // four in three bytes
        int four = (int) littleEndian(bytes, at, 3);
        for (int i = 0; i < 4; i++, register++, four >>>= REGISTER_BITS) {
          registers[register] = (byte) Math.max(registers[register], four & REGISTER_MASK);
        }
      }
      return;
    }
    int[] first = {0};
    forEachRun((value, count) -> {
      for (int i = first[0]; value > 0 && i < first[0] + count; i++) {
        registers[i] = (byte) Math.max(registers[i], value);
      }
      first[0] += count;
    });
  }

  /** The length of its string. */
  public int length() {
    return length;
  }

  /** Estimates the number of distinct elements. */
  public long count() {
    if (bytes[STALE_AT] >= 0) {
      return littleEndian(bytes, COUNT_AT, 8);
    }
    if (!isDense()) {
      int[] histogram = new int[REGISTER_MASK + 1];
      forEachRun((value, count) -> histogram[value] += count);
      return estimate(histogram);
    }
    byte[] registers = new byte[REGISTERS];
    mergeInto(registers);
    return count(registers);
  }

  /** Estimates the number of distinct elements from these registers. Source: Ertl, algorithm 6. */
  public static long count(byte[] registers) {
    int[] histogram = new int[REGISTER_MASK + 1];
    for (byte register : registers) {
      histogram[register]++;
    }
    return estimate(histogram);
  }

  private static long estimate(int[] histogram) {
    double m = REGISTERS;
    double z = m * tau((m - histogram[MAX_REGISTER_VALUE]) / m);
    for (int value = MAX_REGISTER_VALUE - 1; value >= 1; value--) {
      z = (z + histogram[value]) * 0.5;
    }
    z += m * sigma(histogram[0] / m);
    return StrictMath.round(ALPHA * m * m / z);
  }

  private static double sigma(double fraction) {
    if (fraction == 1) {
      return Double.POSITIVE_INFINITY;
    }
    double x = fraction;
    double y = 1;
    double z = fraction;
    double before;
    do {
      x *= x;
      before = z;
      z += x * y;
      y += y;
    } while (z != before);
    return z;
  }

  private static double tau(double fraction) {
    if (fraction == 0 || fraction == 1) {
      return 0;
    }
    double x = fraction;
    double y = 1;
    double z = 1 - fraction;
    double before;
    do {
      x = StrictMath.sqrt(x);
      before = z;
      y *= 0.5;
      z -= (1 - x) * (1 - x) * y;
    } while (z != before);
    return z / 3;
  }
}
