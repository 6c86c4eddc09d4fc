package io.flotilla.search.expression;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.time.temporal.TemporalAccessor;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;

/** The functions on Unix times in seconds. They use UTC and the formats of {@code strftime}. */
final class TimeFunctions {
  /** Within the years that {@code java.time} supports. */
  private static final double MAX_SECONDS = 1e15;

  private static final int BYTES_PER_FORMAT_CHARACTER = 128;

  private TimeFunctions() {}

  /** Applies a function to a time. The result is null for any other value. */
  static Datum apply(Datum seconds, Function<ZonedDateTime, Datum> function) {
    double number = seconds.number();
    return Math.abs(number) <= MAX_SECONDS
        ? function.apply(Instant.ofEpochSecond((long) number).atZone(ZoneOffset.UTC))
        : Datum.None.NULL;
  }

  /** {@code timefmt(seconds, [format])}. */
  static Datum format(Datum[] values, Budget budget) {
    DateTimeFormatter format = formatter(values.length > 1 ? values[1].text() : "%FT%TZ", budget);
    return apply(values[0], time -> Datum.of(format.format(time)));
  }

  /** {@code parsetime(text, format)}: null if the text does not have the format. */
  static Datum parse(Datum[] values, Budget budget) {
    try {
      TemporalAccessor parsed = formatter(values[1].text(), budget).parse(values[0].text());
      ZonedDateTime time = Instant.EPOCH.atZone(ZoneOffset.UTC);
      for (ChronoField field :
          List.of(
              ChronoField.YEAR,
              ChronoField.MONTH_OF_YEAR,
              ChronoField.DAY_OF_MONTH,
              ChronoField.SECOND_OF_DAY,
              ChronoField.INSTANT_SECONDS)) {
        time = parsed.isSupported(field) ? time.with(field, parsed.getLong(field)) : time;
      }
      return Datum.of((double) time.toEpochSecond());
    } catch (DateTimeException e) {
      return Datum.None.NULL;
    }
  }

  private static DateTimeFormatter formatter(String format, Budget budget) {
    budget.memory((long) format.length() * BYTES_PER_FORMAT_CHARACTER);
    DateTimeFormatterBuilder builder = new DateTimeFormatterBuilder();
    for (int at = 0; at < format.length(); at++) {
      if (format.charAt(at) == '%' && at + 1 < format.length()) {
        builder.appendPattern(pattern(format.charAt(++at)));
      } else {
        builder.appendLiteral(format.charAt(at));
      }
    }
    return builder.toFormatter(Locale.US);
  }

  private static String pattern(char conversion) {
    return switch (conversion) {
      case 'Y' -> "uuuu";
      case 'y' -> "uu";
      case 'm' -> "MM";
      case 'b', 'h' -> "MMM";
      case 'B' -> "MMMM";
      case 'd' -> "dd";
      case 'j' -> "DDD";
      case 'a' -> "EEE";
      case 'A' -> "EEEE";
      case 'H' -> "HH";
      case 'I' -> "hh";
      case 'p' -> "a";
      case 'M' -> "mm";
      case 'S' -> "ss";
      case 'F' -> "uuuu-MM-dd";
      case 'D' -> "MM/dd/uu";
      case 'T' -> "HH:mm:ss";
      case 'R' -> "HH:mm";
      case 'z' -> "xx";
      case 'Z' -> "'GMT'";
      case '%' -> "%";
      default -> throw SearchErrors.unsupported("time format %" + conversion);
    };
  }
}
