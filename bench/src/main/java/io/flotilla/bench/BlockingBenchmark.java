package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.SubscriberLoad;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Compares blocked clients and Pub/Sub with redis-server and a three-node Redis Cluster. */
@Command(
    name = "waiting",
    description =
        "Measure a BLPOP queue, PUBLISH, fan-out to 1,000 subscribers, and the memory"
            + " of 10,000 blocked or subscribed clients.")
final class BlockingBenchmark implements Callable<Integer> {
  private static final int NODES = 3;
  private static final int CLIENTS = 50;
  private static final int SUBSCRIBERS_PER_NODE = 10;
  private static final int FAN_OUT_SUBSCRIBERS = 1000;
  private static final int IDLE_CLIENTS = 10_000;
  private static final String CHANNEL = "news";
  private static final String TEXT = "x".repeat(Load.VALUE_BYTES);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  /** One round against the server on this port, or against three on consecutive ports. */
  private interface Round {
    double run(int port) throws IOException;
  }

  @Mixin private Options options = new Options();

  @Override
  public Integer call() throws IOException {
    Report report = new Report("waiting", options.flags());
    try (Workspace workspace = new Workspace();
        FlotillaTarget ours = FlotillaTarget.start(workspace, 1);
        RedisTarget standalone = RedisTarget.aofAlways(workspace);
        RedisTarget cluster = RedisTarget.cluster(workspace, 0)) {
      ours.awaitHealthy();
      // Measure memory first, before other loads grow the heap.
      report.addResult(
          ours.name(),
          "crowd_more_resident_megabytes",
          idleClients(ours.port(), ours.process(ours.leaderOf(0))));
      report.addResult(
          standalone.name(),
          "crowd_more_resident_megabytes",
          idleClients(standalone.port(), standalone.processes().getFirst()));
      warmUp(this::queue, ours.port(), options.warmUp());
      compare(report, "queue_jobs_per_second", ours.port(), standalone, this::queue);
      compare(
          report,
          "publish_P1_per_second",
          ours.clientPort(0),
          cluster,
          port -> publish(port, 1, scaled(32_000)));
      compare(
          report,
          "publish_P16_per_second",
          ours.clientPort(0),
          cluster,
          port -> publish(port, 16, scaled(96_000)));
      compare(
          report, "last_of_1000_subscribers_p99_millis", ours.clientPort(0), cluster, this::fanOut);
    }
    report.write(options.results());
    return 0;
  }

  private int scaled(int count) {
    return options.quick() ? count / 20 : count;
  }

  private void compare(Report report, String metric, int ourPort, Target peer, Round round)
      throws IOException {
    warmUp(round, ourPort, options.rowWarmUp());
    List<Double> ours = new ArrayList<>();
    List<Double> theirs = new ArrayList<>();
    for (int i = 0; i < options.rounds(); i++) {
      ours.add(round.run(ourPort));
      theirs.add(round.run(peer.port()));
    }
    report.addResult(FlotillaTarget.name(1), metric, Report.median(ours));
    report.addResult(peer.name(), metric, Report.median(theirs));
    report.addResult("ratio", metric, Report.median(ours) / Report.median(theirs));
  }

  private static void warmUp(Round round, int port, Duration duration) throws IOException {
    long warm = System.nanoTime() + duration.toNanos();
    while (System.nanoTime() < warm) {
      double unused = round.run(port);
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

  /** A message counts once all subscribers have received it. */
  private static double publish(int port, int pipeline, int messages) throws IOException {
    try (SubscriberLoad subscribers = new SubscriberLoad()) {
      for (int node = 0; node < NODES; node++) {
        subscribers.subscribe(port + node, SUBSCRIBERS_PER_NODE, CHANNEL);
      }
      long begin = System.nanoTime();
      CompletableFuture<?> publishers =
          load(port, pipeline, messages, "PUBLISH " + CHANNEL + " " + TEXT);
      subscribers.awaitMessages(messages, CHANNEL, TEXT);
      publishers.join();
      return messages * 1e9 / (System.nanoTime() - begin);
    }
  }

  /** Publishes on one node to subscribers on another. */
  private double fanOut(int port) throws IOException {
    try (SubscriberLoad subscribers = new SubscriberLoad();
        RespSocket publisher = new RespSocket(port, TIMEOUT)) {
      subscribers.subscribe(port + 1, FAN_OUT_SUBSCRIBERS, CHANNEL);
      double[] millis = new double[scaled(200)];
      for (int i = 0; i < millis.length; i++) {
        long begin = System.nanoTime();
        publisher.call("PUBLISH", CHANNEL, TEXT);
        subscribers.awaitMessages(1, CHANNEL, TEXT);
        millis[i] = (System.nanoTime() - begin) / 1e6;
      }
      Arrays.sort(millis);
      return millis[(millis.length - 1) * 99 / 100];
    }
  }

  /**
   * Returns the added megabytes for many idle clients: half blocked and half subscribed, each on
   * its own key or channel.
   */
  private static double idleClients(int port, ProcessHandle server) throws IOException {
    try (RespSocket probe = new RespSocket(port, TIMEOUT)) {
      probe.call(
          "CONFIG", "SET", "maxclients", Integer.toString(IDLE_CLIENTS + FAN_OUT_SUBSCRIBERS));
      long before = ProcessStats.residentBytes(server);
      long after;
      try (SubscriberLoad idleClients = new SubscriberLoad()) {
        for (int i = 0; i < IDLE_CLIENTS / 2; i++) {
          idleClients.add(port, "BLPOP idle:" + i + " 0");
          idleClients.subscribe(port, 1, "idle:" + i);
        }
        awaitBlocked(probe, IDLE_CLIENTS / 2);
        after = ProcessStats.residentBytes(server);
      }
      awaitBlocked(probe, 0);
      return (after - before) / 1e6;
    }
  }

  private static void awaitBlocked(RespSocket probe, int count) {
    Workspace.await(
        count + " clients are blocked",
        TIMEOUT,
        () -> {
          try {
            return probe.call("INFO", "clients").contains("blocked_clients:" + count + "\r");
          } catch (IOException e) {
            throw new BenchException("no reply to INFO: " + e, e);
          }
        });
  }

  private static CompletableFuture<String> load(
      int port, int pipeline, int requests, String command) {
    String line =
        "redis-benchmark -q -p %s -c %s -P %s -n %s %s"
            .formatted(port, CLIENTS, pipeline, requests, command);
    return CompletableFuture.supplyAsync(
        () -> Subprocesses.run(TIMEOUT, Path.of("."), List.of(line.split(" ", -1))),
        task -> new Thread(task, "load").start());
  }
}
