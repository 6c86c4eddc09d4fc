package io.flotilla.bench.publish;

import io.flotilla.bench.Report;
import io.flotilla.bench.server.BenchException;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;

/** The values of one figure, in the order of its rounds. */
record Measurement(List<Double> rounds) {
  double median() {
    return Report.median(rounds);
  }

  double min() {
    return Collections.min(rounds);
  }

  double max() {
    return Collections.max(rounds);
  }

  Measurement inThousands() {
    return new Measurement(rounds.stream().map(value -> value / 1000).toList());
  }

  /** Divides round by round, so that a slow period of the host affects both sides. */
  Measurement relativeTo(Measurement peer) {
    if (peer.rounds.size() != rounds.size()) {
      throw new BenchException("cannot pair the rounds " + rounds + " and " + peer.rounds);
    }
    return new Measurement(
        IntStream.range(0, rounds.size())
            .mapToObj(round -> rounds.get(round) / peer.rounds.get(round))
            .toList());
  }

  /** Formats the median and the range, such as "2.0 (1.5–2.4)". */
  String format(int places) {
    return "%s (%s–%s)"
        .formatted(
            Rows.format(median(), places), Rows.format(min(), places), Rows.format(max(), places));
  }
}
