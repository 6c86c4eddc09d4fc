package io.flotilla.bench.load;

import io.flotilla.statemachine.bytes.Ascii;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.SplittableRandom;

/** The datasets of many small, numbered keys. Encodes their requests without allocating. */
public enum KeyShape {
  /** Keys of 16 bytes with values of 64. */
  STRINGS("key:"),
  /** Keys of 20 bytes. Each write picks a length of 32 to 160 bytes and a TTL of 1 to 2 days. */
  SESSIONS("session:"),
  /** Keys of 17 bytes with four fields of 12 bytes. A read or an overwrite uses one field. */
  HASHES("user:");

  /** An upper bound of the length of a request. */
  static final int MAX_REQUEST_BYTES = 256;

  private static final int KEY_DIGITS = 12;
  private static final int STRING_BYTES = 64;
  private static final int MIN_SESSION_BYTES = 32;
  private static final int MAX_SESSION_BYTES = 160;
  private static final int FIELD_BYTES = 12;
  private static final int DAY_SECONDS = 86_400;

  private static final byte[] CRLF = Ascii.bytes("\r\n");
  private static final byte[] GET = Ascii.bytes("*2\r\n$3\r\nGET\r\n");
  private static final byte[] SET = Ascii.bytes("*3\r\n$3\r\nSET\r\n");
  private static final byte[] SET_WITH_TTL = Ascii.bytes("*5\r\n$3\r\nSET\r\n");
  private static final byte[] EX = Ascii.bytes("$2\r\nEX\r\n");
  private static final byte[] HGET = Ascii.bytes("*3\r\n$4\r\nHGET\r\n");
  private static final byte[] HSET_ONE = Ascii.bytes("*4\r\n$4\r\nHSET\r\n");
  private static final byte[] HSET_ALL = Ascii.bytes("*10\r\n$4\r\nHSET\r\n");
  private static final byte[][] FIELDS = {
    Ascii.bytes("$4\r\nname\r\n"),
    Ascii.bytes("$4\r\nmail\r\n"),
    Ascii.bytes("$4\r\ncity\r\n"),
    Ascii.bytes("$4\r\nplan\r\n")
  };

  /** Random letters, of which each value is a slice. */
  private static final byte[] LETTERS = letters();

  private final String prefix;

  KeyShape(String prefix) {
    this.prefix = prefix;
  }

  /** Returns the name of the key with this number. */
  public String key(long number) {
    return String.format(Locale.ROOT, "%s%012d", prefix, number);
  }

  /** Appends the request that creates a key. */
  void create(ByteBuffer out, long key, SplittableRandom random) {
    if (this != HASHES) {
      overwrite(out, key, random);
      return;
    }
    putKey(out.put(HSET_ALL), key);
    for (byte[] field : FIELDS) {
      putValue(out.put(field), FIELD_BYTES, random);
    }
  }

  /** Appends a write to an existing key. */
  void overwrite(ByteBuffer out, long key, SplittableRandom random) {
    switch (this) {
      case STRINGS -> {
        putKey(out.put(SET), key);
        putValue(out, STRING_BYTES, random);
      }
      case SESSIONS -> {
        putKey(out.put(SET_WITH_TTL), key);
        putValue(out, random.nextInt(MIN_SESSION_BYTES, MAX_SESSION_BYTES + 1), random);
        int ttlSeconds = random.nextInt(DAY_SECONDS, 2 * DAY_SECONDS);
        putLength(out.put(EX), digits(ttlSeconds));
        putNumberLine(out, ttlSeconds, digits(ttlSeconds));
      }
      case HASHES -> {
        putKey(out.put(HSET_ONE), key);
        putValue(out.put(FIELDS[random.nextInt(FIELDS.length)]), FIELD_BYTES, random);
      }
    }
  }

  /** Appends a read whose reply is one bulk string. */
  void read(ByteBuffer out, long key, SplittableRandom random) {
    putKey(out.put(this == HASHES ? HGET : GET), key);
    if (this == HASHES) {
      out.put(FIELDS[random.nextInt(FIELDS.length)]);
    }
  }

  private void putKey(ByteBuffer out, long key) {
    putLength(out, prefix.length() + KEY_DIGITS);
    for (int i = 0; i < prefix.length(); i++) {
      out.put((byte) prefix.charAt(i));
    }
    putNumberLine(out, key, KEY_DIGITS);
  }

  private static void putValue(ByteBuffer out, int length, SplittableRandom random) {
    putLength(out, length);
    out.put(LETTERS, random.nextInt(LETTERS.length - length), length).put(CRLF);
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

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
