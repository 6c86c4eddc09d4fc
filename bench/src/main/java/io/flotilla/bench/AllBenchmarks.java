package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.RunIdentity;
import io.flotilla.bench.server.StolenTime;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Runs every benchmark that docs/performance.md shows and collects the results in one {@link
 * RunFile}. Each benchmark runs in a new JVM, because some measure code in their own process.
 */
@Command(
    name = "all",
    description = "Run every benchmark of the performance page into one JSON file.")
final class AllBenchmarks implements Callable<Integer> {
  /** More than twice the duration of the longest benchmark. */
  private static final Duration TIMEOUT = Duration.ofMinutes(30);

  /** Time for a benchmark to stop its servers after SIGTERM. */
  private static final Duration STOP_TIMEOUT = Duration.ofMinutes(1);

  /** A benchmark's name and its arguments for {@code bin/bench}. */
  record Step(String name, List<String> arguments) {
    static Step of(String line) {
      List<String> arguments = List.of(line.split(" ", -1));
      return new Step(arguments.getFirst(), arguments);
    }
  }

  /** Each step has at least three rounds, without which its results cannot be published. */
  static final List<Step> STEPS =
      List.of(
          Step.of("shards --seconds 2 --warm-up 80"),
          Step.of(
              "latency --delay 2 --rates 1000,5000,10000,20000 --seconds 2"
                  + " --only leader.[SG]ET.[0-9]|ET.1000/"),
          Step.of("dataset --seconds 3"),
          Step.of("scale-out --seconds 2 --warm-up 30 --row-warm-up 3"),
          Step.of("transactions"),
          Step.of("failover --kills 15"),
          Step.of("elections --no-overload --warm-up 20 --freezes 9"),
          Step.of("start"),
          Step.of("idle --rounds 3 --warm-up 60 --seconds 5"));

  @Option(
      names = "--file",
      paramLabel = "FILE",
      description =
          "The JSON file, relative to the repository's root. An existing file is updated if it"
              + " is from this machine and build. Default: a new file in bench/results.")
  private @Nullable Path file;

  @Parameters(paramLabel = "NAME", description = "Run only these benchmarks. Default: all.")
  private List<String> names = new ArrayList<>();

  @Override
  public Integer call() {
    List<Step> steps = select(names);
    Path path = file != null ? file : Report.newFile(Path.of("bench/results"), "all");
    return run(steps, RunFile.open(path, HostInfo.properties()), AllBenchmarks::runInNewJvm);
  }

  /** Returns the named steps, or all steps if there are no names. */
  static List<Step> select(List<String> names) {
    List<String> known = STEPS.stream().map(Step::name).toList();
    for (String name : names) {
      if (!known.contains(name)) {
        throw new BenchException(
            "unknown benchmark " + name + "; choose from: " + String.join(", ", known));
      }
    }
    return STEPS.stream().filter(step -> names.isEmpty() || names.contains(step.name())).toList();
  }

  /**
   * Runs all steps, even after a failure, and returns the exit code.
   *
   * @param runner returns a step's {@link Report} as JSON, or throws {@link BenchException}
   */
  static int run(List<Step> steps, RunFile results, Function<Step, JsonNode> runner) {
    List<String> failed = new ArrayList<>();
    for (Step step : steps) {
      ObjectNode entry = JsonNodeFactory.instance.objectNode();
      step.arguments().forEach(entry.putArray("arguments")::add);
      Instant start = Instant.now();
      entry.put("time", start.toString());
      StolenTime before = StolenTime.now();
      try {
        JsonNode report = runner.apply(step);
        RunIdentity.requireSame("the result", report.path("machine"), results.machine());
        entry.set("machine", report.get("machine"));
        entry.put("load_before", report.path("machine").path("load before").asString(""));
        entry.set("flags", report.get("flags"));
        entry.set("rows", report.get("rows"));
      } catch (BenchException e) {
        System.err.println("bench: " + step.name() + " failed: " + e.getMessage());
        entry.put("error", e.getMessage());
        failed.add(step.name());
      }
      long seconds = Duration.between(start, Instant.now()).toSeconds();
      entry.put("seconds", seconds);
      entry.put("stolen_percent", before.percentUntil(StolenTime.now()));
      results.put(step.name(), entry);
      System.out.printf("%s took %s s; updated %s%n%n", step.name(), seconds, results.path());
    }
    if (failed.isEmpty()) {
      return 0;
    }
    System.err.printf(
        "bench: %s of %s benchmarks failed; rerun them with: bin/bench all --file %s %s%n",
        failed.size(), steps.size(), results.path(), String.join(" ", failed));
    return 1;
  }

  private static JsonNode runInNewJvm(Step step) {
    try {
      Path directory = Files.createTempDirectory("flotilla-bench-report-");
      directory.toFile().deleteOnExit();
      List<String> command = new ArrayList<>();
      command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
      command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
      command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
      command.addAll(step.arguments());
      command.addAll(List.of("--results", directory.toString()));
      await(new ProcessBuilder(command).inheritIO().start());
      try (Stream<Path> files = Files.list(directory)) {
        Path report = files.findFirst().orElseThrow(() -> new BenchException("no results written"));
        report.toFile().deleteOnExit();
        return JsonMapper.shared().readTree(Files.readString(report));
      }
    } catch (IOException | JacksonException e) {
      throw new BenchException(e.toString(), e);
    }
  }

  private static void await(Process benchmark) {
    Thread onSignal = new Thread(() -> stop(benchmark), "bench-stop");
    Runtime.getRuntime().addShutdownHook(onSignal);
    if (!exitsWithin(benchmark, TIMEOUT)) {
      stop(benchmark);
      throw new BenchException("timed out after " + TIMEOUT.toMinutes() + " minutes");
    }
    // Throws during a shutdown, which ends the run instead of starting the next benchmark.
    Runtime.getRuntime().removeShutdownHook(onSignal);
    if (benchmark.exitValue() != 0) {
      throw new BenchException("exit code " + benchmark.exitValue());
    }
  }

  /** Sends SIGTERM first, because only the benchmark can find and stop its nodes. */
  private static void stop(Process benchmark) {
    benchmark.destroy();
    if (!exitsWithin(benchmark, STOP_TIMEOUT)) {
      benchmark.destroyForcibly();
    }
  }

  private static boolean exitsWithin(Process process, Duration timeout) {
    try {
      return process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while waiting for a benchmark", e);
    }
  }
}
