package io.flotilla.statemachine.settings;

import java.util.List;
import java.util.Locale;

/** The values that a CONFIG parameter accepts. */
public interface ValueSyntax {
  ValueSyntax YES_NO =
      value ->
          switch (value.toLowerCase(Locale.ROOT)) {
            case "yes" -> "yes";
            case "no" -> "no";
            default -> throw new BadValue("argument must be 'yes' or 'no'");
          };

  /** Returns the value's normalized form, such as 1024 for 1kb. */
  String normalize(String value) throws BadValue;

  /** A rejected value. The message is Redis's error text. */
  final class BadValue extends Exception {
    private static final long serialVersionUID = 1L;

    public BadValue(String message) {
      super(message, null, false, false);
    }
  }

  static ValueSyntax integer(long min, long max) {
    return value -> {
      long number;
      try {
        number = Long.parseLong(value);
      } catch (NumberFormatException e) {
        throw new BadValue("argument couldn't be parsed into an integer");
      }
      return inBounds(number, min, max);
    };
  }

  static ValueSyntax memory(long min) {
    return value -> inBounds(bytes(value, "argument must be a memory value"), min, Long.MAX_VALUE);
  }

  static ValueSyntax choice(String... tokens) {
    return value -> {
      String token = value.toLowerCase(Locale.ROOT);
      if (!List.of(tokens).contains(token)) {
        throw new BadValue(
            "argument(s) must be one of the following: " + String.join(", ", tokens));
      }
      return token;
    };
  }

  /** Parses Redis's memory notation: 1k is 1000 and 1kb is 1024. */
  static long bytes(String value, String errorMessage) throws BadValue {
    int digits = 0;
    while (digits < value.length() && Character.isDigit(value.charAt(digits))) {
      digits++;
    }
    if (digits == 0 || digits > 18) {
      throw new BadValue(errorMessage);
    }
    long unit =
        switch (value.substring(digits).toLowerCase(Locale.ROOT)) {
          case "", "b" -> 1;
          case "k" -> 1000;
          case "kb" -> 1L << 10;
          case "m" -> 1000_000;
          case "mb" -> 1L << 20;
          case "g" -> 1000_000_000;
          case "gb" -> 1L << 30;
          default -> throw new BadValue(errorMessage);
        };
    long number = Long.parseLong(value.substring(0, digits));
    if (number > Long.MAX_VALUE / unit) {
      throw new BadValue(errorMessage);
    }
    return number * unit;
  }

  private static String inBounds(long number, long min, long max) throws BadValue {
    if (number < min || number > max) {
      throw new BadValue("argument must be between " + min + " and " + max + " inclusive");
    }
    return Long.toString(number);
  }
}
