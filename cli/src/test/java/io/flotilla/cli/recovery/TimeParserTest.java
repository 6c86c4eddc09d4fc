package io.flotilla.cli.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.time.Instant;
import java.time.ZonedDateTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class TimeParserTest {
  private static final ZonedDateTime NOW =
      ZonedDateTime.parse("2026-12-29T15:00:00+01:00[Europe/Paris]");

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          2026-12-29T13:01:59Z               | 2026-12-29T13:01:59Z
          2026-12-29t13:01:59.123456z        | 2026-12-29T13:01:59.123Z
          2026-12-29T14:01:59.5+01:00        | 2026-12-29T13:01:59.500Z
          2026-12-29 08:01:59-05             | 2026-12-29T13:01:59Z
          2026-12-29 18:31:59 +5:30          | 2026-12-29T13:01:59Z
          2026-12-29 14:01:59 +0100 CET      | 2026-12-29T13:01:59Z
          2026-12-29 13:01:59,250 UTC        | 2026-12-29T13:01:59.250Z
          2026-12-29 08:01 america/new_york  | 2026-12-29T13:01:00Z
          2026-12-29 14:01                   | 2026-12-29T13:01:00Z
          2026/7/1  14:01                    | 2026-07-01T12:01:00Z
          14:01:59                           | 2026-12-29T13:01:59Z
          9:05                               | 2026-12-29T08:05:00Z
          2:01 PM                            | 2026-12-29T13:01:00Z
          12am                               | 2026-12-28T23:00:00Z
          13:01 UTC+2                        | 2026-12-29T11:01:00Z
          16:00                              | 2026-12-29T15:00:00Z
          yesterday at 23:58                 | 2026-12-28T22:58:00Z
          10m ago                            | 2026-12-29T13:50:00Z
          1 hour 30 minutes ago              | 2026-12-29T12:30:00Z
          -90s                               | 2026-12-29T13:58:30Z
          1798552800                         | 2026-12-29T14:00:00Z
          @1798552800.250123                 | 2026-12-29T14:00:00.250Z
          1798552800250                      | 2026-12-29T14:00:00.250Z
          """)
  void parses(String text, Instant expected) {
    assertThat(TimeParser.parse(text, NOW)).isEqualTo(expected);
  }

  @Test
  void lateTimeOfDayIsYesterdaysAfterMidnight() {
    assertThat(TimeParser.parse("23:58", NOW.withHour(0)))
        .isEqualTo(Instant.parse("2026-12-28T22:58:00Z"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          2026-10-25 02:30  | occurs twice in Europe/Paris
          2026-10-25 02:30  | 2026-10-25T02:30:00.000+02:00 or 2026-10-25T02:30:00.000+01:00
          2026-03-29 02:30  | does not exist in Europe/Paris
          2026-02-30 10:00  | is not a valid time
          25:00             | is not a valid time
          13:00 pm          | from 1 to 12
          14:01 IST         | unknown zone
          2026-12-29        | is not a time
          01/02/2026 14:01  | is not a time
          1401              | is not a time
          ''                | is not a time
          """)
  void rejects(String text, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> TimeParser.parse(text, NOW))
        .withMessageContaining(message);
  }
}
