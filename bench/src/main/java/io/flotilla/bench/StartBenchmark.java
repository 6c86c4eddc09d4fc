package io.flotilla.bench;

import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures the time from {@code flotilla up} (already built) to the first successful write, on
 * first start and on restart.
 */
@Command(
    name = "start",
    description =
        "Measure the time from `flotilla up` to the first successful SET, on first"
            + " start and on restart.")
final class StartBenchmark implements Callable<Integer> {
  private static final int SHARDS = 3;
  private static final double MAX_SECONDS = 10;

  @Mixin private Options options = new Options();

  @Override
  public Integer call() {
    Report report = new Report("start", options.flags());
    List<Double> empty = new ArrayList<>();
    List<Double> restarts = new ArrayList<>();
    try (Workspace workspace = new Workspace()) {
      for (int round = 0; round < options.rounds(); round++) {
        try (FlotillaTarget flotilla = FlotillaTarget.prepare(workspace, SHARDS)) {
          empty.add(upToFirstSet(flotilla));
          flotilla.down();
          restarts.add(upToFirstSet(flotilla));
          System.out.printf(
              Locale.ROOT,
              "round %d: first start %.2f s, restart %.2f s%n",
              round + 1,
              empty.getLast(),
              restarts.getLast());
          ObjectNode node = report.row();
          node.put("empty_seconds", empty.getLast());
          node.put("again_seconds", restarts.getLast());
        }
      }
    }
    double median = Report.median(empty);
    System.out.printf(
        Locale.ROOT,
        "%nfirst start: median %.2f s (at most %.0f: %s); restart: median %.2f s%n",
        median,
        MAX_SECONDS,
        median <= MAX_SECONDS ? "met" : "MISSED",
        Report.median(restarts));
    ObjectNode node = report.row();
    node.put("median_empty_seconds", median);
    node.put("median_again_seconds", Report.median(restarts));
    report.write(options.results());
    return 0;
  }

  /** Returns the seconds from running the launcher until the key's leader replies +OK. */
  private static double upToFirstSet(FlotillaTarget flotilla) {
    long startNanos = System.nanoTime();
    flotilla.up();
    int[] port = {flotilla.clientPort(0)};
    Workspace.await(
        "the first SET succeeds",
        Duration.ofSeconds(60),
        () -> {
          try (RespSocket connection = new RespSocket(port[0], Duration.ofSeconds(5))) {
            String reply = connection.call("SET", "first", "write");
            if (reply.startsWith("-MOVED")) {
              port[0] = Integer.parseInt(reply.substring(reply.lastIndexOf(':') + 1));
            }
            return reply.equals("+OK");
          } catch (IOException e) {
            return false;
          }
        });
    return (System.nanoTime() - startNanos) / 1e9;
  }
}
