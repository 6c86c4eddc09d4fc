package io.flotilla.node.commands;

import io.flotilla.node.metrics.LatencyEvents.History;
import io.flotilla.node.metrics.LatencyEvents.Sample;
import java.time.Duration;
import java.util.List;
import java.util.LongSummaryStatistics;

/** Formats the human-readable reports of LATENCY DOCTOR and LATENCY GRAPH. */
final class LatencyReports {
  private static final int COLUMNS = 80;
  private static final int BAR_ROWS = 4;

  private LatencyReports() {}

  static String doctor(List<History> histories, long thresholdMillis, long nowSeconds) {
    if (histories.isEmpty()) {
      return thresholdMillis == 0
          ? "Latency monitoring is off: CONFIG SET latency-monitor-threshold <milliseconds> turns it on. SLOWLOG works without it.\n"
          : "Nothing has taken " + thresholdMillis + " ms or longer.\n";
    }
    StringBuilder out = new StringBuilder();
    for (History each : histories) {
      LongSummaryStatistics millis = millis(each.samples());
      out.append(
          "%s: %s %s, %s ms on average, %s ms at worst, the last %s ago.\n  %s\n"
              .formatted(
                  each.event().eventName(),
                  millis.getCount(),
                  millis.getCount() == 1 ? "spike" : "spikes",
                  Math.round(millis.getAverage()),
                  each.worstMillis(),
                  age(each.samples().getLast(), nowSeconds),
                  each.event().advice()));
    }
    return out.toString();
  }

  /** Draws a bar for each recent sample, with its age written vertically below it as in Redis. */
  static String graph(History history, long nowSeconds) {
    List<Sample> all = history.samples();
    List<Sample> shown = all.subList(Math.max(0, all.size() - COLUMNS), all.size());
    LongSummaryStatistics millis = millis(shown);
    StringBuilder out =
        new StringBuilder(
            "%s - high %s ms, low %s ms (all time high %s ms)\n%s\n"
                .formatted(
                    history.event().eventName(),
                    millis.getMax(),
                    millis.getMin(),
                    history.worstMillis(),
                    "-".repeat(COLUMNS)));
    for (int row = BAR_ROWS - 1; row >= 0; row--) {
      for (Sample each : shown) {
        out.append(each.millis() * BAR_ROWS > row * millis.getMax() ? '#' : ' ');
      }
      out.append('\n');
    }
    out.append('\n');
    List<String> ages = shown.stream().map(each -> age(each, nowSeconds)).toList();
    int rows = ages.stream().mapToInt(String::length).max().orElse(0);
    for (int row = 0; row < rows; row++) {
      for (String age : ages) {
        out.append(row < age.length() ? age.charAt(row) : ' ');
      }
      out.append('\n');
    }
    return out.toString();
  }

  private static LongSummaryStatistics millis(List<Sample> samples) {
    return samples.stream().mapToLong(Sample::millis).summaryStatistics();
  }

  private static String age(Sample sample, long nowSeconds) {
    Duration age = Duration.ofSeconds(Math.max(0, nowSeconds - sample.unixSeconds()));
    if (age.toHours() > 0) {
      return age.toDays() > 0 ? age.toDays() + "d" : age.toHours() + "h";
    }
    return age.toMinutes() > 0 ? age.toMinutes() + "m" : age.toSeconds() + "s";
  }
}
