package io.flotilla.cli.output;

import java.util.List;
import java.util.stream.IntStream;

/**
 * The progress of a recovery across its phases. Each phase gets a share of what remains when it
 * starts, so the result neither jumps for an empty phase nor falls for a repeated one.
 */
public final class OverallProgress {
  /** A phase's label and its typical duration relative to the others. */
  private record Phase(String label, int weight) {}

  private static final List<Phase> PHASES =
      List.of(
          new Phase("Reading logs", 6),
          new Phase("Replaying", 35),
          new Phase("Writing", 6),
          new Phase("Checking", 15),
          new Phase("Loading", 55));

  private final List<Phase> phases;
  private final long startNanos = System.nanoTime();
  private double phaseStart;
  private double phaseShare;
  private double fraction;

  /** Creates the progress of an export, which a check and a load may follow. */
  public OverallProgress(boolean checks, boolean loads) {
    phases =
        PHASES.stream()
            .filter(phase ->
                (checks || !phase.label().equals("Checking"))
                    && (loads || !phase.label().equals("Loading")))
            .toList();
  }

  void begin(String label) {
    int[] weights =
        phases.stream()
            .dropWhile(phase -> !phase.label().equals(label))
            .mapToInt(Phase::weight)
            .toArray();
    phaseStart = fraction;
    phaseShare =
        weights.length == 0 ? 0 : (1 - fraction) * weights[0] / IntStream.of(weights).sum();
  }

  void update(double phaseFraction) {
    fraction = Math.max(fraction, phaseStart + phaseShare * phaseFraction);
  }

  double fraction() {
    return fraction;
  }

  /** The estimated remaining time, or -1 while too little is done. */
  long secondsLeft(long nowNanos) {
    return fraction < 0.01
        ? -1
        : Math.round((nowNanos - startNanos) / 1e9 * (1 - fraction) / fraction);
  }
}
