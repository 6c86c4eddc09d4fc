package io.flotilla.proto.text;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;

/** Formats points in time for users, in a form that the CLI also accepts. */
public final class Times {
  private static final DateTimeFormatter FORMAT =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSXXX", Locale.ROOT);

  private Times() {}

  /** Returns the time in RFC 3339, with the zone's offset. */
  public static String format(long unixMillis, ZoneId zone) {
    return FORMAT.format(Instant.ofEpochMilli(unixMillis).atZone(zone));
  }
}
