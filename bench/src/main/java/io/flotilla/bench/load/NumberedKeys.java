package io.flotilla.bench.load;

import io.flotilla.statemachine.bytes.Ascii;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;

/** Encodes requests for numbered keys of 16 bytes with values of 64, without allocating. */
final class NumberedKeys {
  /** An upper bound of the length of a request. */
  static final int MAX_REQUEST_BYTES = 256;

  private static final int KEY_DIGITS = 12;
  private static final int VALUE_BYTES = 64;

  private static final byte[] CRLF = Ascii.bytes("\r\n");
  private static final byte[] GET = Ascii.bytes("*2\r\n$3\r\nGET\r\n");
  private static final byte[] SET = Ascii.bytes("*3\r\n$3\r\nSET\r\n");
  private static final byte[] PREFIX = Ascii.bytes("key:");

  /** Random letters, of which each value is a slice. */
  private static final byte[] LETTERS = letters();

  private NumberedKeys() {}

  /** Appends a SET of a random value. */
  static void set(ByteBuffer out, long key, SplittableRandom random) {
    putKey(out.put(SET), key);
    putLength(out, VALUE_BYTES);
    out.put(LETTERS, random.nextInt(LETTERS.length - VALUE_BYTES), VALUE_BYTES).put(CRLF);
  }

  /** Appends a GET. */
  static void get(ByteBuffer out, long key) {
    putKey(out.put(GET), key);
  }

  private static void putKey(ByteBuffer out, long key) {
    putLength(out, PREFIX.length + KEY_DIGITS);
    putNumberLine(out.put(PREFIX), key, KEY_DIGITS);
  }

  private static void putLength(ByteBuffer out, int length) {
    putNumberLine(out.put((byte) '$'), length, digits(length));
  }

  private static void putNumberLine(ByteBuffer out, long number, int digits) {
    int start = out.position();
    long rest = number;
    for (int i = digits - 1; i >= 0; i--, rest /= 10) {
      out.put(start + i, (byte) ('0' + rest % 10));
    }
    out.position(start + digits).put(CRLF);
  }

  private static int digits(int number) {
    return number < 10 ? 1 : 1 + digits(number / 10);
  }

  private static byte[] letters() {
    SplittableRandom random = new SplittableRandom(1);
    byte[] letters = new byte[1 << 18];
    for (int i = 0; i < letters.length; i++) {
      letters[i] = (byte) random.nextInt('a', 'z' + 1);
    }
    return letters;
  }
}
