package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Checks the service that a cluster must keep while a node is slow or its clients are too many.
 *
 * <p>Throughput is given as the number of requests that were answered in time in each second. It is
 * only compared with that of the same cluster a moment earlier or later, so the targets hold on any
 * idle host. A history in which the fault had no effect does not pass.
 */
public final class OverloadTargets {
  /** The time after an overload in which throughput may still be low. */
  public static final int RECOVERY_SECONDS = 5;

  /** The peak is a rate that the cluster has sustained in every period of this length. */
  private static final int PEAK_SECONDS = 4;

  private static final double MIN_THROTTLED = 0.8;
  private static final double MIN_OVERLOADED = 0.7;
  private static final double MIN_RECOVERED = 0.95;
  private static final Duration MAX_LATENCY = Duration.ofSeconds(1);
  private static final double MAX_TRANSFER_FACTOR = 1.5;

  private OverloadTargets() {}

  /**
   * The result of a check.
   *
   * @param figures the measurements, for the report
   * @param violations the targets that were missed
   */
  public record Findings(String figures, List<String> violations) {}

  /** A throttled node must cost little more throughput than a stopped one. */
  public static Findings checkThrottle(List<Long> throttled, List<Long> stopped) {
    double reference = mean(stopped);
    if (reference == 0) {
      return inconclusive("no request was answered while the node was stopped");
    }
    double ratio = mean(throttled) / reference;
    String figures =
        String.format(
            Locale.ROOT,
            "throughput is %.2f of the %.0f/s with the node stopped",
            ratio,
            reference);
    return new Findings(
        figures,
        ratio >= MIN_THROTTLED ? List.of() : List.of(figures + ", below " + MIN_THROTTLED));
  }

  /** Returns the sustainable rate in a history at saturation. */
  public static double peak(List<Long> saturated) {
    return IntStream.rangeClosed(0, saturated.size() - PEAK_SECONDS)
        .mapToDouble(first -> mean(saturated.subList(first, first + PEAK_SECONDS)))
        .min()
        .orElse(0);
  }

  /**
   * Throughput must hold during an overload, and return after it.
   *
   * @param before the history at saturation
   * @param after the history at saturation, from the end of the overload
   * @param failedAttempts the attempts that timed out or were rejected during the overload
   */
  public static Findings checkOverload(
      List<Long> before, List<Long> during, List<Long> after, long failedAttempts) {
    double peak = peak(before);
    if (peak == 0) {
      return inconclusive("the cluster sustained no load before the overload");
    }
    if (failedAttempts == 0) {
      return inconclusive("no request timed out or was rejected, so there was no overload");
    }
    double overloaded = mean(during) / peak;
    double recovered = mean(after.stream().skip(RECOVERY_SECONDS).toList()) / peak;
    String duringText =
        String.format(
            Locale.ROOT, "%.2f of the peak of %.0f/s was answered in time", overloaded, peak);
    String afterText =
        String.format(
            Locale.ROOT, "%.2f of the peak was answered %d s later", recovered, RECOVERY_SECONDS);
    List<String> violations = new ArrayList<>();
    if (overloaded < MIN_OVERLOADED) {
      violations.add(duringText + ", below " + MIN_OVERLOADED);
    }
    if (recovered < MIN_RECOVERED) {
      violations.add(afterText + ", below " + MIN_RECOVERED);
    }
    return new Findings(
        duringText + ", " + afterText + ", " + failedAttempts + " attempts failed", violations);
  }

  /**
   * A storm of connections must end, and must disturb neither established clients, health checks
   * nor leaders.
   *
   * @param unconnected the clients of the storm that never got a reply
   */
  public static Findings checkStorm(
      List<? extends Operation<?, ?>> established,
      List<? extends Operation<?, ?>> healthChecks,
      long elections,
      int unconnected) {
    List<String> violations = new ArrayList<>();
    String figures =
        checkProbe("an established client", established, violations)
            + ", "
            + checkProbe("/health/live", healthChecks, violations)
            + ", "
            + elections
            + " elections";
    if (elections > 0) {
      violations.add("the groups held " + elections + " elections");
    }
    if (unconnected > 0) {
      violations.add(unconnected + " clients never connected");
    }
    return new Findings(figures, violations);
  }

  private static String checkProbe(
      String name, List<? extends Operation<?, ?>> history, List<String> violations) {
    if (history.isEmpty()) {
      violations.add("inconclusive: " + name + " was not probed");
    }
    Duration slowest =
        Duration.ofNanos(
            history.stream()
                .filter(each -> each.completedNanos() != Operation.NEVER)
                .mapToLong(each -> each.completedNanos() - each.invokedNanos())
                .max()
                .orElse(0));
    String figure = name + " waited up to " + slowest.toMillis() + " ms";
    if (slowest.compareTo(MAX_LATENCY) > 0) {
      violations.add(figure + ", above " + MAX_LATENCY.toMillis());
    }
    history.stream()
        .filter(each -> !(each.completion() instanceof Completion.Ok<?>))
        .findFirst()
        .ifPresent(failed -> violations.add(name + " failed: " + failed.completion()));
    return figure;
  }

  /**
   * A quorum that needs a follower's data over a slow link must commit soon after one transfer.
   *
   * @param transfer the time that the link needs for the data
   * @param firstCommit the time until a write succeeded; empty if none did
   */
  public static Findings checkTransfer(Duration transfer, Optional<Duration> firstCommit) {
    if (firstCommit.isEmpty()) {
      return failed(
          "nothing was committed, although the transfer takes " + transfer.toMillis() + " ms");
    }
    double factor = (double) firstCommit.get().toNanos() / transfer.toNanos();
    String figures =
        String.format(
            Locale.ROOT,
            "the first commit took %.2f times the transfer's %d ms",
            factor,
            transfer.toMillis());
    return new Findings(
        figures,
        factor <= MAX_TRANSFER_FACTOR
            ? List.of()
            : List.of(figures + ", above " + MAX_TRANSFER_FACTOR));
  }

  private static Findings inconclusive(String reason) {
    return failed("inconclusive: " + reason);
  }

  private static Findings failed(String reason) {
    return new Findings(reason, List.of(reason));
  }

  private static double mean(List<Long> perSecond) {
    return perSecond.stream().mapToLong(count -> count).average().orElse(0);
  }
}
