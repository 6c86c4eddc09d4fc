package io.flotilla.statemachine.bytes;

/**
 * Signed 64-bit integers in Redis's strict format: an optional minus, no leading zero, no plus, no
 * space, no {@code -0}.
 *
 * <p>The strict format lets a string be stored as an integer and converted back to the same bytes.
 * Source: Redis, {@code string2ll}.
 */
public final class Integers {
  /** Maximum length of a formatted 64-bit integer: {@code -9223372036854775808}. */
  public static final int MAX_LENGTH = 20;

  private Integers() {}

  /** Whether the bytes are a 64-bit integer in the strict format. */
  public static boolean isStrict(byte[] bytes) {
    int length = bytes.length;
    if (length == 0 || length > MAX_LENGTH) {
      return false;
    }
    int i = bytes[0] == '-' ? 1 : 0;
    if (i == length) {
      return false;
    }
    if (bytes[i] == '0') {
      return length == 1;
    }
    for (int j = i; j < length; j++) {
      if (bytes[j] < '0' || bytes[j] > '9') {
        return false;
      }
    }
    int digits = length - i;
    if (digits < 19) {
      return true;
    }
    if (digits > 19) {
      return false;
    }
    String bound = i == 1 ? "9223372036854775808" : "9223372036854775807";
    for (int j = 0; j < 19; j++) {
      int difference = bytes[i + j] - bound.charAt(j);
      if (difference != 0) {
        return difference < 0;
      }
    }
    return true;
  }

  /** Parses bytes that satisfy {@link #isStrict}. */
  public static long parseStrict(byte[] bytes) {
    return parseStrict(bytes, 0, bytes.length);
  }

  static long parseStrict(byte[] bytes, int from, int to) {
    boolean negative = bytes[from] == '-';
    long value = 0;
    for (int i = negative ? from + 1 : from; i < to; i++) {
      value = value * 10 - (bytes[i] - '0'); // negative accumulation reaches Long.MIN_VALUE
    }
    return negative ? value : -value;
  }

  /** Formats the value in decimal. */
  public static byte[] format(long value) {
    byte[] text = new byte[length(value)];
    text[0] = '-';
    long rest = value < 0 ? value : -value; // only the negative range includes Long.MIN_VALUE
    int at = text.length;
    do {
      text[--at] = (byte) ('0' - rest % 10);
      rest /= 10;
    } while (rest != 0);
    return text;
  }

  /** The length of the value in decimal, including a minus sign. */
  public static int length(long value) {
    long negative = value < 0 ? value : -value;
    int digits = 1;
    for (long bound = -10; digits < MAX_LENGTH - 1 && negative <= bound; bound *= 10) {
      digits++;
    }
    return value < 0 ? digits + 1 : digits;
  }
}
