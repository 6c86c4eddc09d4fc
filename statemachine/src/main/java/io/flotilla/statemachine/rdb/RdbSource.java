package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StringValue;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads RDB-encoded numbers and strings from a stream and maintains the checksum.
 *
 * <pre>
 *   00nnnnnn                     a length up to 63
 *   01nnnnnn nnnnnnnn            up to 16383
 *   10000000 four bytes          big-endian
 *   10000001 eight bytes         big-endian
 *   11000000, …01, …10           not a length: a string encoded as a 1, 2 or 4-byte integer
 *   11000011 length, length      an LZF string: compressed size, uncompressed size
 * </pre>
 *
 * <p>Invalid input throws {@link CorruptException}. Memory use is bounded by the bytes read, except
 * for compressed strings. In a payload their total size is limited. In a file, which may hold large
 * values, each string is limited, and a longer one is skipped and reported.
 */
final class RdbSource {

  private static final int STEP_BYTES = 1 << 20;

  private static final byte[] SKIPPED = {};

  private static final int BUFFER_BYTES = 64 * 1024;
  private static final VarHandle DOUBLE =
      MethodHandles.byteArrayViewVarHandle(double[].class, ByteOrder.LITTLE_ENDIAN);

  /** Null for a payload. */
  private final @Nullable InputStream in;

  private final boolean file;

  /**
   * The whole payload, or a part of the file. The unread bytes are from {@code at} to {@code end}.
   */
  private final byte[] buffer;

  private int at;
  private int end;

  /** The offset in the buffer up to which {@link #crc} is computed. */
  private int checked;

  /** The longest string that is read, and the total that one payload may expand. */
  int maxStringBytes = StringValue.LEVEL_3_MAX_LENGTH;

  StreamProducers.Order producerOrder = StreamProducers.Order.AS_RECORDED;

  /** Whether listpacks may have any {@link ListpackDialect}. */
  boolean acceptsUnpadded = true;

  /** Notified of each string; for a compressed string, before it is expanded. */
  RestoreMeter meter = RestoreMeter.UNLIMITED;

  LongConsumer beforeLongString = length -> {};

  private long position;
  private long crc;
  private long expanded;
  private long markPosition;
  private long markExpanded;
  private long tooLong;
  private boolean ended;

  /** Resumes reading a file at a known position and checksum. */
  RdbSource(InputStream in, long position, long crc) {
    this.in = in;
    this.file = true;
    this.buffer = new byte[BUFFER_BYTES];
    this.position = position;
    this.crc = crc;
  }

  /** Reads a payload. */
  RdbSource(byte[] bytes, int from, int length) {
    this.in = null;
    this.file = false;
    this.buffer = bytes;
    this.at = from;
    this.checked = from;
    this.end = from + length;
  }

  /** The number of bytes consumed so far. */
  long position() {
    return position;
  }

  /** Whether a read went past the end of the input. */
  boolean hasEnded() {
    return ended;
  }

  /** The checksum of what was read. It is computed on demand, which a payload never needs. */
  long crc() {
    crc = Crc64.update(crc, buffer, checked, at - checked);
    checked = at;
    return crc;
  }

  /** The bytes produced by decompression so far. */
  long expanded() {
    return expanded;
  }

  /** Starts the range that {@link #copyMarked} returns. */
  void mark() {
    markPosition = position;
    markExpanded = expanded;
  }

  /**
   * Returns the bytes read since the mark, with free space before and after them. Returns null if
   * they include a compressed string or have left the buffer.
   */
  byte @Nullable [] copyMarked(int bytesBefore, int bytesAfter) {
    if (position - markPosition > at || expanded != markExpanded) {
      return null;
    }
    int length = (int) (position - markPosition);
    byte[] copy = new byte[bytesBefore + length + bytesAfter];
    System.arraycopy(buffer, at - length, copy, bytesBefore, length);
    return copy;
  }

  /** Returns the length of the last string skipped since the previous call, or 0. */
  long takeTooLong() {
    long taken = tooLong;
    tooLong = 0;
    return taken;
  }

  int u8() {
    if (at == end) {
      refill("it ends too early");
    }
    position++;
    return buffer[at++] & 0xff;
  }

  /** Reads more of the file into the exhausted buffer. Throws with this message at the end. */
  private void refill(String messageAtEnd) {
    int read = 0;
    if (in != null) {
      crc();
      try {
        read = in.read(buffer, 0, buffer.length);
      } catch (IOException failed) {
        throw new UncheckedIOException(failed);
      }
    }
    if (read <= 0) {
      ended = true;
      throw new CorruptException(messageAtEnd);
    }
    at = 0;
    checked = 0;
    end = read;
  }

  byte[] raw(long length) {
    if (length >= 0 && length <= Math.min(end - at, maxStringBytes)) {
      position += length;
      at += (int) length;
      return Arrays.copyOfRange(buffer, at - (int) length, at);
    }
    return rawAcrossBuffers(length);
  }

  private byte[] rawAcrossBuffers(long length) {
    if (length < 0 || (length > maxStringBytes && !file)) {
      throw new CorruptException("a string of " + Long.toUnsignedString(length) + " bytes");
    }
    if (length > maxStringBytes) {
      return skipString(length, length);
    }
    byte[] bytes = new byte[(int) Math.min(length, Math.max(STEP_BYTES, end - at))];
    int size = 0;
    while (size < length) {
      if (at == end) {
        refill("a string ends too early");
      }
      if (size == bytes.length) {
        bytes = Arrays.copyOf(bytes, (int) Math.min(length, 2L * size));
      }
      int taken = Math.min(end - at, bytes.length - size);
      System.arraycopy(buffer, at, bytes, size, taken);
      at += taken;
      size += taken;
    }
    position += size;
    return bytes;
  }

  /** Skips a string that exceeds the length limit. */
  private byte[] skipString(long length, long expandedLength) {
    for (long remaining = length; remaining > 0; remaining -= STEP_BYTES) {
      raw(Math.min(remaining, STEP_BYTES));
    }
    tooLong = expandedLength;
    return SKIPPED;
  }

  /** Reads a little-endian number of the given size. */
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

  /** Reads a length-encoded number. */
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

  /** Reads an element count, which must not be trusted. */
  long count() {
    long count = length();
    if (count < 0) {
      throw new CorruptException("a count of over 2^63");
    }
    return count;
  }

  /** Reads a string in any encoding. */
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
              throw new UnknownFormatException("no string begins with " + head);
            }
            long length = length(head);
            announce(length);
            yield raw(length);
          }
        };
    meter.stored(string.length);
    return string;
  }

  private void announce(long length) {
    if (length > STEP_BYTES && length <= maxStringBytes) {
      beforeLongString.accept(length);
    }
  }

  private byte[] compressed() {
    long size = length();
    long uncompressedSize = length();
    if (uncompressedSize < 0 || (uncompressedSize > maxStringBytes && !file)) {
      throw new CorruptException(
          "a compressed string of " + Long.toUnsignedString(uncompressedSize) + " bytes");
    }
    if (uncompressedSize > maxStringBytes) {
      return skipString(size, uncompressedSize);
    }
    expanded += uncompressedSize;
    if (expanded > maxStringBytes && !file) {
      throw new CorruptException("compressed strings of " + expanded + " bytes");
    }
    announce(Math.max(size > maxStringBytes ? 0 : size, uncompressedSize));
    if (size >= 0 && size <= Math.min(end - at, maxStringBytes)) {
      position += size;
      at += (int) size;
      meter.stored(uncompressedSize);
      return Lzf.expand(buffer, at - (int) size, at, (int) uncompressedSize);
    }
    byte[] compressed = raw(size);
    meter.stored(uncompressedSize);
    return Lzf.expand(compressed, (int) uncompressedSize);
  }

  /** Reads an 8-byte binary score. */
  double score() {
    if (end - at >= Long.BYTES) {
      position += Long.BYTES;
      at += Long.BYTES;
      return (double) DOUBLE.get(buffer, at - Long.BYTES);
    }
    return Double.longBitsToDouble(littleEndian(Long.BYTES));
  }

  /** Reads a score in the text format used before Redis 4. */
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
