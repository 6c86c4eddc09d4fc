package io.flotilla.bench;

import io.flotilla.bench.load.KeyLoad;
import io.flotilla.bench.load.LoadStats;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Workspace;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** Measures how long a shard lacks a replica while a node with a long log restarts. */
@Command(
    name = "restart",
    description = {
      "Measure the time from a node's exit until it is ready, after a kill and in a rolling restart.",
      "One shard has three replicas, and serves 5,000 requests per second meanwhile. The node is killed when its next snapshot"
          + " starts. The rolling restart follows nine tenths as many writes."
    })
final class RestartBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofMinutes(9);
  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration BURST = Duration.ofSeconds(1);
  private static final int PIPELINE = 16;
  private static final Executor NEW_THREAD = task -> Thread.ofPlatform().daemon().start(task);

  @Mixin private Options options = new Options();

  @Option(
      names = "--keys",
      paramLabel = "N",
      description = "Number of keys. Default: 20000000, or 100000 with --quick.")
  private int givenKeys;

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description = "Also measure this source tree or distribution.")
  private @Nullable Path against;

  @Override
  public Integer call() {
    Report report = new Report("restart", Map.of("keys", Integer.toString(keys())));
    for (int round = 0; round < options.roundsOr(1); round++) {
      measure("this", null, report);
      if (against != null) {
        measure("other", FlotillaTarget.launcherIn(against), report);
      }
    }
    report.printRows("build", "logged_writes", "killed_seconds", "rolling_seconds", "errors");
    report.write(options.results());
    return 0;
  }

  private int keys() {
    return givenKeys > 0 ? givenKeys : options.quick() ? 100_000 : 20_000_000;
  }

  private void measure(String build, @Nullable Path launcher, Report report) {
    try (Workspace workspace = new Workspace();
        FlotillaTarget cluster =
            launcher == null
                ? FlotillaTarget.startPlain(workspace, 1)
                : FlotillaTarget.startPlain(workspace, 1, build, launcher)) {
      cluster.awaitHealthy();
      ObjectNode row = report.row().put("build", build);
      new Run(cluster).measure(row);
      System.out.println(row);
      cluster.flotilla("down", "--force", "--timeout", "1s");
    }
  }

  /** The restarts of the voter with the lowest ID, which takes its snapshots last. */
  private final class Run {
    private final FlotillaTarget cluster;
    private final List<NodeStatus> nodes;
    private final int node;
    private long errors;

    Run(FlotillaTarget cluster) {
      this.cluster = cluster;
      this.nodes =
          cluster.status().getNodesList().stream()
              .sorted(Comparator.comparing(NodeStatus::getName))
              .toList();
      this.node =
          IntStream.range(0, nodes.size())
              .boxed()
              .min(Comparator.comparing(index -> nodes.get(index).getNodeId()))
              .orElseThrow();
    }

    void measure(ObjectNode row) {
      printStep("loading the keys");
      errors += load(cluster.leaderOf(0)).fill().errorCount();
      compactLogs();
      printStep("writing until the node starts a snapshot");
      long writes = 0;
      while (!isWritingSnapshot()) {
        writes += writeBurst();
      }
      ProcessHandle killed = cluster.process(node);
      row.put("logged_writes", writes);
      printStep("killing the node after " + writes + " writes");
      row.put(
          "killed_seconds",
          downtimeSeconds(
              killed,
              () -> {
                killed.destroyForcibly();
                Workspace.awaitExit(killed, TIMEOUT);
                cluster.up();
              }));

      printStep("the node was ready after " + row.get("killed_seconds") + " s");

      compactLogs();
      long left = writes * 9 / 10;
      printStep("writing " + left + " values");
      while (left > 0) {
        left -= writeBurst();
      }
      cluster.awaitHealthy();
      printStep("restarting all nodes");
      row.put(
          "rolling_seconds",
          downtimeSeconds(cluster.process(node), () -> cluster.flotilla("restart", "--rolling")));
      row.put("errors", errors);
    }

    /** The first request may only wait for a snapshot that has started earlier. */
    private void compactLogs() {
      printStep("taking snapshots");
      cluster.awaitHealthy();
      cluster.snapshot();
      cluster.snapshot();
    }

    private void printStep(String step) {
      System.out.printf(
          "%tT %s: %s%n", LocalTime.now(ZoneId.systemDefault()), cluster.name(), step);
    }

    private long writeBurst() {
      LoadStats stats = load(cluster.leaderOf(0)).closedLoop(100, PIPELINE, BURST);
      errors += stats.errorCount();
      return Math.round(stats.perSecond() * stats.seconds());
    }

    private KeyLoad load(int firstNode) {
      return new KeyLoad(cluster.plainPortsFrom(firstNode), 0, keys(), true);
    }

    private boolean isWritingSnapshot() {
      try (RespSocket connection = new RespSocket(cluster.clientPort(node), TIMEOUT)) {
        return connection.call("INFO", "persistence").contains("rdb_bgsave_in_progress:1");
      } catch (IOException e) {
        throw new BenchException("INFO failed: " + e, e);
      }
    }

    private double downtimeSeconds(ProcessHandle old, Runnable restart) {
      CompletableFuture<Void> restarted = CompletableFuture.runAsync(restart, NEW_THREAD);
      CompletableFuture<Double> seconds =
          CompletableFuture.supplyAsync(
              () -> {
                Workspace.awaitExit(old, TIMEOUT);
                long startNanos = System.nanoTime();
                Workspace.await("the node is ready", TIMEOUT, this::isReady);
                return (System.nanoTime() - startNanos) / 1e9;
              },
              NEW_THREAD);
      load(node + 1).openLoop(restarted::isDone);
      restarted.join();
      return seconds.join();
    }

    private boolean isReady() {
      Workspace.pause(POLL);
      return cluster.status().getNodesList().stream()
          .anyMatch(each ->
              each.getNodeId().equals(nodes.get(node).getNodeId())
                  && each.getReachable()
                  && each.getPhase() == NodePhase.NODE_PHASE_SERVING
                  && each.getNotReady().isEmpty());
    }
  }
}
