package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.load.LoadRunner;
import io.flotilla.bench.load.Sample;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Checks that the cost of an operation stays flat from ten thousand to ten million keys in one
 * shard, and while snapshots are written.
 */
@Command(
    name = "growth",
    description =
        "Measure throughput and latency as the key count grows, and p99 latency during"
            + " snapshots.")
final class GrowthBenchmark implements Callable<Integer> {
  private static final int CLIENTS = 50;
  private static final int FILL_DEPTH = 256;
  private static final double MAX_SNAPSHOT_OVERHEAD_MILLIS = 20;

  @Mixin private Options options = new Options();

  @Option(
      names = "--snapshots-of",
      paramLabel = "KEYS",
      description =
          "Measure only the write latency added by snapshots of a shard with this many keys.")
  private int snapshotsOf;

  @Option(
      names = "--keys",
      paramLabel = "LIST",
      split = ",",
      description =
          "Key counts, separated by commas. Default: the powers of ten from 10^4 to 10^7.")
  private List<Integer> keyCounts = new ArrayList<>();

  @Override
  public Integer call() {
    Report report = new Report("growth", options.flags());
    List<List<String>> keysTable = new ArrayList<>();
    keysTable.add(
        List.of(
            "keys",
            "SET P=1",
            "p99 ms",
            "SET P=16",
            "p99 ms",
            "GET P=1",
            "GET P=16",
            "resident MiB"));
    List<List<String>> snapshotTable = new ArrayList<>();
    snapshotTable.add(List.of("keys", "p99 ms", "with snapshots", "adds ms", "snapshots", ""));
    try (Workspace workspace = new Workspace()) {
      if (snapshotsOf > 0) {
        snapshotsOnly(workspace, report, snapshotTable);
        Report.print(snapshotTable);
        report.write(options.results());
        return 0;
      }
      keys(workspace, report, keysTable, snapshotTable);
    }
    System.out.println("\nOne shard:");
    Report.print(keysTable);
    System.out.println("SET, c=50, P=1, during snapshots (limit: 20 ms added):");
    Report.print(snapshotTable);
    report.write(options.results());
    return 0;
  }

  private void snapshotsOnly(Workspace workspace, Report report, List<List<String>> snapshotTable) {
    LoadRunner runner = new LoadRunner();
    try (FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1)) {
      flotilla.awaitHealthy();
      fill(flotilla, 0, snapshotsOf);
      runner.warmUp(flotilla, loads(snapshotsOf).subList(0, 1), options.warmUp().dividedBy(2));
      snapshots(runner, flotilla, snapshotsOf, report, snapshotTable);
    }
  }

  private void keys(
      Workspace workspace,
      Report report,
      List<List<String>> table,
      List<List<String>> snapshotTable) {
    List<Integer> sizes = sizes();
    LoadRunner runner = new LoadRunner();
    try (FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1)) {
      flotilla.awaitHealthy();
      int filled = sizes.getFirst();
      fill(flotilla, 0, filled);
      runner.warmUp(flotilla, loads(filled), options.warmUp());
      for (int size : sizes) {
        fill(flotilla, filled, size);
        filled = size;
        List<Sample> samples = measure(runner, flotilla, loads(size));
        double mebibytes =
            flotilla.processes().stream().mapToLong(ProcessStats::residentBytes).max().orElse(0)
                / 1048576.0;
        table.add(
            List.of(
                String.format(Locale.ROOT, "%,d", size),
                Report.rate(samples.get(0).perSecond()),
                Report.millis(samples.get(0).p99Millis()),
                Report.rate(samples.get(1).perSecond()),
                Report.millis(samples.get(1).p99Millis()),
                Report.rate(samples.get(2).perSecond()),
                Report.rate(samples.get(3).perSecond()),
                String.format(Locale.ROOT, "%.0f", mebibytes)));
        addRows(report, size, loads(size), samples);
        report.row().put("keys", size).put("largest_resident_mebibytes", mebibytes);
        snapshots(runner, flotilla, size, report, snapshotTable);
      }
    }
  }

  /** Returns the key counts in ascending order, because each step adds to the previous one. */
  private List<Integer> sizes() {
    if (!keyCounts.isEmpty()) {
      return keyCounts.stream().distinct().sorted().toList();
    }
    return options.quick()
        ? List.of(10_000, 100_000)
        : List.of(10_000, 100_000, 1_000_000, 10_000_000);
  }

  private static List<Load> loads(int keys) {
    return List.of(
        new Load(Load.Kind.SET, CLIENTS, 1, keys),
        new Load(Load.Kind.SET, CLIENTS, 16, keys),
        new Load(Load.Kind.GET, CLIENTS, 1, keys),
        new Load(Load.Kind.GET, CLIENTS, 16, keys));
  }

  private List<Sample> measure(LoadRunner runner, FlotillaTarget flotilla, List<Load> loads) {
    List<Sample> medians = new ArrayList<>();
    for (Load load : loads) {
      List<Sample> samples = new ArrayList<>();
      runner.warmUp(flotilla, List.of(load), options.rowWarmUp());
      for (int round = 0; round < options.rounds(); round++) {
        samples.add(runner.measure(flotilla, load, options.measure()));
      }
      medians.add(Sample.median(samples));
      System.out.println(
          flotilla.name()
              + " "
              + load
              + " with "
              + load.keys()
              + " keys: "
              + Report.rate(medians.getLast().perSecond())
              + "/s");
    }
    return medians;
  }

  private static void addRows(Report report, int keys, List<Load> loads, List<Sample> samples) {
    for (int i = 0; i < loads.size(); i++) {
      ObjectNode node = report.row();
      node.put("keys", keys);
      node.put("load", loads.get(i).toString());
      node.put("per_second", samples.get(i).perSecond());
      node.put("p50_millis", samples.get(i).p50Millis());
      node.put("p99_millis", samples.get(i).p99Millis());
      node.put("stolen_percent", samples.get(i).stolenPercent());
    }
  }

  /** Measures the same load without snapshots and with back-to-back snapshots. */
  private void snapshots(
      LoadRunner runner,
      FlotillaTarget flotilla,
      int keys,
      Report report,
      List<List<String>> table) {
    Load load = new Load(Load.Kind.SET, CLIENTS, 1, keys);
    List<Double> without = new ArrayList<>();
    List<Double> with = new ArrayList<>();
    AtomicInteger taken = new AtomicInteger();
    for (int round = 0; round < options.rounds(); round++) {
      without.add(runner.measure(flotilla, load, options.measure()).p99Millis());
      AtomicBoolean measured = new AtomicBoolean();
      Thread snapshots =
          Thread.ofPlatform()
              .daemon(true)
              .start(() -> {
                while (!measured.get()) {
                  flotilla.snapshot();
                  taken.incrementAndGet();
                }
              });
      with.add(runner.measure(flotilla, load, options.measure()).p99Millis());
      measured.set(true);
      join(snapshots);
    }
    double addedMillis = Report.median(with) - Report.median(without);
    table.add(
        List.of(
            String.format(Locale.ROOT, "%,d", keys),
            Report.millis(Report.median(without)),
            Report.millis(Report.median(with)),
            Report.millis(addedMillis),
            Integer.toString(taken.get()),
            addedMillis <= MAX_SNAPSHOT_OVERHEAD_MILLIS ? "met" : "MISSED"));
    ObjectNode node = report.row();
    node.put("keys", keys);
    node.put("p99_millis_without_snapshots", Report.median(without));
    node.put("p99_millis_with_snapshots", Report.median(with));
    node.put("snapshots", taken.get());
  }

  private static void join(Thread thread) {
    try {
      thread.join(Duration.ofMinutes(3));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new BenchException("interrupted", e);
    }
    if (thread.isAlive()) {
      throw new BenchException("timed out waiting for a snapshot");
    }
  }

  /** Writes the keys that redis-benchmark will request, numbered {@code from} up to {@code to}. */
  private static void fill(FlotillaTarget flotilla, int from, int to) {
    String value = "x".repeat(Load.VALUE_BYTES);
    try (RespSocket connection = new RespSocket(flotilla.port(), Duration.ofSeconds(60))) {
      for (int next = from; next < to; next += FILL_DEPTH) {
        int end = Math.min(to, next + FILL_DEPTH);
        for (int i = next; i < end; i++) {
          connection.write("SET", Load.key(i), value);
        }
        connection.flush();
        for (int i = next; i < end; i++) {
          String reply = connection.read();
          if (!reply.equals("+OK")) {
            throw new BenchException("SET failed: " + reply);
          }
        }
      }
    } catch (IOException e) {
      throw new BenchException("cannot write the initial keys: " + e, e);
    }
  }
}
