package io.flotilla.search.expression;

import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.Month;
import java.time.temporal.TemporalAdjusters;
import java.util.HashMap;
import java.util.Map;

/** Reads one time as {@code strptime} does in the C locale. Omitted parts are those of 1970. */
final class TimeParser {
  private final String text;
  private int at;

  /** The numbers that were read, by their conversions. */
  private final Map<Character, Long> parts = new HashMap<>();

  TimeParser(String text) {
    this.text = text;
  }

  /** Returns the Unix time, or throws {@link DateTimeException} if the text has another format. */
  long parse(String format) {
    read(format);
    skipSpaces();
    require(at == text.length());
    long hour = parts.containsKey('I') ? part('I', 0) % 12 + 12 * part('p', 0) : part('H', 0);
    long seconds = ((date().toEpochDay() * 24 + hour) * 60 + part('M', 0)) * 60 + part('S', 0);
    return part('s', seconds - part('z', 0));
  }

  private LocalDate date() {
    long year = part('Y', 1970);
    if (parts.containsKey('y') || parts.containsKey('C')) {
      year = 100 * part('C', part('y', 0) < 69 ? 20 : 19) + part('y', 0);
    }
    LocalDate january = LocalDate.of((int) year, 1, 1);
    if (!parts.containsKey('d') && (parts.containsKey('U') || parts.containsKey('W'))) {
      DayOfWeek first = parts.containsKey('U') ? DayOfWeek.SUNDAY : DayOfWeek.MONDAY;
      return january
          .with(TemporalAdjusters.firstInMonth(first))
          .plusWeeks(part('U', part('W', 0)) - 1)
          .plusDays(Math.floorMod(part('w', first.getValue()) - first.getValue(), 7));
    }
    return january.plusMonths(part('m', 1) - 1).plusDays(part('d', part('j', 1)) - 1);
  }

  private long part(char conversion, long otherwise) {
    return parts.getOrDefault(conversion, otherwise);
  }

  private void read(String format) {
    TimeFunctions.scan(
        format,
        literal -> {
          if (literal <= ' ') {
            skipSpaces();
          } else {
            require(accept(Character.toString(literal)));
          }
        },
        (conversion, flag) -> convert(conversion));
  }

  private void convert(char conversion) {
    switch (conversion) {
      case 'Y', 'G' -> number(conversion, 4, 0, 9999);
      case 'y', 'C', 'g' -> number(conversion, 2, 0, 99);
      case 'm' -> number('m', 2, 1, 12);
      case 'd', 'e' -> number('d', 2, 1, 31);
      case 'j' -> number('j', 3, 1, 366);
      case 'H', 'k' -> number('H', 2, 0, 23);
      case 'I', 'l' -> number('I', 2, 1, 12);
      case 'M' -> number('M', 2, 0, 59);
      case 'S' -> number('S', 2, 0, 61);
      case 'U', 'W', 'V' -> number(conversion, 2, 0, 53);
      case 'u', 'w' -> number('w', 1, 0, 7);
      case 's' -> number('s', 15, 0, Long.MAX_VALUE);
      case 'b', 'B', 'h' -> parts.put('m', name(Month.values()));
      case 'a', 'A' -> parts.put('w', name(DayOfWeek.values()));
      case 'p', 'P' -> parts.put('p', either("AM", "PM") ? 0L : 1L);
      case 'z' -> parts.put('z', accept("Z") ? 0 : offsetSeconds());
      case 'Z' -> either("GMT", "UTC");
      default -> throw TimeFunctions.unsupported(conversion);
    }
  }

  private long offsetSeconds() {
    int sign = either("+", "-") ? 1 : -1;
    long minutes = 60L * digits(2);
    if (accept(":") || isAtDigit()) {
      minutes += digits(2);
    }
    return sign * 60L * minutes;
  }

  private void number(char conversion, int maxDigits, long min, long max) {
    skipSpaces();
    long value = digits(maxDigits);
    require(value >= min && value <= max);
    parts.put(conversion, value);
  }

  private long digits(int max) {
    int start = at;
    while (at < start + max && isAtDigit()) {
      at++;
    }
    require(at > start);
    return Long.parseLong(text, start, at, 10);
  }

  private boolean isAtDigit() {
    return at < text.length() && text.charAt(at) >= '0' && text.charAt(at) <= '9';
  }

  /** Reads a name or its first three letters, and returns its position from 1. */
  private long name(Enum<?>[] names) {
    for (int i = 0; i < names.length; i++) {
      if (accept(names[i].name()) || accept(names[i].name().substring(0, 3))) {
        return i + 1L;
      }
    }
    throw mismatch();
  }

  /** Reads one of two tokens, and returns whether it is the first. */
  private boolean either(String first, String second) {
    boolean isFirst = accept(first);
    require(isFirst || accept(second));
    return isFirst;
  }

  private boolean accept(String token) {
    boolean follows = text.regionMatches(true, at, token, 0, token.length());
    at += follows ? token.length() : 0;
    return follows;
  }

  private void skipSpaces() {
    while (at < text.length() && text.charAt(at) <= ' ') {
      at++;
    }
  }

  private static void require(boolean matches) {
    if (!matches) {
      throw mismatch();
    }
  }

  private static DateTimeException mismatch() {
    return new DateTimeException("the text does not have the format");
  }
}
