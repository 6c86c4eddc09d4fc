package io.flotilla.bench;

import io.flotilla.bench.load.Sample;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** The named figures of the rounds of one measurement. */
final class Rounds {
  private final Map<String, List<Double>> figures = new LinkedHashMap<>();

  void add(String name, double value) {
    figures.computeIfAbsent(name, absent -> new ArrayList<>()).add(value);
  }

  void add(Sample sample) {
    add("per_second", sample.perSecond());
    add("p50_millis", sample.p50Millis());
    add("p99_millis", sample.p99Millis());
    if (!Double.isNaN(sample.cpuMicros())) {
      add("cpu_micros", sample.cpuMicros());
    }
  }

  double median(String name) {
    return Report.median(Objects.requireNonNull(figures.get(name)));
  }

  /** Writes the median of each figure, and all of its values under {@code rounds}. */
  void writeTo(ObjectNode row) {
    figures.forEach((name, values) -> row.put(name, Report.median(values)));
    writeValuesTo(row);
  }

  /** Writes only the values, under {@code rounds}. */
  void writeValuesTo(ObjectNode row) {
    ObjectNode rounds = row.putObject("rounds");
    figures.forEach((name, values) -> {
      ArrayNode array = rounds.putArray(name);
      values.forEach(array::add);
    });
  }
}
