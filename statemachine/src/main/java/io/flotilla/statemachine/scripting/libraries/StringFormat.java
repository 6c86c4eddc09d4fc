package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Text;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.NumberText;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import java.util.Locale;

/** {@code string.format}: what C's {@code printf} makes of it, to the digit. */
final class StringFormat {
  /** What a float costs, before its digits and its exponent add to it. */
  private static final int STEPS_A_FLOAT = 10;

  /**
   * A string at least as long is added as it is, if no precision cuts it. Source: seen on Redis.
   */
  private static final int LONG_STRING = 100;

  private final Call call;
  private final LuaString format;
  private final Text result;
  private int at;
  private int argument = 1;

  /** The part behind a percent sign. */
  private String flags = "";

  private int width;
  private int precision;

  private StringFormat(Call call) {
    this.call = call;
    format = call.string(1);
    result = call.text(format.length() + 16L);
  }

  static void format(Call call) {
    StringFormat format = new StringFormat(call);
    format.run();
    call.give(format.result);
  }

  private int peek() {
    return at < format.length() ? format.at(at) : 0;
  }

  private void run() {
    call.steps(format.length() / 8);
    while (at < format.length()) {
      int c = format.at(at++);
      if (c != '%') {
        result.add(c);
      } else if (peek() == '%') {
        result.add('%');
        at++;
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
    int start = at;
    while (peek() != 0 && "-+ #0".indexOf(peek()) >= 0) {
      at++;
    }
    if (at - start > 5) {
      throw call.error("invalid format (repeated flags)");
    }
    flags = Ascii.text(Arrays.copyOfRange(format.bytes(), start, at));
    width = Math.max(0, digits());
    precision = -1;
    if (peek() == '.') {
      at++;
      precision = Math.max(0, digits());
    }
    if (isDigit(peek())) {
      throw call.error("invalid format (width or precision too long)");
    }
  }

  private int digits() {
    int value = -1;
    for (int i = 0; i < 2 && isDigit(peek()); i++) {
      value = Math.max(0, value) * 10 + format.at(at++) - '0';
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
    at++;
    switch (letter) {
      case 'c' -> {
        double code = call.number(argument);
        character(Math.abs(code) < 0x1p31 ? (byte) (int) code : 0);
      }
      case 'd', 'i' -> {
        long value = call.integer(argument);
        String digits = value < 0 ? Long.toString(value).substring(1) : Long.toString(value);
        whole(sign(value < 0), digits);
      }
      case 'u' -> whole("", Long.toUnsignedString(unsigned()));
      case 'o' -> {
        String digits = Long.toOctalString(unsigned());
        whole("", has('#') && !digits.startsWith("0") ? "0" + digits : digits);
      }
      case 'x', 'X' -> {
        long value = unsigned();
        String digits = Long.toHexString(value);
        String prefix = has('#') && value != 0 ? "0x" : "";
        boolean upper = letter == 'X';
        whole(
            upper ? prefix.toUpperCase(Locale.ROOT) : prefix,
            upper ? digits.toUpperCase(Locale.ROOT) : digits);
      }
      case 'e', 'E', 'f', 'g', 'G' -> real(letter);
      case 'q' -> quoted();
      case 's' -> string();
      default ->
          throw call.error(
              "invalid option '%" + (letter == 0 ? "" : (char) letter) + "' to 'format'");
    }
  }

  /** A number cut to 64 bits without a sign, as a processor does it. */
  private long unsigned() {
    double value = call.number(argument);
    return value >= 0x1p63 ? Values.toLong(value - 0x1p63) ^ Long.MIN_VALUE : Values.toLong(value);
  }

  /** C ends the text at a zero byte, so that one is not shown, nor what pads it on the right. */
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

  private void whole(String prefix, String digits) {
    String shown = precision == 0 && digits.equals("0") ? "" : digits;
    if (shown.length() < precision) {
      shown = "0".repeat(precision - shown.length()) + shown;
    }
    pad(prefix, Ascii.bytes(shown), has('0') && precision < 0);
  }

  private void real(int letter) {
    double value = call.number(argument);
    int digits = precision < 0 ? 6 : precision;
    call.steps(STEPS_A_FLOAT + digits / 2 + Math.abs(Math.getExponent(value)) / 10);
    String text =
        switch (letter | 0x20) {
          case 'e' -> NumberText.exponential(value, digits);
          case 'f' -> NumberText.fixed(value, digits);
          default -> NumberText.general(value, digits, has('#'));
        };
    boolean negative = text.startsWith("-");
    String size = negative ? text.substring(1) : text;
    boolean finite = !Double.isNaN(value) && !Double.isInfinite(value);
    if (finite && has('#') && size.indexOf('.') < 0) {
      int exponent = size.indexOf('e') < 0 ? size.length() : size.indexOf('e');
      size = size.substring(0, exponent) + "." + size.substring(exponent);
    }
    if (letter <= 'Z') {
      size = size.toUpperCase(Locale.ROOT);
    }
    pad(sign(negative), Ascii.bytes(size), has('0') && finite);
  }

  private void string() {
    LuaString text = call.string(argument);
    if (precision < 0 && text.length() >= LONG_STRING) {
      result.add(text);
      return;
    }
    int length = 0;
    int most = precision < 0 ? text.length() : Math.min(precision, text.length());
    while (length < most && text.at(length) != 0) {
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

  /** A string that Lua reads back. */
  private void quoted() {
    LuaString text = call.string(argument);
    call.steps(text.length() / 8);
    result.add('"');
    for (int i = 0; i < text.length(); i++) {
      int c = text.at(i);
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
