package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Workspace;
import io.flotilla.node.training.RepeatedRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures how much slower nodes are while the JIT compiler has not yet compiled their work. */
@Command(
    name = "cold",
    description = {
      "Measure SET in the first 10 s of a new cluster, of a new leader, of a restarted follower that leads after 5 s or 35 s of load,"
          + " and after a restart of all nodes, relative to the rate after a warm-up of 120 s.",
      "Fifty clients use the plain port of the only shard's leader. Each round has a new cluster."
    })
final class ColdBenchmark implements Callable<Integer> {
  private static final RepeatedRequest SET = RepeatedRequest.of(50, "SET s:#### @64");
  private static final String WARM = "warm";

  /** About when a restarted node regains its leaderships. It would lose an earlier one again. */
  private static final Duration RETURN_DELAY = Duration.ofSeconds(5);

  @Mixin private Options options = new Options();

  @Option(
      names = "--new-cluster-only",
      description = "End each round after its first measurement, to compare JVM flags quickly.")
  private boolean newClusterOnly;

  @Override
  public Integer call() {
    Duration window = options.measureOr(Duration.ofSeconds(options.quick() ? 1 : 10));
    Duration warmUp = options.warmUpOr(Duration.ofSeconds(options.quick() ? 2 : 120));
    Report report = new Report("cold", Map.of("rounds", Integer.toString(options.rounds())));
    report.flag("seconds per measurement", window.toMillis() / 1e3);
    report.flag("seconds of warm-up", warmUp.toSeconds());
    Map<String, Rounds> states = new LinkedHashMap<>();
    for (int round = 0; round < options.rounds(); round++) {
      Map<String, Double> rates = measureRound(window, warmUp);
      Double warm = rates.get(WARM);
      rates.forEach((state, rate) -> {
        System.out.println(state + ": " + Report.rate(rate) + " per second");
        Rounds rounds = states.computeIfAbsent(state, absent -> new Rounds());
        rounds.add("per_second", rate);
        if (warm != null) {
          rounds.add("ratio_to_warm", rate / warm);
        }
      });
    }
    states.forEach((state, rounds) -> rounds.writeTo(report.row().put("state", state)));
    report.printRows("state", "per_second", "ratio_to_warm");
    report.write(options.results());
    return 0;
  }

  private Map<String, Double> measureRound(Duration window, Duration warmUp) {
    Map<String, Double> rates = new LinkedHashMap<>();
    try (Workspace workspace = new Workspace();
        FlotillaTarget cluster = FlotillaTarget.startPlain(workspace, 1)) {
      rates.put("new cluster", rateAtLeader(cluster, window));
      if (newClusterOnly) {
        return rates;
      }
      SET.run(cluster.plainPort(cluster.leaderOf(0)), warmUp);
      rates.put(WARM, rateAtLeader(cluster, window));
      // Unlike a kill, a transfer leaves as many nodes on the host's CPUs as the warm rate had.
      int successor = (cluster.leaderOf(0) + 1) % cluster.nodes();
      cluster.transfer(0, successor);
      rates.put("new leader", rateAt(cluster, successor, window));
      rates.put("restarted follower", rateAfterRestart(cluster, RETURN_DELAY, window));
      rates.put(
          "restarted follower, later",
          rateAfterRestart(cluster, RETURN_DELAY.plus(warmUp.dividedBy(4)), window));
      cluster.down();
      cluster.up();
      rates.put("restarted", rateAtLeader(cluster, window));
      return rates;
    } catch (IOException e) {
      throw new BenchException("the load failed: " + e.getMessage(), e);
    } catch (BenchException e) {
      throw new BenchException(e.getMessage() + "; the rates until then were " + rates, e);
    }
  }

  /** Restarts a follower, lets it follow under load, and then makes it the leader. */
  private static double rateAfterRestart(
      FlotillaTarget cluster, Duration following, Duration window) throws IOException {
    int leader = cluster.leaderOf(0);
    int node = (leader + cluster.nodes() - 1) % cluster.nodes();
    ProcessHandle process = cluster.process(node);
    process.destroy();
    Workspace.awaitExit(process, Duration.ofMinutes(1));
    cluster.up();
    cluster.awaitHealthy();
    SET.run(cluster.plainPort(cluster.leaderOf(0)), following);
    cluster.transfer(0, node);
    return rateAt(cluster, node, window);
  }

  private static double rateAtLeader(FlotillaTarget cluster, Duration window) throws IOException {
    cluster.awaitHealthy();
    return rateAt(cluster, cluster.leaderOf(0), window);
  }

  private static double rateAt(FlotillaTarget cluster, int leader, Duration window)
      throws IOException {
    RepeatedRequest.Result result = SET.run(cluster.plainPort(leader), window);
    if (result.errors() > 0) {
      throw new BenchException("SET failed: " + result.lastError());
    }
    if (cluster.leaderOf(0) != leader) {
      throw new BenchException("the leader changed during a measurement; use an idle host");
    }
    return result.perSecond();
  }
}
