package io.flotilla.bench;

import io.flotilla.bench.load.ApplicationProcess;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.NodeCounts;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.node.ObjectNode;

/** Measures unmodified libraries with their default options on Redis, one shard and three. */
@Command(
    name = "applications",
    description =
        "Measure BullMQ, Bull, Sidekiq, rate-limiter-flexible and Spring Session. Requires npm and Ruby.")
final class ApplicationsBenchmark implements Callable<Integer> {
  private static final Duration INSTALL_TIMEOUT = Duration.ofMinutes(10);
  private static final String NODE_LOADS = "target/applications/loads.js";
  private static final String JAVA =
      Path.of(System.getProperty("java.home"), "bin", "java").toString();

  private record Application(String name, List<String> command) {
    @Override
    public String toString() {
      return name;
    }
  }

  private static final List<Application> APPLICATIONS =
      List.of(
          new Application("BullMQ", List.of("node", NODE_LOADS, "jobs")),
          new Application("Bull", List.of("node", NODE_LOADS, "bull")),
          new Application("Sidekiq", List.of("ruby", "bench/applications/sidekiq_load.rb")),
          new Application("rate-limiter-flexible", List.of("node", NODE_LOADS, "limits")),
          new Application(
              "Spring Session",
              List.of(
                  JAVA,
                  "-XX:+UseSerialGC",
                  "-cp",
                  "target/applications/jars/*",
                  "bench/applications/SessionLoad.java")));

  @Mixin private Options options = new Options();
  @Mixin private LoadFilter only = new LoadFilter();

  @Override
  public Integer call() throws IOException {
    Subprocesses.run(INSTALL_TIMEOUT, Path.of("."), List.of("bench/applications/install"));
    Report report =
        new Report("applications", Map.of("rounds", Integer.toString(options.rounds())));
    report.flag("quick", options.quick());
    report.flag("seconds per measurement", options.measure().toMillis() / 1e3);
    report.flag("seconds of warm-up", warmUp().toSeconds());
    try (Workspace workspace = new Workspace();
        RedisTarget redis = RedisTarget.aofAlways(workspace);
        FlotillaTarget one = FlotillaTarget.startPlain(workspace, 1);
        FlotillaTarget three = FlotillaTarget.startPlain(workspace, 3)) {
      one.awaitHealthy();
      three.awaitHealthy();
      for (Application each : only.apply(APPLICATIONS)) {
        Series ofRedis = new Series(redis);
        Series ofOne = new Series(one);
        List<Series> all = List.of(ofRedis, ofOne, new Series(three));
        measure(each, all);
        for (Series series : all) {
          series.writeTo(report.row().put("load", each.name()), ofRedis, ofOne);
        }
      }
    }
    report.printRows(
        "load",
        "target",
        "per_second",
        "ratio_to_redis",
        "ratio_to_one_shard",
        "entries_per_operation",
        "errors");
    report.write(options.results());
    return 0;
  }

  /** For each application on each cluster. Redis needs none. */
  private Duration warmUp() {
    return options.warmUpOr(Duration.ofSeconds(options.quick() ? 1 : 40));
  }

  private void measure(Application application, List<Series> all) throws IOException {
    try (ApplicationProcess process =
        new ApplicationProcess(application.name(), application.command())) {
      for (Series each : all) {
        if (each.target instanceof FlotillaTarget) {
          each.errors += process.run(each.port, warmUp()).errors();
        }
      }
      for (int round = 0; round < options.rounds(); round++) {
        for (Series each : all) {
          each.measure(process, options.measure());
        }
      }
    }
  }

  /** The rounds of one application on one server. */
  private static final class Series {
    private final Target target;
    private final int port;
    private final Rounds figures = new Rounds();
    private final List<Double> rates = new ArrayList<>();
    private long errors;

    Series(Target target) {
      this.target = target;
      this.port =
          target instanceof FlotillaTarget cluster
              ? cluster.plainPort(cluster.leaderOf(0))
              : target.port();
    }

    void measure(ApplicationProcess process, Duration duration) throws IOException {
      double before = entries();
      ApplicationProcess.Result result = process.run(port, duration);
      errors += result.errors();
      rates.add(result.perSecond());
      figures.add("per_second", result.perSecond());
      if (target instanceof FlotillaTarget) {
        figures.add("entries_per_operation", (entries() - before) / result.operations());
      }
    }

    private double entries() {
      return target instanceof FlotillaTarget cluster
          ? NodeCounts.entries(cluster, cluster.processes())
          : 0;
    }

    void writeTo(ObjectNode row, Series redis, Series oneShard) {
      row.put("target", target.name()).put("errors", errors);
      row.put("ratio_to_redis", ratioTo(redis)).put("ratio_to_one_shard", ratioTo(oneShard));
      figures.writeTo(row);
    }

    private double ratioTo(Series other) {
      return Report.median(
          IntStream.range(0, rates.size())
              .mapToObj(i -> rates.get(i) / other.rates.get(i))
              .toList());
    }
  }
}
