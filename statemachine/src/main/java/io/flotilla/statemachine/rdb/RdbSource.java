package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.StringValue;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/**
 * RDB's notation of numbers and strings, read from a stream; the checksum goes along.
 *
 * <pre>
 *   00nnnnnn                     a length up to 63
 *   01nnnnnn nnnnnnnn            up to 16383
 *   10000000 four bytes          big-endian
 *   10000001 eight bytes         big-endian
 *   11000000, …01, …10           not a length: a string that is an integer of 1, 2, 4 bytes
 *   11000011 length, length      a string that LZF has compressed: its size, its size before
 * </pre>
 *
 * <p>What does not fit is a {@link CorruptException}; never is more memory taken than bytes came,
 * but for compressed strings. In a payload their sum is bounded. In a file, which may have large
 * values, each string is, and one that is longer is stepped over and told of.
 */
final class RdbSource {
  /** Strings grow no longer in any other way, and neither do all of one payload together. */
  private static final int MAX_BYTES = StringValue.MAX_LENGTH;

  private static final int STEP_BYTES = 1 << 20;

  private static final byte[] STEPPED_OVER = {};

  private final InputStream in;
  private final boolean file;

  /** The longest string of a file that is read. */
  int longestBytes = MAX_BYTES;

  /** Hears of each string; of a compressed one before it is expanded. */
  RestoreMeter meter = RestoreMeter.UNLIMITED;

  private long position;
  private long crc;
  private long expanded;
  private long tooLong;
  private boolean ended;

  /** Reads a file on from a place of which position and checksum are known. */
  RdbSource(InputStream in, long position, long crc) {
    this(in, true, position, crc);
  }

  private RdbSource(InputStream in, boolean file, long position, long crc) {
    this.in = in;
    this.file = file;
    this.position = position;
    this.crc = crc;
  }

  /** Reads a payload. */
  RdbSource(byte[] bytes, int from, int length) {
    this(new ByteArrayInputStream(bytes, from, length), false, 0, 0);
  }

  /** The number of bytes before what is read next. */
  long position() {
    return position;
  }

  /** Whether more was asked for than there is. */
  boolean hasEnded() {
    return ended;
  }

  /** The checksum of what was read. */
  long crc() {
    return crc;
  }

  /** The bytes that compressed strings have gained so far. */
  long expanded() {
    return expanded;
  }

  /** The length of the last string that was stepped over since this was asked before, or 0. */
  long takeTooLong() {
    long taken = tooLong;
    tooLong = 0;
    return taken;
  }

  int u8() {
    try {
      int next = in.read();
      if (next < 0) {
        ended = true;
        throw new CorruptException("it ends too early");
      }
      crc = Crc64.update(crc, next);
      position++;
      return next;
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    }
  }

  byte[] raw(long length) {
    if (length < 0 || (length > MAX_BYTES && !file)) {
      throw new CorruptException("a string of " + Long.toUnsignedString(length) + " bytes");
    }
    if (length > longestBytes) {
      return stepOver(length, length);
    }
    try {
      byte[] bytes = new byte[(int) Math.min(length, STEP_BYTES)];
      int size = 0;
      while (size < length) {
        if (size == bytes.length) {
          bytes = Arrays.copyOf(bytes, (int) Math.min(length, 2L * size));
        }
        int read = in.readNBytes(bytes, size, bytes.length - size);
        if (size + read < bytes.length) {
          ended = true;
          throw new CorruptException("a string ends too early");
        }
        size += read;
      }
      position += size;
      crc = Crc64.update(crc, bytes, 0, bytes.length);
      return bytes;
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    }
  }

  /** Reads a string and forgets it, since it is longer than any may be. */
  private byte[] stepOver(long length, long expandedLength) {
    for (long left = length; left > 0; left -= STEP_BYTES) {
      raw(Math.min(left, STEP_BYTES));
    }
    tooLong = expandedLength;
    return STEPPED_OVER;
  }

  /** So many bytes as a number, the lowest first. */
  long littleEndian(int bytes) {
    long value = 0;
    for (int shift = 0; shift < bytes * Byte.SIZE; shift += Byte.SIZE) {
      value |= (long) u8() << shift;
    }
    return value;
  }

  private long bigEndian(int bytes) {
    long value = 0;
    for (int i = 0; i < bytes; i++) {
      value = (value << Byte.SIZE) | u8();
    }
    return value;
  }

  /** A length, or another number in its notation. */
  long length() {
    int head = u8();
    if (head >= 0xc0) {
      throw new CorruptException("a string where a length belongs");
    }
    return length(head);
  }

  private long length(int head) {
    if (head < 0x40) {
      return head;
    }
    if (head < 0x80) {
      return ((head & 0x3fL) << 8) | u8();
    }
    return switch (head) {
      case 0x80 -> bigEndian(4);
      case 0x81 -> bigEndian(8);
      default -> throw new CorruptException("no length begins with " + head);
    };
  }

  /** A number of things, which need not be true. */
  long count() {
    long count = length();
    if (count < 0) {
      throw new CorruptException("a count of over 2^63");
    }
    return count;
  }

  /** A string, in whatever form. */
  byte[] string() {
    int head = u8();
    if (head == 0xc3) {
      return compressed();
    }
    byte[] string =
        switch (head) {
          case 0xc0 -> Integers.format((byte) littleEndian(1));
          case 0xc1 -> Integers.format((short) littleEndian(2));
          case 0xc2 -> Integers.format(littleEndian(4) << 32 >> 32);
          default -> {
            if (head > 0xc3) {
              throw new CorruptException("no string begins with " + head);
            }
            yield raw(length(head));
          }
        };
    meter.stored(string.length);
    return string;
  }

  private byte[] compressed() {
    long size = length();
    long before = length();
    if (before < 0 || (before > MAX_BYTES && !file)) {
      throw new CorruptException(
          "a compressed string of " + Long.toUnsignedString(before) + " bytes");
    }
    if (before > longestBytes) {
      return stepOver(size, before);
    }
    expanded += before;
    if (expanded > MAX_BYTES && !file) {
      throw new CorruptException("compressed strings of " + expanded + " bytes");
    }
    byte[] compressed = raw(size);
    meter.stored(before);
    return Lzf.expand(compressed, (int) before);
  }

  /** A score as eight bytes. */
  double score() {
    return Double.longBitsToDouble(littleEndian(Long.BYTES));
  }

  /** A score as text, as until Redis 4. */
  String scoreAsText() {
    int length = u8();
    return switch (length) {
      case 253 -> "nan";
      case 254 -> "inf";
      case 255 -> "-inf";
      default -> Ascii.text(raw(length));
    };
  }

  /** A visitor that reports each element to the meter and adds it to the list. */
  Consumer<byte[]> collecting(List<byte[]> elements) {
    return element -> {
      meter.unpacked(element.length);
      elements.add(element);
    };
  }
}
