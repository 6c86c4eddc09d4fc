package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Nans;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The {@code cmsgpack} library, compatible with Redis's: integral numbers are encoded as integers,
 * tables nest at most 16 deep, and binary and extension types are unsupported.
 */
public final class MessagePackLibrary {
  private static final int MAX_ENCODE_DEPTH = 16;
  private static final int LEVEL_BYTES = 56;

  /** The bits of {@code 0/0} on the CPUs that Redis usually runs on. */
  private static final long NAN_BITS = 0xfff8000000000000L;

  private MessagePackLibrary() {}

  /** Creates the library. */
  static Library library() {
    return Library.named("cmsgpack")
        .value("_NAME", LuaString.constant("cmsgpack"))
        .value("_VERSION", LuaString.constant("lua-cmsgpack 0.4.0"))
        .function("pack", MessagePackLibrary::pack)
        .function("unpack", call -> unpackAll(call, call.string(1)))
        .function(
            "unpack_one", call -> unpackSome(call, call.string(1), 1, (int) call.integer(2, 0)))
        .function("unpack_limit", MessagePackLibrary::unpackLimit);
  }

  // ---------------------------------------------------------------- writing

  private static void pack(Call call) {
    if (call.count() == 0) {
      throw call.badArgument(0, "MessagePack pack needs input.");
    }
    LuaBuffer buffer = call.newBuffer(64);
    for (int i = 1; i <= call.count(); i++) {
      write(call, buffer, call.value(i), 0);
    }
    call.push(buffer);
  }

  private static void write(Call call, LuaBuffer buffer, @Nullable Object value, int depth) {
    call.chargeSteps(1);
    switch (value) {
      case Boolean bool -> buffer.add(bool ? 0xc3 : 0xc2);
      case Double number -> write(buffer, number.doubleValue());
      case LuaString string -> {
        int length = string.length();
        if (length < 32) {
          buffer.add(0xa0 | length);
        } else if (length < 1 << 8) {
          writeBigEndian(buffer.add(0xd9), length, 1);
        } else if (length < 1 << 16) {
          writeBigEndian(buffer.add(0xda), length, 2);
        } else {
          writeBigEndian(buffer.add(0xdb), length, 4);
        }
        buffer.add(string);
      }
      case LuaTable table when depth < MAX_ENCODE_DEPTH -> write(call, buffer, table, depth);
      case null, default -> buffer.add(0xc0);
    }
  }

  private static void write(LuaBuffer buffer, double number) {
    long integer = Values.toLong(number);
    if (integer != number) {
      float asFloat = (float) number;
      if (asFloat == number) {
        writeBigEndian(buffer.add(0xca), Float.floatToIntBits(asFloat), 4);
      } else {
        long bits = Nans.isNegative(number) ? NAN_BITS : Double.doubleToLongBits(number);
        writeBigEndian(buffer.add(0xcb), bits, 8);
      }
    } else if (integer >= 0) {
      if (integer < 1 << 7) {
        buffer.add((int) integer);
      } else if (integer < 1 << 8) {
        writeBigEndian(buffer.add(0xcc), integer, 1);
      } else if (integer < 1 << 16) {
        writeBigEndian(buffer.add(0xcd), integer, 2);
      } else if (integer < 1L << 32) {
        writeBigEndian(buffer.add(0xce), integer, 4);
      } else {
        writeBigEndian(buffer.add(0xcf), integer, 8);
      }
    } else if (integer >= -32) {
      buffer.add((int) integer);
    } else if (integer >= Byte.MIN_VALUE) {
      writeBigEndian(buffer.add(0xd0), integer, 1);
    } else if (integer >= Short.MIN_VALUE) {
      writeBigEndian(buffer.add(0xd1), integer, 2);
    } else if (integer >= Integer.MIN_VALUE) {
      writeBigEndian(buffer.add(0xd2), integer, 4);
    } else {
      writeBigEndian(buffer.add(0xd3), integer, 8);
    }
  }

  /** Writes the low-order bytes of a number, big-endian. */
  private static void writeBigEndian(LuaBuffer buffer, long number, int bytes) {
    for (int i = bytes - 1; i >= 0; i--) {
      buffer.add((int) (number >>> (8 * i)));
    }
  }

  private static void write(Call call, LuaBuffer buffer, LuaTable table, int depth) {
    int count = 0;
    double maxIndex = 0;
    boolean isArray = true;
    for (int position = table.next(-1); position >= 0; position = table.next(position)) {
      call.chargeSteps(1);
      count++;
      if (table.keyAt(position) instanceof Double key && key > 0 && key == Math.rint(key)) {
        maxIndex = Math.max(maxIndex, key);
      } else {
        isArray = false;
      }
    }
    isArray &= maxIndex == count;
    if (count < 16) {
      buffer.add((isArray ? 0x90 : 0x80) | count);
    } else if (count < 1 << 16) {
      writeBigEndian(buffer.add(isArray ? 0xdc : 0xde), count, 2);
    } else {
      writeBigEndian(buffer.add(isArray ? 0xdd : 0xdf), count, 4);
    }
    if (isArray) {
      for (int i = 1; i <= count; i++) {
        write(call, buffer, table.get(i), depth + 1);
      }
    } else {
      for (int position = table.next(-1); position >= 0; position = table.next(position)) {
        write(call, buffer, table.keyAt(position), depth + 1);
        write(call, buffer, table.valueAt(position), depth + 1);
      }
    }
  }

  // ---------------------------------------------------------------- reading

  private static void unpackAll(Call call, LuaString text) {
    Reader reader = new Reader(call, text.bytes(), 0);
    reader.read(Integer.MAX_VALUE).forEach(call::push);
  }

  private static void unpackLimit(Call call) {
    LuaString text = call.string(1);
    int limit = (int) call.integer(2);
    int offset = (int) call.integer(3, 0);
    if (limit == 0 && offset == 0) {
      unpackAll(call, text);
    } else {
      unpackSome(call, text, limit, offset);
    }
  }

  /** Pushes the next offset (-1 at the end), followed by the values. */
  private static void unpackSome(Call call, LuaString text, int limit, int offset) {
    if (limit < 0 || offset < 0) {
      throw call.error(
          "Invalid request to unpack with offset of "
              + offset
              + " and limit of "
              + text.length()
              + ".");
    }
    if (offset > text.length()) {
      throw call.error(
          "Start offset " + offset + " greater than input length " + text.length() + ".");
    }
    Reader reader = new Reader(call, text.bytes(), offset);
    List<@Nullable Object> values = reader.read(limit);
    call.push(reader.position == text.length() ? -1 : reader.position);
    values.forEach(call::push);
  }

  /** Decodes consecutive values. */
  private static final class Reader {
    private final Call call;
    private final byte[] bytes;
    private int position;

    /** Explicit stack of open tables; deeply nested input would overflow the Java stack. */
    private final List<Level> open = new ArrayList<>();

    /** Type and length of the most recently opened table. */
    private boolean isMap;

    private long length;

    Reader(Call call, byte[] bytes, int from) {
      this.call = call;
      this.bytes = bytes;
      this.position = from;
    }

    List<@Nullable Object> read(int limit) {
      List<@Nullable Object> values = new ArrayList<>();
      while (position < bytes.length && values.size() < limit) {
        call.chargeBytes(16);
        values.add(value());
      }
      return values;
    }

    private void requireBytes(long count) {
      if (count > bytes.length - position) {
        throw call.error("Missing bytes in input.");
      }
    }

    /** Reads an unsigned big-endian integer of this many bytes. */
    private long readBigEndian(int count) {
      requireBytes(count);
      long number = 0;
      for (int i = 0; i < count; i++) {
        number = number << 8 | (bytes[position++] & 0xff);
      }
      return number;
    }

    /** Reads a value, including nested values. */
    private @Nullable Object value() {
      while (true) {
        Object completed = begin();
        if (completed instanceof LuaTable table && length > 0) {
          call.chargeBytes(LEVEL_BYTES);
          open.add(new Level(table, isMap, length));
          continue;
        }
        while (!open.isEmpty() && open.getLast().addAndCheckComplete(completed)) {
          completed = open.removeLast().table;
        }
        if (open.isEmpty()) {
          return completed;
        }
      }
    }

    /** Reads a scalar or a table header. */
    private @Nullable Object begin() {
      call.chargeSteps(1);
      int marker = (int) readBigEndian(1);
      if (marker < 0x80 || marker >= 0xe0) {
        return Values.box((byte) marker);
      }
      if (marker < 0xc0) {
        return switch (marker >> 4) {
          case 0x8 -> table(true, marker & 15);
          case 0x9 -> table(false, marker & 15);
          default -> string(marker & 31);
        };
      }
      return switch (marker) {
        case 0xc0 -> null;
        case 0xc2 -> false;
        case 0xc3 -> true;
        case 0xca ->
            Values.box(Nans.fromFloatBits((int) readBigEndian(4), call.host().featureLevel()));
        case 0xcb -> Values.box(Nans.fromBits(readBigEndian(8), call.host().featureLevel()));
        case 0xcc -> Values.box((double) readBigEndian(1));
        case 0xcd -> Values.box((double) readBigEndian(2));
        case 0xce -> Values.box((double) readBigEndian(4));
        case 0xcf, 0xd3 -> Values.box((double) readBigEndian(8));
        case 0xd0 -> Values.box((byte) readBigEndian(1));
        case 0xd1 -> Values.box((short) readBigEndian(2));
        case 0xd2 -> Values.box((int) readBigEndian(4));
        case 0xd9 -> string(readBigEndian(1));
        case 0xda -> string(readBigEndian(2));
        case 0xdb -> string(readBigEndian(4));
        case 0xdc -> table(false, readBigEndian(2));
        case 0xdd -> table(false, readBigEndian(4));
        case 0xde -> table(true, readBigEndian(2));
        case 0xdf -> table(true, readBigEndian(4));
        default -> throw call.error("Bad data format in input.");
      };
    }

    private LuaString string(long length) {
      requireBytes(length);
      call.chargeStepsForBytes(length);
      call.chargeBytes(LuaString.OVERHEAD_BYTES + length);
      int from = position;
      position += (int) length;
      return LuaString.of(Arrays.copyOfRange(bytes, from, position));
    }

    private LuaTable table(boolean map, long count) {
      isMap = map;
      length = count;
      return call.newTable(0, 0);
    }
  }

  /** A table whose contents are being read. */
  private static final class Level {
    final LuaTable table;
    private final boolean isMap;
    private final long length;
    private long count;
    private boolean hasKey;
    private @Nullable Object key;

    Level(LuaTable table, boolean isMap, long length) {
      this.table = table;
      this.isMap = isMap;
      this.length = length;
    }

    /** Adds a key or a value and returns whether the table is complete. */
    boolean addAndCheckComplete(@Nullable Object item) {
      if (isMap && !hasKey) {
        key = item;
        hasKey = true;
        return false;
      }
      count++;
      table.put(isMap ? key : Values.box((double) count), item);
      hasKey = false;
      return count == length;
    }
  }
}
