package io.flotilla.cli.recovery;

import io.flotilla.proto.text.Durations;
import io.flotilla.proto.text.Times;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.time.zone.ZoneOffsetTransition;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Parses a past point in time: RFC 3339, a local date and time, a Unix time, or an age. */
public final class TimeParser {
  private static final Pattern UNIX = Pattern.compile("@?(\\d{10})(?:\\.?(\\d{3})\\d{0,6})?");
  private static final Pattern AGE = Pattern.compile("(?i)(?:now ?)?- ?(.+)|(.+) ago");
  private static final Pattern DATE_TIME =
      Pattern.compile(
          "(?i)(?:(?<date>\\d{4}[-/.]\\d\\d?[-/.]\\d\\d?|today|yesterday)(?:[T_]|,? (?:at )?))?"
              + "(?<hour>\\d\\d?)(?=:| ?[ap]m)(?::(?<minute>\\d\\d)"
              + "(?::(?<second>\\d\\d)(?:[.,](?<fraction>\\d{1,9}))?)?)?(?: ?(?<half>[ap])m\\b)?"
              + "(?: ?(?:utc|gmt)?(?<offset>[+-]\\d\\d?(?::?\\d\\d)?))?(?: ?(?<zone>[a-z][\\w/+-]*))?");

  /**
   * A time of day that is further ahead than this means yesterday's. A nearer one is more likely a
   * mistake about the zone, which must not select the previous day's data.
   */
  private static final Duration MAX_AHEAD = Duration.ofHours(15);

  private final String text;
  private final ZonedDateTime now;

  private TimeParser(String text, ZonedDateTime now) {
    this.text = text;
    this.now = now;
  }

  /**
   * Returns the time that the text names.
   *
   * @param now the current time, in the zone for local times
   * @throws IllegalArgumentException with a message for the user
   */
  public static Instant parse(String text, ZonedDateTime now) {
    TimeParser parser = new TimeParser(text.replaceAll("\\h+", " ").strip(), now);
    try {
      return parser.parse().truncatedTo(ChronoUnit.MILLIS);
    } catch (DateTimeException e) {
      throw parser.invalid("is not a valid time: " + e.getMessage());
    }
  }

  private Instant parse() {
    Matcher unix = UNIX.matcher(text);
    if (unix.matches()) {
      return Instant.ofEpochSecond(number(unix.group(1))).plusMillis(number(unix.group(2)));
    }
    Matcher age = AGE.matcher(text);
    if (age.matches()) {
      String duration = age.group(1) == null ? age.group(2) : age.group(1);
      return now.toInstant().minus(Durations.parse(duration, ChronoUnit.SECONDS));
    }
    Matcher match = DATE_TIME.matcher(text);
    if (!match.matches()) {
      throw invalid(
          "is not a time. Write 14:01:59, '2026-12-29 14:01', 2026-12-29T14:01:59Z or '10m ago'");
    }
    ZoneId zone = zone(match.group("offset"), match.group("zone"));
    LocalTime time = time(match);
    return resolve(date(match.group("date"), time, zone).atTime(time), zone);
  }

  /** An offset takes precedence over a name after it, as in {@code +0100 CET}. */
  private ZoneId zone(@Nullable String offset, @Nullable String name) {
    if (offset != null) {
      return ZoneOffset.of(offset.replaceFirst("^([+-])(\\d(:\\d\\d)?)$", "$10$2"));
    }
    if (name == null) {
      return now.getZone();
    }
    if (name.matches("(?i)z|utc")) {
      return ZoneOffset.UTC;
    }
    return ZoneId.getAvailableZoneIds().stream()
        .filter(name::equalsIgnoreCase)
        .findFirst()
        .map(ZoneId::of)
        .orElseThrow(() ->
            invalid("has an unknown zone. Write UTC, an offset such as +01:00, or Europe/Paris"));
  }

  private LocalTime time(Matcher match) {
    int hour = (int) number(match.group("hour"));
    String half = match.group("half");
    if (half != null) {
      if (hour < 1 || hour > 12) {
        throw invalid("is not a valid time: the hour must be from 1 to 12");
      }
      hour = hour % 12 + (half.equalsIgnoreCase("p") ? 12 : 0);
    }
    String fraction = match.group("fraction");
    return LocalTime.of(
        hour,
        (int) number(match.group("minute")),
        (int) number(match.group("second")),
        fraction == null ? 0 : (int) number((fraction + "00000000").substring(0, 9)));
  }

  private LocalDate date(@Nullable String date, LocalTime time, ZoneId zone) {
    LocalDateTime current = now.withZoneSameInstant(zone).toLocalDateTime();
    LocalDate today = current.toLocalDate();
    if (date == null) {
      return today.atTime(time).isAfter(current.plus(MAX_AHEAD)) ? today.minusDays(1) : today;
    }
    if (!Character.isDigit(date.charAt(0))) {
      return date.equalsIgnoreCase("today") ? today : today.minusDays(1);
    }
    String[] fields = date.split("[-/.]", -1);
    return LocalDate.of((int) number(fields[0]), (int) number(fields[1]), (int) number(fields[2]));
  }

  private Instant resolve(LocalDateTime local, ZoneId zone) {
    ZoneOffsetTransition change = zone.getRules().getTransition(local);
    if (change == null) {
      return local.atZone(zone).toInstant();
    }
    throw invalid(
        (change.isGap() ? "does not exist in " : "occurs twice in ")
            + zone
            + ", because the clocks were changed. Write "
            + withOffset(local, change.getOffsetBefore())
            + " or "
            + withOffset(local, change.getOffsetAfter()));
  }

  private static String withOffset(LocalDateTime local, ZoneOffset offset) {
    return Times.format(local.toInstant(offset).toEpochMilli(), offset);
  }

  private static long number(@Nullable String digits) {
    return digits == null ? 0 : Long.parseLong(digits);
  }

  private IllegalArgumentException invalid(String problem) {
    return new IllegalArgumentException("\"" + text + "\" " + problem);
  }
}
