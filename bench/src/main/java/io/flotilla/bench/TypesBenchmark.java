package io.flotilla.bench;

import static io.flotilla.bench.server.InProcessShard.arguments;

import io.flotilla.bench.load.CommandGroupLoad;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.InProcessShard;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.statemachine.reply.Reply;
import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Measures JSON and Bloom filters. Heap, update cost and accuracy are measured in process; rates on
 * a three-node shard, alternating with SET and GET of the same bytes.
 */
@Command(
    name = "types",
    description = "Measure the memory, speed and accuracy of JSON documents and Bloom filters.")
final class TypesBenchmark implements Callable<Integer> {
  private static final int RECORD_BYTES = 100;
  private static final int ITEMS_PER_COMMAND = 1000;
  private static final double ERROR_RATE = 0.01;
  private static final int PIPELINE = 16;

  /** Enough requests to write nearly every key that the reads choose. */
  private static final long FIRST_REQUESTS = 300_000;

  @Mixin private Options options = new Options();

  private record Comparison(String name, String command, String baseline, double goal) {}

  @Override
  public Integer call() {
    Report report = new Report("types", options.flags());
    report.flag("seconds per measurement", measureTime().toMillis() / 1000.0);
    report.flag("seconds of warm-up", 0);
    report.flag("seconds of warm-up of each row", 4 * measureTime().toMillis() / 1000.0);
    report.flag("value bytes", document(1000).length());
    documentHeap(report);
    for (int bytes :
        options.quick() ? List.of(100_000, 1_000_000) : List.of(1_000_000, 10_000_000)) {
      update(report, bytes);
    }
    bloomFilter(report, options.quick() ? 500_000 : 10_000_000);
    rates(report);
    System.out.println();
    report.printRows("measure", "value", "goal");
    report.write(options.results());
    return 0;
  }

  private Duration measureTime() {
    return options.measureOr(Duration.ofMillis(options.quick() ? 200 : 2000));
  }

  private static void add(Report report, String measure, double value, String goal) {
    report.row().put("measure", measure).put("value", value).put("goal", goal);
    System.out.println(measure + ": " + value);
  }

  /** An object with an array of records, without spaces. */
  private static String document(int bytes) {
    return IntStream.range(0, bytes / RECORD_BYTES)
        .mapToObj(i ->
            "{\"id\":%d,\"name\":\"customer-%06d\",\"active\":true,\"score\":12.5,\"visits\":7,\"tags\":[\"new\",\"eu\"]}"
                .formatted(1_000_000 + i, i))
        .collect(Collectors.joining(",", "{\"records\":[", "]}"));
  }

  private void documentHeap(Report report) {
    int count = options.quick() ? 10_000 : 100_000;
    for (int bytes : List.of(1000, 10_000)) {
      String text = document(bytes);
      int documents = count * 1000 / bytes;
      long heap =
          heapOf(shard -> {
            for (int i = 0; i < documents; i++) {
              shard.run(arguments("JSON.SET doc:" + i + " $ " + text));
            }
          });
      add(
          report,
          "heap per " + bytes / 1000 + " KB document and key / text",
          (double) heap / documents / text.length(),
          bytes == 1000 ? "at most 1.3" : "");
    }
  }

  /** The growth of the live heap when a new shard is filled. */
  private static long heapOf(Consumer<InProcessShard> fill) {
    InProcessShard shard = new InProcessShard();
    long before = liveHeapBytes();
    try {
      fill.accept(shard);
      return liveHeapBytes() - before;
    } finally {
      Reference.reachabilityFence(shard);
    }
  }

  /** The serial collector leaves dead objects in place, except in every fourth full collection. */
  private static long liveHeapBytes() {
    long least = Long.MAX_VALUE;
    for (int i = 0; i < 4; i++) {
      ManagementFactory.getMemoryMXBean().gc();
      least = Math.min(least, ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
    }
    return least;
  }

  /** Each snapshot has just begun, so most updates are the first to change their part. */
  private void update(Report report, int bytes) {
    InProcessShard shard = new InProcessShard();
    shard.run(arguments("JSON.SET doc $ " + document(bytes)));
    Random random = new Random(1);
    int snapshots = options.quick() ? 20 : 400;
    List<Double> micros = new ArrayList<>();
    List<Double> firstMicros = new ArrayList<>();
    for (int snapshot = 0; snapshot < snapshots; snapshot++) {
      shard.machine().beginSnapshot(chunk -> {});
      for (int i = 0; i < 100; i++) {
        byte[][] update =
            arguments(
                "JSON.NUMINCRBY doc $.records["
                    + random.nextInt(bytes / RECORD_BYTES)
                    + "].visits 1");
        long start = System.nanoTime();
        shard.run(update);
        if (snapshot >= snapshots / 2) { // The first half warms up the JIT compiler.
          (i == 0 ? firstMicros : micros).add((System.nanoTime() - start) / 1e3);
        }
      }
      while (shard.machine().hasWork()) {
        shard.machine().step(Integer.MAX_VALUE);
      }
    }
    String subject = " in a " + bytes / 1000 + " KB document during a snapshot, median us";
    add(report, "update" + subject, Report.median(micros), "at most 50");
    add(report, "first update" + subject, Report.median(firstMicros), "");
  }

  private static void bloomFilter(Report report, int items) {
    long tableBytes = (long) (items * -Math.log(ERROR_RATE) / Math.pow(Math.log(2), 2) / Byte.SIZE);
    String reserve = "BF.RESERVE filter " + ERROR_RATE + " " + items;
    InProcessShard scaling = new InProcessShard();
    scaling.run(arguments(reserve));
    fill(report, scaling, items, "scaling");
    long heap =
        heapOf(shard -> {
          shard.run(arguments(reserve + " NONSCALING"));
          fill(report, shard, items, "NONSCALING");
        });
    add(report, "heap of that filter / table", (double) heap / (double) tableBytes, "at most 1.05");
    scaling.run(arguments("DEL filter")); // Until here, it is part of both heap measurements.
  }

  private static void fill(Report report, InProcessShard shard, int items, String kind) {
    countTrue(shard, "BF.MADD", "member:", items);
    if (countTrue(shard, "BF.MEXISTS", "member:", items) != items) {
      throw new BenchException("the Bloom filter has false negatives");
    }
    add(
        report,
        "false positives of a " + kind + " filter with " + items + " items, %",
        100.0 * (double) countTrue(shard, "BF.MEXISTS", "other:", items) / items,
        "configured " + 100 * ERROR_RATE);
  }

  private static long countTrue(InProcessShard shard, String command, String prefix, int items) {
    long count = 0;
    for (int first = 0; first < items; first += ITEMS_PER_COMMAND) {
      String line =
          IntStream.range(first, first + ITEMS_PER_COMMAND)
              .mapToObj(i -> prefix + i)
              .collect(Collectors.joining(" ", command + " filter ", ""));
      Reply.Array replies = (Reply.Array) shard.call(arguments(line));
      count += replies.elements().stream().filter(new Reply.Bool(true)::equals).count();
    }
    return count;
  }

  private void rates(Report report) {
    String text = document(1000);
    List<Comparison> comparisons =
        List.of(
            new Comparison(
                "JSON.SET / SET, 1 KB", "JSON.SET doc:# $ " + text, "SET text:# " + text, 0.7),
            new Comparison("JSON.GET / GET, 1 KB", "JSON.GET doc:#", "GET text:#", 0.7),
            new Comparison("BF.ADD / SET", "BF.ADD filter item:#", "SET item:# 1", 0.9),
            new Comparison("BF.EXISTS / GET", "BF.EXISTS filter item:#", "GET item:#", 0.9));
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1)) {
      flotilla.awaitHealthy();
      CommandGroupLoad.call(flotilla, "BF.RESERVE", "filter", "" + ERROR_RATE, "1000000");
      comparisons.forEach(comparison -> compare(report, flotilla, comparison));
    }
  }

  private void compare(Report report, Target target, Comparison comparison) {
    long first = options.quick() ? FIRST_REQUESTS / 100 : FIRST_REQUESTS;
    double rate = rate(target, comparison.command(), first);
    double baseline = rate(target, comparison.baseline(), first);
    List<Double> rates = new ArrayList<>();
    List<Double> baselines = new ArrayList<>();
    for (int round = -1; round < options.rounds(); round++) { // The first round is a warm-up.
      rate = rate(target, comparison.command(), requests(rate));
      baseline = rate(target, comparison.baseline(), requests(baseline));
      if (round >= 0) {
        rates.add(rate);
        baselines.add(baseline);
      }
    }
    add(report, comparison.command().split(" ", -1)[0] + " per second", Report.median(rates), "");
    add(
        report,
        comparison.name(),
        Report.median(rates) / Report.median(baselines),
        "at least " + comparison.goal());
  }

  private long requests(double perSecond) {
    return Math.max(1000, (long) (perSecond * (double) measureTime().toMillis() / 1000));
  }

  private static double rate(Target target, String command, long requests) {
    List<String> arguments = List.of(command.replace("#", "__rand_int__").split(" ", -1));
    return CommandGroupLoad.run(target, arguments, PIPELINE, requests).perSecond();
  }
}
