package io.flotilla.search.expression;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.statemachine.command.CommandException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.TextStyle;
import java.time.temporal.IsoFields;
import java.util.Locale;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntConsumer;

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
    String format = values.length > 1 ? values[1].text() : "%FT%TZ";
    budget.memory((long) format.length() * BYTES_PER_FORMAT_CHARACTER);
    return apply(
        values[0],
        time -> {
          StringBuilder text = new StringBuilder();
          scan(
              format,
              text::appendCodePoint,
              (conversion, flag) -> text.append(convert(time, conversion, flag)));
          return Datum.of(text.toString());
        });
  }

  /** {@code parsetime(text, format)}: null if the text does not have the format. */
  static Datum parse(Datum[] values, Budget budget) {
    budget.memory((long) values[1].text().length() * BYTES_PER_FORMAT_CHARACTER);
    try {
      return Datum.of((double) new TimeParser(values[0].text()).parse(values[1].text()));
    } catch (DateTimeException e) {
      return Datum.None.NULL;
    }
  }

  /**
   * Visits the characters of a format, and its conversions with their flags. A conversion that
   * abbreviates others is replaced by them.
   */
  static void scan(String format, IntConsumer literal, BiConsumer<Character, Character> visitor) {
    for (int at = 0; at < format.length(); at++) {
      if (format.charAt(at) != '%' || at + 1 == format.length()) {
        literal.accept(format.charAt(at));
        continue;
      }
      boolean hasFlag = at + 2 < format.length() && "-_0^EO".indexOf(format.charAt(at + 1)) >= 0;
      char flag = hasFlag ? format.charAt(++at) : ' ';
      char conversion = format.charAt(++at);
      switch (conversion) {
        case 'c' -> scan("%a %b %e %T %Y", literal, visitor);
        case 'D', 'x' -> scan("%m/%d/%y", literal, visitor);
        case 'F' -> scan("%Y-%m-%d", literal, visitor);
        case 'r' -> scan("%I:%M:%S %p", literal, visitor);
        case 'R' -> scan("%H:%M", literal, visitor);
        case 'T', 'X' -> scan("%H:%M:%S", literal, visitor);
        case 'n' -> literal.accept('\n');
        case 't' -> literal.accept('\t');
        case '%' -> literal.accept('%');
        default -> visitor.accept(conversion, flag);
      }
    }
  }

  private static String convert(ZonedDateTime time, char conversion, char flag) {
    int weekday = time.getDayOfWeek().getValue();
    char padding = flag == '_' || (flag != '0' && "ekl".indexOf(conversion) >= 0) ? ' ' : '0';
    BiFunction<Integer, Integer, String> number =
        (value, width) -> {
          String digits = value.toString();
          int missing = flag == '-' || value < 0 ? 0 : Math.max(0, width - digits.length());
          return String.valueOf(padding).repeat(missing) + digits;
        };
    String text =
        switch (conversion) {
          case 'Y' -> number.apply(time.getYear(), 4);
          case 'C' -> number.apply(Math.floorDiv(time.getYear(), 100), 2);
          case 'y' -> number.apply(Math.floorMod(time.getYear(), 100), 2);
          case 'G' -> number.apply(time.get(IsoFields.WEEK_BASED_YEAR), 4);
          case 'g' -> number.apply(Math.floorMod(time.get(IsoFields.WEEK_BASED_YEAR), 100), 2);
          case 'm' -> number.apply(time.getMonthValue(), 2);
          case 'b', 'h' -> time.getMonth().getDisplayName(TextStyle.SHORT, Locale.US);
          case 'B' -> time.getMonth().getDisplayName(TextStyle.FULL, Locale.US);
          case 'U' -> number.apply((time.getDayOfYear() + 6 - weekday % 7) / 7, 2);
          case 'W' -> number.apply((time.getDayOfYear() + 7 - weekday) / 7, 2);
          case 'V' -> number.apply(time.get(IsoFields.WEEK_OF_WEEK_BASED_YEAR), 2);
          case 'd', 'e' -> number.apply(time.getDayOfMonth(), 2);
          case 'j' -> number.apply(time.getDayOfYear(), 3);
          case 'u' -> number.apply(weekday, 1);
          case 'w' -> number.apply(weekday % 7, 1);
          case 'a' -> time.getDayOfWeek().getDisplayName(TextStyle.SHORT, Locale.US);
          case 'A' -> time.getDayOfWeek().getDisplayName(TextStyle.FULL, Locale.US);
          case 'H', 'k' -> number.apply(time.getHour(), 2);
          case 'I', 'l' -> number.apply((time.getHour() + 11) % 12 + 1, 2);
          case 'p' -> time.getHour() < 12 ? "AM" : "PM";
          case 'P' -> time.getHour() < 12 ? "am" : "pm";
          case 'M' -> number.apply(time.getMinute(), 2);
          case 'S' -> number.apply(time.getSecond(), 2);
          case 's' -> Long.toString(time.toEpochSecond());
          case 'z' -> "+0000";
          case 'Z' -> "GMT";
          default -> throw unsupported(conversion);
        };
    return flag == '^' ? text.toUpperCase(Locale.ROOT) : text;
  }

  static CommandException unsupported(char conversion) {
    return SearchErrors.unsupported("time format %" + conversion);
  }
}
