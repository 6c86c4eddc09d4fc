package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import java.util.Locale;

/** Implements {@code string.format}, matching C's {@code printf} digit for digit. */
final class StringFormat {
  /** Base cost of a floating-point conversion; precision and exponent add to it. */
  private static final int STEPS_PER_FLOAT = 10;

  /**
   * A string at least this long is appended unchanged unless a precision is given. Source: observed
   * on Redis.
   */
  private static final int LONG_STRING = 100;

  private final Call call;
  private final LuaString format;
  private final LuaBuffer result;
  private int position;
  private int argument = 1;

  /** The current conversion specification: flags, width and precision. */
  private String flags = "";

  private int width;
  private int precision;

  private StringFormat(Call call) {
    this.call = call;
    format = call.string(1);
    result = call.newBuffer(format.length() + 16L);
  }

  static void format(Call call) {
    StringFormat format = new StringFormat(call);
    format.run();
    call.push(format.result);
  }

  private int peek() {
    return position < format.length() ? format.byteAt(position) : 0;
  }

  private void run() {
    call.chargeSteps(format.length() / 8);
    while (position < format.length()) {
      int c = format.byteAt(position++);
      if (c != '%') {
        result.add(c);
      } else if (peek() == '%') {
        result.add('%');
        position++;
      } else {
        argument++;
        if (argument > call.count()) {
          throw call.badArgument(argument, "no value");
        }
        specification();
        conversion();
      }
    }
  }

  private void specification() {
    int start = position;
    while (peek() != 0 && "-+ #0".indexOf(peek()) >= 0) {
      position++;
    }
    if (position - start > 5) {
      throw call.error("invalid format (repeated flags)");
    }
    flags = Ascii.text(Arrays.copyOfRange(format.bytes(), start, position));
    width = Math.max(0, digits());
    precision = -1;
    if (peek() == '.') {
      position++;
      precision = Math.max(0, digits());
    }
    if (isDigit(peek())) {
      throw call.error("invalid format (width or precision too long)");
    }
  }

  private int digits() {
    int value = -1;
    for (int i = 0; i < 2 && isDigit(peek()); i++) {
      value = Math.max(0, value) * 10 + format.byteAt(position++) - '0';
    }
    return value;
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }

  private boolean has(char flag) {
    return flags.indexOf(flag) >= 0;
  }

  private void conversion() {
    int letter = peek();
    position++;
    switch (letter) {
      case 'c' -> {
        double code = call.number(argument);
        character(Math.abs(code) < 0x1p31 ? (byte) (int) code : 0);
      }
      case 'd', 'i' -> {
        long value = call.integer(argument);
        String digits = value < 0 ? Long.toString(value).substring(1) : Long.toString(value);
        appendInteger(sign(value < 0), digits);
      }
      case 'u' -> appendInteger("", Long.toUnsignedString(unsigned()));
      case 'o' -> {
        String digits = Long.toOctalString(unsigned());
        appendInteger("", has('#') && !digits.startsWith("0") ? "0" + digits : digits);
      }
      case 'x', 'X' -> {
        long value = unsigned();
        String digits = Long.toHexString(value);
        String prefix = has('#') && value != 0 ? "0x" : "";
        boolean upper = letter == 'X';
        appendInteger(
            upper ? prefix.toUpperCase(Locale.ROOT) : prefix,
            upper ? digits.toUpperCase(Locale.ROOT) : digits);
      }
      case 'e', 'E', 'f', 'g', 'G' -> appendFloat(letter);
      case 'q' -> quoted();
      case 's' -> string();
      default ->
          throw call.error(
              "invalid option '%" + (letter == 0 ? "" : (char) letter) + "' to 'format'");
    }
  }

  /** Converts the argument to an unsigned 64-bit integer as the CPU does. */
  private long unsigned() {
    double value = call.number(argument);
    return value >= 0x1p63 ? Values.toLong(value - 0x1p63) ^ Long.MIN_VALUE : Values.toLong(value);
  }

  /** A zero byte terminates the C string, so it and any right padding are omitted. */
  private void character(byte code) {
    if (code != 0) {
      pad("", new byte[] {code}, false);
    } else if (!has('-')) {
      fill(' ', width - 1);
    }
  }

  private String sign(boolean negative) {
    return negative ? "-" : has('+') ? "+" : has(' ') ? " " : "";
  }

  private void appendInteger(String prefix, String digits) {
    String padded = precision == 0 && digits.equals("0") ? "" : digits;
    if (padded.length() < precision) {
      padded = "0".repeat(precision - padded.length()) + padded;
    }
    pad(prefix, Ascii.bytes(padded), has('0') && precision < 0);
  }

  private void appendFloat(int letter) {
    double value = call.number(argument);
    int digits = precision < 0 ? 6 : precision;
    call.chargeSteps(STEPS_PER_FLOAT + digits / 2 + Math.abs(Math.getExponent(value)) / 10);
    String text =
        switch (letter | 0x20) {
          case 'e' -> CNumberFormat.exponential(value, digits);
          case 'f' -> CNumberFormat.fixed(value, digits);
          default -> CNumberFormat.general(value, digits, has('#'));
        };
    boolean negative = text.startsWith("-");
    String magnitude = negative ? text.substring(1) : text;
    boolean finite = !Double.isNaN(value) && !Double.isInfinite(value);
    if (finite && has('#') && magnitude.indexOf('.') < 0) {
      int exponent = magnitude.indexOf('e') < 0 ? magnitude.length() : magnitude.indexOf('e');
      magnitude = magnitude.substring(0, exponent) + "." + magnitude.substring(exponent);
    }
    if (letter <= 'Z') {
      magnitude = magnitude.toUpperCase(Locale.ROOT);
    }
    pad(sign(negative), Ascii.bytes(magnitude), has('0') && finite);
  }

  private void string() {
    LuaString text = call.string(argument);
    if (precision < 0 && text.length() >= LONG_STRING) {
      result.add(text);
      return;
    }
    int length = 0;
    int maxLength = precision < 0 ? text.length() : Math.min(precision, text.length());
    while (length < maxLength && text.byteAt(length) != 0) {
      length++;
    }
    pad("", Arrays.copyOf(text.bytes(), length), false);
  }

  private void pad(String prefix, byte[] body, boolean zeros) {
    int missing = width - prefix.length() - body.length;
    boolean left = has('-');
    if (!left && !zeros) {
      fill(' ', missing);
    }
    result.add(prefix);
    if (!left && zeros) {
      fill('0', missing);
    }
    result.add(body, 0, body.length);
    if (left) {
      fill(' ', missing);
    }
  }

  private void fill(int c, int count) {
    for (int i = 0; i < count; i++) {
      result.add(c);
    }
  }

  /** Appends the string quoted so that Lua can read it back. */
  private void quoted() {
    LuaString text = call.string(argument);
    call.chargeSteps(text.length() / 8);
    result.add('"');
    for (int i = 0; i < text.length(); i++) {
      int c = text.byteAt(i);
      switch (c) {
        case '"', '\\', '\n' -> result.add('\\').add(c);
        case '\r' -> result.add("\\r");
        case 0 -> result.add("\\000");
        default -> result.add(c);
      }
    }
    result.add('"');
  }
}
