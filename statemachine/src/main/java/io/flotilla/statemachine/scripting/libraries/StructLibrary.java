package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.Text;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * {@code struct}: values as the fields of a C structure, by a format such as {@code ">I2c0"}. Sizes
 * and order are those of a 64-bit Intel processor, wherever it runs.
 */
public final class StructLibrary {
  private static final int LARGEST_INTEGER = 32;
  private static final int LARGEST_ALIGNMENT = 8;

  private StructLibrary() {}

  /** The library. */
  static Library library() {
    return Library.named("struct")
        .function("pack", StructLibrary::pack)
        .function("unpack", StructLibrary::unpack)
        .function("size", StructLibrary::size);
  }

  /** Goes through a format, letter by letter. */
  private static final class Format {
    private final Call call;
    private final byte[] letters;
    private int at;
    private boolean bigFirst;
    private int alignment = 1;

    /** The letter at hand, and how many bytes it stands for; 0 where that is not known yet. */
    private char letter;

    private int size;

    Format(Call call) {
      this.call = call;
      this.letters = call.string(1).bytes();
    }

    /** Goes to the next letter; false at the end. */
    boolean next() {
      if (at >= letters.length || letters[at] == 0) {
        return false;
      }
      call.steps(1);
      letter = (char) (letters[at++] & 0xff);
      size =
          switch (letter) {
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
      int wanted = number(4);
      if (wanted > LARGEST_INTEGER) {
        throw call.error("integral size " + wanted + " is larger than limit of " + LARGEST_INTEGER);
      }
      return wanted;
    }

    private int number(int otherwise) {
      if (!isDigit()) {
        return otherwise;
      }
      int start = at;
      long number = 0;
      while (isDigit() && number <= Integer.MAX_VALUE) {
        number = number * 10 + letters[at++] - '0';
      }
      call.budget().scanOverhead(at - start);
      if (number > Integer.MAX_VALUE) {
        throw call.error("integral size overflow");
      }
      return (int) number;
    }

    private boolean isDigit() {
      return at < letters.length && letters[at] >= '0' && letters[at] <= '9';
    }

    /** How many bytes lie between this place and the field. */
    int padding(long place) {
      if (size == 0 || letter == 'c') {
        return 0;
      }
      int aligned = Math.min(size, alignment);
      return (aligned - ((int) place & (aligned - 1))) & (aligned - 1);
    }

    /** A letter that is no field, but says how those behind it lie. */
    void control() {
      switch (letter) {
        case ' ' -> {}
        case '>' -> bigFirst = true;
        case '<' -> bigFirst = false;
        case '!' -> {
          int wanted = number(LARGEST_ALIGNMENT);
          if (wanted <= 0 || (wanted & (wanted - 1)) != 0) {
            throw call.error("alignment " + wanted + " is not a power of 2");
          }
          alignment = wanted;
        }
        default -> throw call.badArgument(1, "invalid format option '" + letter + "'");
      }
    }
  }

  // ---------------------------------------------------------------- writing

  private static void pack(Call call) {
    Format format = new Format(call);
    Text text = call.text(64);
    int argument = 2;
    while (format.next()) {
      for (int i = format.padding(text.length()); i > 0; i--) {
        text.add(0);
      }
      switch (format.letter) {
        case 'b', 'B', 'h', 'H', 'i', 'I', 'l', 'L', 'T' ->
            write(text, bits(number(call, argument++)), format.size, format.bigFirst);
        case 'f' -> {
          int bits = Float.floatToIntBits((float) number(call, argument++));
          write(text, bits, 4, format.bigFirst);
        }
        case 'd' -> {
          long bits = Double.doubleToLongBits(number(call, argument++));
          write(text, bits, 8, format.bigFirst);
        }
        case 'x' -> text.add(0);
        case 'c', 's' -> {
          LuaString string = call.string(argument++);
          int size = format.size == 0 ? string.length() : format.size;
          if (size > string.length()) {
            throw call.badArgument(argument, "string too short");
          }
          text.add(string.bytes(), 0, size);
          if (format.letter == 's') {
            text.add(0);
          }
        }
        default -> format.control();
      }
    }
    call.give(text);
  }

  private static double number(Call call, int argument) {
    if (argument > call.count()) {
      throw call.badArgument(argument, "number expected, got nil");
    }
    return call.number(argument);
  }

  /** A number cut to 64 bits; from 2^63 on without a sign. */
  private static long bits(double number) {
    return number >= 0x1p63
        ? Values.toLong(number - 0x1p63) ^ Long.MIN_VALUE
        : Values.toLong(number);
  }

  private static void write(Text text, long bits, int size, boolean bigFirst) {
    for (int i = 0; i < size; i++) {
      int place = bigFirst ? size - 1 - i : i;
      text.add(place < Long.BYTES ? (int) (bits >>> (8 * place)) : 0);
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
    long at = from < 0 ? Long.MAX_VALUE / 2 : from - 1;
    List<@Nullable Object> fields = new ArrayList<>();
    while (format.next()) {
      at += format.padding(at);
      long size = format.size;
      need(call, data, at, size);
      int place = (int) at;
      switch (format.letter) {
        case 'b', 'h', 'i', 'l' -> fields.add(Values.box(signed(data, place, format)));
        case 'B', 'H', 'I', 'L', 'T' -> fields.add(Values.box(unsigned(data, place, format)));
        case 'x' -> {}
        case 'f' -> fields.add(Values.box(Float.intBitsToFloat((int) read(data, place, format))));
        case 'd' -> fields.add(Values.box(Double.longBitsToDouble(read(data, place, format))));
        case 'c' -> {
          if (size == 0) {
            Double told = fields.isEmpty() ? null : Values.toNumber(fields.getLast());
            if (told == null) {
              throw call.error("format 'c0' needs a previous size");
            }
            fields.removeLast();
            size = told < 0 ? Long.MAX_VALUE : Values.toLong(told);
            need(call, data, at, size);
          }
          fields.add(string(call, data, place, (int) size));
        }
        case 's' -> {
          int end = place;
          while (end < data.length && data[end] != 0) {
            end++;
          }
          call.stepsForBytes(4L * (end - place));
          if (end == data.length) {
            throw call.error("unfinished string in data");
          }
          fields.add(string(call, data, place, end - place));
          size = end - place + 1L;
        }
        default -> format.control();
      }
      call.bytes(16);
      at += size;
    }
    fields.forEach(call::give);
    call.give((double) (at + 1));
  }

  private static void need(Call call, byte[] data, long at, long size) {
    if (size > data.length || at > data.length - size) {
      throw call.badArgument(2, "data string too short");
    }
  }

  private static LuaString string(Call call, byte[] data, int from, int length) {
    call.stepsForBytes(length);
    call.bytes(LuaString.OVERHEAD_BYTES + length);
    return LuaString.of(Arrays.copyOfRange(data, from, from + length));
  }

  private static long read(byte[] data, int from, Format format) {
    long bits = 0;
    for (int i = 0; i < format.size; i++) {
      int place = format.bigFirst ? i : format.size - 1 - i;
      bits = bits << 8 | (data[from + place] & 0xff);
    }
    return bits;
  }

  private static double signed(byte[] data, int from, Format format) {
    int unused = Math.max(0, Long.SIZE - 8 * format.size);
    return format.size == 0 ? 0 : (double) (read(data, from, format) << unused >> unused);
  }

  private static double unsigned(byte[] data, int from, Format format) {
    long bits = read(data, from, format);
    return bits >= 0
        ? (double) bits
        : ((bits >>> 1) | (bits & 1)) * 2.0; // rounds as one step would
  }

  // ---------------------------------------------------------------- measuring

  private static void size(Call call) {
    Format format = new Format(call);
    long size = 0;
    while (format.next()) {
      size += format.padding(size);
      if (format.letter == 's') {
        throw call.badArgument(1, "option 's' has no fixed size");
      }
      if (format.letter == 'c' && format.size == 0) {
        throw call.badArgument(1, "option 'c0' has no fixed size");
      }
      if (!Character.isLetterOrDigit(format.letter)) {
        format.control();
      }
      size += format.size;
    }
    call.give((double) size);
  }
}
