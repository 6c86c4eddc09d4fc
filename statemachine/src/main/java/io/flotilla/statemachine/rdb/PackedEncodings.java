package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.PackedElement;
import io.flotilla.statemachine.datatypes.PackedElements;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.function.Consumer;

/**
 * Parsers for Redis's compact encodings, which an RDB stores as one string that holds all elements.
 * Each parser validates the framing as it reads.
 *
 * <pre>
 *   listpack  total:u32 count:u16 entry* 0xff        entry: element, its length to be read backward
 *   ziplist   total:u32 last:u32 count:u16 entry* 0xff    entry: previous entry's length, element
 *   zipmap    count:u8 (length field length free:u8 value free × any)* 0xff
 *   intset    bytes:u32 count:u32 integer*           ascending
 * </pre>
 *
 * <p>All numbers are little-endian except the lengths within ziplists. Sources: the listpack and
 * ziplist specifications by S. Sanfilippo, and Redis.
 */
final class PackedEncodings {
  private static final int LISTPACK_HEADER = 6;
  private static final int ZIPLIST_HEADER = 10;
  static final int INTSET_HEADER = 8;
  private static final int END = 0xff;

  /** Count value meaning that there are too many elements and they must be counted. */
  private static final int UNCOUNTED = 0xffff;

  /** The zipmap equivalent of {@link #UNCOUNTED}. */
  private static final int ZIPMAP_BIG = 254;

  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private final byte[] bytes;
  private int at;

  private PackedEncodings(byte[] bytes, int at) {
    this.bytes = bytes;
    this.at = at;
  }

  private static void check(boolean condition, String message) {
    if (!condition) {
      throw new CorruptException(message);
    }
  }

  private void require(int more) {
    check(more >= 0 && more <= bytes.length - at, "element extends past the end of its container");
  }

  private int u8() {
    require(1);
    return bytes[at++] & 0xff;
  }

  private long number(int count) {
    require(count);
    long value = 0;
    for (int i = count - 1; i >= 0; i--) {
      value = (value << Byte.SIZE) | (bytes[at + i] & 0xff);
    }
    at += count;
    return value;
  }

  /** Reads a signed integer of {@code count} bytes. */
  private byte[] integer(int count) {
    int unused = Long.SIZE - count * Byte.SIZE;
    return Integers.format(number(count) << unused >> unused);
  }

  private byte[] string(long length) {
    skip(length);
    return Arrays.copyOfRange(bytes, at - (int) length, at);
  }

  private void skip(long length) {
    check(length <= bytes.length - at, "element extends past the end of its container");
    at += (int) length;
  }

  // ---------------------------------------------------------------- listpack

  /** Returns the elements of a listpack, and reports each to the meter. */
  @SuppressWarnings("ReferenceEquality") // UNLIMITED is a singleton
  static PackedElements listpack(byte[] bytes, RestoreMeter ofValue, boolean acceptsUnpadded) {
    RestoreMeter meter = ofValue.forListpack(bytes.length);
    check(bytes.length > LISTPACK_HEADER, "listpack has no header");
    PackedEncodings parser = new PackedEncodings(bytes, 0);
    check(parser.number(4) == bytes.length, "listpack length mismatch");
    long count = parser.number(2);
    check((bytes[bytes.length - 1] & 0xff) == END, "listpack has no end marker");
    PackedElements elements = new PackedElements(bytes.length);
    while (parser.at < bytes.length - 1) {
      if (meter == RestoreMeter.UNLIMITED) {
        parser.at = elements.addCommonEntries(bytes, parser.at);
      }
      if (parser.at < bytes.length - 1) {
        parser.listpackEntry(elements, meter, acceptsUnpadded);
      }
    }
    check(count == UNCOUNTED || count == elements.count(), "listpack element count mismatch");
    return elements;
  }

  @SuppressWarnings("ReferenceEquality") // UNLIMITED is a singleton
  private void listpackEntry(PackedElements elements, RestoreMeter meter, boolean acceptsUnpadded) {
    int from = at;
    skip(listpackContentBytes());
    int length = at - from;
    if (meter != RestoreMeter.UNLIMITED) {
      meter.unpacked(PackedElement.unpackedLength(bytes, from));
    }
    elements.add(bytes, from, length);
    int back = backBytes(length);
    if (acceptsUnpadded
        && ListpackDialect.isAmbiguous(length)
        && at < bytes.length
        && bytes[at] != 0) {
      back--;
    }
    require(back + 1);
    if (back == 1) {
      check(bytes[at++] == length, "listpack element length mismatch");
      return;
    }
    for (int i = back - 1, left = length; i >= 0; i--, left >>>= 7) {
      int expected = (left & 0x7f) | (i > 0 ? 0x80 : 0);
      check((bytes[at + i] & 0xff) == expected, "listpack element length mismatch");
    }
    at += back;
  }

  /** Reads an element's tag and length field, and returns the number of bytes that follow. */
  private long listpackContentBytes() {
    int tag = u8();
    if (tag < 0x80) {
      return 0;
    }
    if (tag < 0xc0) {
      return tag & 0x3f;
    }
    if (tag < 0xe0) {
      return 1;
    }
    if (tag < 0xf0) {
      return ((tag & 0x0fL) << 8) | u8();
    }
    return switch (tag) {
      case 0xf0 -> number(4);
      case 0xf1 -> 2;
      case 0xf2 -> 3;
      case 0xf3 -> 4;
      case 0xf4 -> 8;
      default -> throw new CorruptException("invalid listpack element tag " + tag);
    };
  }

  /** Size of an element's backward length field, with the padding of {@link ListpackDialect}. */
  static int backBytes(int length) {
    if (length <= 127) {
      return 1;
    }
    return length < 16_383 ? 2 : length < 2_097_151 ? 3 : length < 268_435_455 ? 4 : 5;
  }

  // ---------------------------------------------------------------- ziplist

  /** Visits the elements of a ziplist. Returns their number. */
  static long ziplist(byte[] bytes, Consumer<byte[]> elements) {
    check(bytes.length > ZIPLIST_HEADER, "ziplist has no header");
    PackedEncodings parser = new PackedEncodings(bytes, 0);
    check(parser.number(4) == bytes.length, "ziplist length mismatch");
    final long last = parser.number(4);
    final long count = parser.number(2);
    check((bytes[bytes.length - 1] & 0xff) == END, "ziplist has no end marker");
    long seen = 0;
    int before = 0;
    int from = parser.at;
    while (parser.at < bytes.length - 1) {
      before = parser.at - from;
      from = parser.at;
      int first = parser.u8();
      check(first != END, "ziplist has a premature end marker");
      long prevLength = first < 254 ? first : parser.number(4);
      check(prevLength == (seen == 0 ? 0 : before), "ziplist previous-entry length mismatch");
      elements.accept(parser.ziplistElement());
      seen++;
    }
    check(parser.at == bytes.length - 1, "ziplist ends inside an element");
    check(last == from, "ziplist tail offset mismatch");
    check(count == UNCOUNTED || count == seen, "ziplist element count mismatch");
    return seen;
  }

  private byte[] ziplistElement() {
    int tag = u8();
    if (tag < 0x40) {
      return string(tag);
    }
    if (tag < 0x80) {
      return string(((tag & 0x3f) << 8) | u8());
    }
    return switch (tag) {
      case 0x80 -> {
        require(4);
        long length = Integer.toUnsignedLong(Integer.reverseBytes((int) number(4)));
        yield string(length);
      }
      case 0xc0 -> integer(2);
      case 0xd0 -> integer(4);
      case 0xe0 -> integer(8);
      case 0xf0 -> integer(3);
      case 0xfe -> integer(1);
      default -> {
        check(tag > 0xf0 && tag < 0xfe, "invalid ziplist element tag");
        yield Integers.format((tag & 0x0f) - 1);
      }
    };
  }

  // ---------------------------------------------------------------- zipmap, intset

  /** Visits the alternating fields and values of a zipmap. Returns their total number. */
  static long zipmap(byte[] bytes, Consumer<byte[]> elements) {
    PackedEncodings parser = new PackedEncodings(bytes, 0);
    int count = parser.u8();
    long seen = 0;
    while (true) {
      int head = parser.u8();
      if (head == END) {
        break;
      }
      elements.accept(parser.string(parser.zipmapLength(head)));
      long length = parser.zipmapLength(parser.u8());
      int free = parser.u8();
      elements.accept(parser.string(length));
      parser.require(free);
      parser.at += free;
      seen += 2;
    }
    check(parser.at == bytes.length, "zipmap has a premature end marker");
    check(count >= ZIPMAP_BIG || 2L * count == seen, "zipmap field count mismatch");
    return seen;
  }

  private long zipmapLength(int head) {
    check(head != END, "zipmap ends inside a pair");
    return head < ZIPMAP_BIG ? head : number(4);
  }

  /** Validates an intset and returns the width of its integers, which follow the header. */
  static int intsetWidth(byte[] bytes) {
    check(bytes.length >= INTSET_HEADER, "intset has no header");
    PackedEncodings parser = new PackedEncodings(bytes, 0);
    long width = parser.number(4);
    long count = parser.number(4);
    if (width != 2 && width != 4 && width != 8) {
      throw new CorruptException("invalid intset width: " + width + " bytes");
    }
    check(count * width == bytes.length - INTSET_HEADER, "intset length mismatch");
    long before = Long.MIN_VALUE;
    int unused = Long.SIZE - (int) width * Byte.SIZE;
    for (int i = 0; i < count; i++) {
      // An integer is the upper part of the eight bytes that end with it.
      long value =
          (long) LONG.get(bytes, INTSET_HEADER + (i + 1) * (int) width - Long.BYTES) >> unused;
      check(i == 0 || value > before, "intset is not in ascending order");
      before = value;
    }
    return (int) width;
  }
}
