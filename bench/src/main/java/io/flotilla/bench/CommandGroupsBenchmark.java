package io.flotilla.bench;

import io.flotilla.bench.load.CommandGroupLoad;
import io.flotilla.bench.load.Sample;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Compares one command from each command group on a three-node shard with redis-server using {@code
 * appendfsync always}. The servers alternate within each round, and the ratio is that of the
 * medians.
 */
@Command(
    name = "families",
    description =
        "Compare LPUSH, LRANGE, HSET, SADD, SPOP, ZADD, XADD and MSET with redis-server"
            + " (appendfsync always).")
final class CommandGroupsBenchmark implements Callable<Integer> {
  /** Requests in the first run, which calibrates the length of later runs. */
  private static final long FIRST_REQUESTS = 5_000;

  @Mixin private Options options = new Options();

  @Option(
      names = "--pipeline",
      paramLabel = "LIST",
      split = ",",
      description = "Pipeline depths, separated by commas. Default: ${DEFAULT-VALUE}.",
      defaultValue = "1,16")
  private List<Integer> pipelines = List.of(1, 16);

  private final Map<String, Double> rates = new HashMap<>();

  @Override
  public Integer call() {
    RedisPrograms.requireInstalled();
    Report report = new Report("families", options.flags());
    List<List<String>> table = new ArrayList<>();
    table.add(List.of("load", "flotilla-1", "p50 ms", "p99 ms", "redis-aof", "its p50", "ratio"));
    try (Workspace workspace = new Workspace();
        Target aof = RedisTarget.aofAlways(workspace);
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1)) {
      System.out.println(aof.name() + ": " + aof.description());
      System.out.println(flotilla.name() + ": " + flotilla.description());
      flotilla.awaitHealthy();
      warmUp(flotilla);
      for (int pipeline : pipelines) {
        for (CommandGroupLoad.Kind kind : CommandGroupLoad.Kind.values()) {
          measure(new CommandGroupLoad(kind, pipeline), flotilla, aof, report, table);
        }
      }
    }
    System.out.println();
    Report.print(table);
    report.write(options.results());
    return 0;
  }

  /** Cycles through the commands, so that the first rows do not measure a cold JVM. */
  private void warmUp(Target flotilla) {
    CommandGroupLoad.Kind[] kinds = CommandGroupLoad.Kind.values();
    long warm = System.nanoTime() + options.warmUp().toNanos();
    for (int i = 0; System.nanoTime() < warm; i++) {
      CommandGroupLoad load = new CommandGroupLoad(kinds[i % kinds.length], pipelines.getFirst());
      run(flotilla, load, Duration.ofSeconds(1));
    }
  }

  private void measure(
      CommandGroupLoad load, Target flotilla, Target aof, Report report, List<List<String>> table) {
    long warm = System.nanoTime() + options.rowWarmUp().toNanos();
    do { // keeps JIT recompilation for a new load out of the result
      run(flotilla, load, options.measure());
    } while (System.nanoTime() < warm);
    List<Sample> ours = new ArrayList<>();
    List<Sample> theirs = new ArrayList<>();
    for (int round = 0; round < options.rounds(); round++) {
      ours.add(run(flotilla, load, options.measure()));
      theirs.add(run(aof, load, options.measure()));
    }
    Sample our = Sample.median(ours);
    Sample their = Sample.median(theirs);
    double ratio = our.perSecond() / their.perSecond();
    addRow(report, load, flotilla, ours);
    addRow(report, load, aof, theirs);
    ObjectNode row = report.row();
    row.put("load", load.toString());
    row.put("target", flotilla.name());
    row.put("against", aof.name());
    row.put("value", ratio);
    table.add(
        List.of(
            load.toString(),
            Report.rate(our.perSecond()),
            Report.millis(our.p50Millis()),
            Report.millis(our.p99Millis()),
            Report.rate(their.perSecond()),
            Report.millis(their.p50Millis()),
            Report.ratio(ratio)));
    System.out.println(
        load
            + ": "
            + Report.rate(our.perSecond())
            + "/s, redis-aof "
            + Report.rate(their.perSecond())
            + "/s, ratio "
            + Report.ratio(ratio));
  }

  /**
   * Runs for about the given duration, using the previous run's rate to choose the request count.
   */
  private Sample run(Target target, CommandGroupLoad load, Duration duration) {
    String key = target.name() + " " + load;
    Double known = rates.get(key);
    if (known == null) {
      known = load.run(target, FIRST_REQUESTS).perSecond();
    }
    Sample sample =
        load.run(target, Math.max(FIRST_REQUESTS, (long) (known * duration.toMillis() / 1000)));
    rates.put(key, sample.perSecond());
    return sample;
  }

  private static void addRow(
      Report report, CommandGroupLoad load, Target target, List<Sample> samples) {
    Sample median = Sample.median(samples);
    ObjectNode row = report.row();
    row.put("load", load.toString());
    row.put("target", target.name());
    row.put("per_second", median.perSecond());
    row.put("p50_millis", median.p50Millis());
    row.put("p99_millis", median.p99Millis());
    row.put("max_millis", median.maxMillis());
    var all = row.putArray("all_per_second");
    samples.forEach(sample -> all.add(sample.perSecond()));
  }
}
