package io.flotilla.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Clients that wait and clients that listen, beside redis-server and a Redis Cluster of three. */
@Command(
    name = "waiting",
    description =
        "A queue by BLPOP, PUBLISH, one message to 1000 subscribers, memory of 10000 who wait or listen.")
final class WaitingBenchmark implements Callable<Integer> {
  private static final int NODES = 3;
  private static final int CLIENTS = 50;
  private static final int SUBSCRIBERS_A_NODE = 10;
  private static final int AUDIENCE = 1000;
  private static final int CROWD = 10_000;
  private static final String CHANNEL = "news";
  private static final String TEXT = "x".repeat(Load.VALUE_BYTES);
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  /** One round at a server, or at three on the ports from this one on. */
  private interface Round {
    double at(int port) throws IOException;
  }

  @Mixin private Options options = new Options();

  @Override
  public Integer call() throws IOException {
    Report report = new Report("waiting", Map.of("rounds", Integer.toString(options.rounds())));
    try (Workspace workspace = new Workspace();
        FlotillaTarget ours = FlotillaTarget.start(workspace, 1);
        RedisTarget alone = RedisTarget.aofAlways(workspace);
        RedisTarget three = RedisTarget.cluster(workspace, 0)) {
      ours.awaitHealthy();
      // First, while the heap has not grown by other loads.
      report.figure(
          ours.name(),
          "crowd_more_resident_megabytes",
          crowd(ours.port(), ours.process(ours.leaderOf(0))));
      report.figure(
          alone.name(),
          "crowd_more_resident_megabytes",
          crowd(alone.port(), alone.processes().getFirst()));
      warmUp(this::queue, ours.port(), options.warmUp());
      compare(report, "queue_jobs_per_second", ours.port(), alone, this::queue);
      compare(
          report,
          "publish_P1_per_second",
          ours.clientPort(0),
          three,
          port -> publish(port, 1, scaled(32_000)));
      compare(
          report,
          "publish_P16_per_second",
          ours.clientPort(0),
          three,
          port -> publish(port, 16, scaled(96_000)));
      compare(
          report, "last_of_1000_subscribers_p99_millis", ours.clientPort(0), three, this::fanOut);
    }
    report.write(options.results());
    return 0;
  }

  private int scaled(int count) {
    return options.quick() ? count / 20 : count;
  }

  private void compare(Report report, String figure, int ourPort, Target peer, Round round)
      throws IOException {
    warmUp(round, ourPort, options.warmUpOfRow());
    List<Double> ours = new ArrayList<>();
    List<Double> theirs = new ArrayList<>();
    for (int i = 0; i < options.rounds(); i++) {
      ours.add(round.at(ourPort));
      theirs.add(round.at(peer.port()));
    }
    report.figure(FlotillaTarget.name(1), figure, Report.median(ours));
    report.figure(peer.name(), figure, Report.median(theirs));
    report.figure("ratio", figure, Report.median(ours) / Report.median(theirs));
  }

  private static void warmUp(Round round, int port, Duration duration) throws IOException {
    long warm = System.nanoTime() + duration.toNanos();
    while (System.nanoTime() < warm) {
      double unused = round.at(port);
    }
  }

  private double queue(int port) {
    int jobs = scaled(40_000);
    long begin = System.nanoTime();
    CompletableFuture.allOf(
            load(port, 1, jobs, "BLPOP jobs 0"), load(port, 1, jobs, "RPUSH jobs " + TEXT))
        .join();
    return jobs * 1e9 / (System.nanoTime() - begin);
  }

  /** A message counts when all subscribers have it. */
  private static double publish(int port, int pipeline, int messages) throws IOException {
    try (Listeners listeners = new Listeners()) {
      for (int node = 0; node < NODES; node++) {
        listeners.subscribe(port + node, SUBSCRIBERS_A_NODE, CHANNEL);
      }
      long begin = System.nanoTime();
      CompletableFuture<?> publishers =
          load(port, pipeline, messages, "PUBLISH " + CHANNEL + " " + TEXT);
      listeners.hear(messages, CHANNEL, TEXT);
      publishers.join();
      return messages * 1e9 / (System.nanoTime() - begin);
    }
  }

  /** Published at one node, heard at another. */
  private double fanOut(int port) throws IOException {
    try (Listeners listeners = new Listeners();
        RespConnection publisher = new RespConnection(port, PATIENCE)) {
      listeners.subscribe(port + 1, AUDIENCE, CHANNEL);
      double[] millis = new double[scaled(200)];
      for (int i = 0; i < millis.length; i++) {
        long begin = System.nanoTime();
        publisher.call("PUBLISH", CHANNEL, TEXT);
        listeners.hear(1, CHANNEL, TEXT);
        millis[i] = (System.nanoTime() - begin) / 1e6;
      }
      Arrays.sort(millis);
      return millis[(millis.length - 1) * 99 / 100];
    }
  }

  /** Half of them wait, half listen, each for a name of its own. */
  private static double crowd(int port, ProcessHandle server) throws IOException {
    try (RespConnection probe = new RespConnection(port, PATIENCE)) {
      probe.call("CONFIG", "SET", "maxclients", Integer.toString(CROWD + AUDIENCE));
      long before = ProcessStats.residentBytes(server);
      long after;
      try (Listeners crowd = new Listeners()) {
        for (int i = 0; i < CROWD / 2; i++) {
          crowd.add(port, "BLPOP idle:" + i + " 0");
          crowd.subscribe(port, 1, "idle:" + i);
        }
        awaitBlocked(probe, CROWD / 2);
        after = ProcessStats.residentBytes(server);
      }
      awaitBlocked(probe, 0);
      return (after - before) / 1e6;
    }
  }

  private static void awaitBlocked(RespConnection probe, int count) {
    Workspace.await(
        count + " clients are blocked",
        PATIENCE,
        () -> {
          try {
            return probe.call("INFO", "clients").contains("blocked_clients:" + count + "\r");
          } catch (IOException e) {
            throw new BenchException("INFO is not answered: " + e, e);
          }
        });
  }

  private static CompletableFuture<String> load(
      int port, int pipeline, int requests, String command) {
    String line =
        "redis-benchmark -q -p %s -c %s -P %s -n %s %s"
            .formatted(port, CLIENTS, pipeline, requests, command);
    return CompletableFuture.supplyAsync(
        () -> Commands.run(PATIENCE, Path.of("."), List.of(line.split(" ", -1))),
        task -> new Thread(task, "load").start());
  }
}
