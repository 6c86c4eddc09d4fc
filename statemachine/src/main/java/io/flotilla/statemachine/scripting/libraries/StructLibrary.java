package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Nans;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The {@code struct} library: packs values like the fields of a C struct, using a format such as
 * {@code ">I2c0"}. Sizes and byte order are those of x86-64 on every platform.
 */
public final class StructLibrary {
  private static final int MAX_INTEGER_SIZE = 32;
  private static final int MAX_ALIGNMENT = 8;

  private StructLibrary() {}

  /** Creates the library. */
  static Library library() {
    return Library.named("struct")
        .function("pack", StructLibrary::pack)
        .function("unpack", StructLibrary::unpack)
        .function("size", StructLibrary::size);
  }

  /** Iterates over the options of a format string. */
  private static final class Format {
    private final Call call;
    private final byte[] options;
    private int position;
    private boolean bigEndian;
    private int alignment = 1;

    /** The current option, followed by its size in bytes (0 if not yet known). */
    private char option;

    private int size;

    Format(Call call) {
      this.call = call;
      this.options = call.string(1).bytes();
    }

    /** Advances to the next option; returns false at the end. */
    boolean next() {
      if (position >= options.length || options[position] == 0) {
        return false;
      }
      call.chargeSteps(1);
      option = (char) (options[position++] & 0xff);
      size =
          switch (option) {
            case 'b', 'B', 'x' -> 1;
            case 'h', 'H' -> 2;
            case 'f' -> 4;
            case 'l', 'L', 'T', 'd' -> 8;
            case 'c' -> number(1);
            case 'i', 'I' -> integerSize();
            default -> 0;
          };
      return true;
    }

    private int integerSize() {
      int requested = number(4);
      if (requested > MAX_INTEGER_SIZE) {
        throw call.error(
            "integral size " + requested + " is larger than limit of " + MAX_INTEGER_SIZE);
      }
      return requested;
    }

    private int number(int defaultValue) {
      if (!isDigit()) {
        return defaultValue;
      }
      int start = position;
      long number = 0;
      while (isDigit() && number <= Integer.MAX_VALUE) {
        number = number * 10 + options[position++] - '0';
      }
      call.budget().chargeScan(position - start);
      if (number > Integer.MAX_VALUE) {
        throw call.error("integral size overflow");
      }
      return (int) number;
    }

    private boolean isDigit() {
      return position < options.length && options[position] >= '0' && options[position] <= '9';
    }

    /** The padding needed to align the current field at this offset. */
    int padding(long offset) {
      if (size == 0 || option == 'c') {
        return 0;
      }
      int aligned = Math.min(size, alignment);
      return (aligned - ((int) offset & (aligned - 1))) & (aligned - 1);
    }

    /** Applies an option that sets the byte order or alignment of the following fields. */
    void control() {
      switch (option) {
        case ' ' -> {}
        case '>' -> bigEndian = true;
        case '<' -> bigEndian = false;
        case '!' -> {
          int requested = number(MAX_ALIGNMENT);
          if (requested <= 0 || (requested & (requested - 1)) != 0) {
            throw call.error("alignment " + requested + " is not a power of 2");
          }
          alignment = requested;
        }
        default -> throw call.badArgument(1, "invalid format option '" + option + "'");
      }
    }
  }

  // ---------------------------------------------------------------- writing

  private static void pack(Call call) {
    Format format = new Format(call);
    LuaBuffer buffer = call.newBuffer(64);
    int argument = 2;
    while (format.next()) {
      for (int i = format.padding(buffer.length()); i > 0; i--) {
        buffer.add(0);
      }
      switch (format.option) {
        case 'b', 'B', 'h', 'H', 'i', 'I', 'l', 'L', 'T' ->
            write(buffer, bits(number(call, argument++)), format.size, format.bigEndian);
        case 'f' -> {
          double number = number(call, argument++);
          int bits = Float.floatToIntBits((float) number) | nanSign(call, number) << 31;
          write(buffer, bits, 4, format.bigEndian);
        }
        case 'd' -> {
          double number = number(call, argument++);
          long bits = Double.doubleToLongBits(number) | (long) nanSign(call, number) << 63;
          write(buffer, bits, 8, format.bigEndian);
        }
        case 'x' -> buffer.add(0);
        case 'c', 's' -> {
          LuaString string = call.string(argument++);
          int size = format.size == 0 ? string.length() : format.size;
          if (size > string.length()) {
            throw call.badArgument(argument, "string too short");
          }
          buffer.add(string.bytes(), 0, size);
          if (format.option == 's') {
            buffer.add(0);
          }
        }
        default -> format.control();
      }
    }
    call.push(buffer);
  }

  private static int nanSign(Call call, double number) {
    return Nans.isNegative(number) && call.host().featureLevel() >= FeatureLevel.SIGNED_NANS
        ? 1
        : 0;
  }

  private static double number(Call call, int argument) {
    if (argument > call.count()) {
      throw call.badArgument(argument, "number expected, got nil");
    }
    return call.number(argument);
  }

  /** Truncates a number to 64 bits; values from 2^63 up are treated as unsigned. */
  private static long bits(double number) {
    return number >= 0x1p63
        ? Values.toLong(number - 0x1p63) ^ Long.MIN_VALUE
        : Values.toLong(number);
  }

  private static void write(LuaBuffer buffer, long bits, int size, boolean bigEndian) {
    for (int i = 0; i < size; i++) {
      int offset = bigEndian ? size - 1 - i : i;
      buffer.add(offset < Long.BYTES ? (int) (bits >>> (8 * offset)) : 0);
    }
  }

  // ---------------------------------------------------------------- reading

  private static void unpack(Call call) {
    Format format = new Format(call);
    byte[] data = call.string(2).bytes();
    long from = call.integer(3, 1);
    if (from == 0) {
      throw call.badArgument(3, "offset must be 1 or greater");
    }
    long position = from < 0 ? Long.MAX_VALUE / 2 : from - 1;
    List<@Nullable Object> fields = new ArrayList<>();
    while (format.next()) {
      position += format.padding(position);
      long size = format.size;
      requireBytes(call, data, position, size);
      int offset = (int) position;
      switch (format.option) {
        case 'b', 'h', 'i', 'l' -> fields.add(Values.box(signed(data, offset, format)));
        case 'B', 'H', 'I', 'L', 'T' -> fields.add(Values.box(unsigned(data, offset, format)));
        case 'x' -> {}
        case 'f' ->
            fields.add(
                Values.box(
                    Nans.fromFloatBits(
                        (int) read(data, offset, format), call.host().featureLevel())));
        case 'd' ->
            fields.add(
                Values.box(Nans.fromBits(read(data, offset, format), call.host().featureLevel())));
        case 'c' -> {
          if (size == 0) {
            Double previousSize = fields.isEmpty() ? null : Values.toNumber(fields.getLast());
            if (previousSize == null) {
              throw call.error("format 'c0' needs a previous size");
            }
            fields.removeLast();
            size = previousSize < 0 ? Long.MAX_VALUE : Values.toLong(previousSize);
            requireBytes(call, data, position, size);
          }
          fields.add(string(call, data, offset, (int) size));
        }
        case 's' -> {
          int end = offset;
          while (end < data.length && data[end] != 0) {
            end++;
          }
          call.chargeStepsForBytes(4L * (end - offset));
          if (end == data.length) {
            throw call.error("unfinished string in data");
          }
          fields.add(string(call, data, offset, end - offset));
          size = end - offset + 1L;
        }
        default -> format.control();
      }
      call.chargeBytes(16);
      position += size;
    }
    fields.forEach(call::push);
    call.push((double) (position + 1));
  }

  private static void requireBytes(Call call, byte[] data, long position, long size) {
    if (size > data.length || position > data.length - size) {
      throw call.badArgument(2, "data string too short");
    }
  }

  private static LuaString string(Call call, byte[] data, int from, int length) {
    call.chargeStepsForBytes(length);
    call.chargeBytes(LuaString.OVERHEAD_BYTES + length);
    return LuaString.of(Arrays.copyOfRange(data, from, from + length));
  }

  private static long read(byte[] data, int from, Format format) {
    long bits = 0;
    for (int i = 0; i < format.size; i++) {
      int offset = format.bigEndian ? i : format.size - 1 - i;
      bits = bits << 8 | (data[from + offset] & 0xff);
    }
    return bits;
  }

  private static double signed(byte[] data, int from, Format format) {
    int unused = Math.max(0, Long.SIZE - 8 * format.size);
    return format.size == 0 ? 0 : (double) (read(data, from, format) << unused >> unused);
  }

  private static double unsigned(byte[] data, int from, Format format) {
    long bits = read(data, from, format);
    return bits >= 0 ? (double) bits : ((bits >>> 1) | (bits & 1)) * 2.0; // avoids double rounding
  }

  // ---------------------------------------------------------------- size

  private static void size(Call call) {
    Format format = new Format(call);
    long size = 0;
    while (format.next()) {
      size += format.padding(size);
      if (format.option == 's') {
        throw call.badArgument(1, "option 's' has no fixed size");
      }
      if (format.option == 'c' && format.size == 0) {
        throw call.badArgument(1, "option 'c0' has no fixed size");
      }
      if (!Character.isLetterOrDigit(format.option)) {
        format.control();
      }
      size += format.size;
    }
    call.push((double) size);
  }
}
