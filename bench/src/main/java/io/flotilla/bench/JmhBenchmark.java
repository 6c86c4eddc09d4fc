package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.results.Result;
import org.openjdk.jmh.results.RunResult;
import org.openjdk.jmh.runner.NoBenchmarksException;
import org.openjdk.jmh.runner.Runner;
import org.openjdk.jmh.runner.RunnerException;
import org.openjdk.jmh.runner.options.OptionsBuilder;
import org.openjdk.jmh.runner.options.TimeValue;
import org.openjdk.jmh.runner.options.VerboseMode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/**
 * Runs the benchmarks in {@code io.flotilla.bench.jmh}. Each gets its own JVM so that one
 * benchmark's JIT profile cannot affect the next.
 */
@Command(
    name = "jmh",
    description =
        "Run the JMH microbenchmarks of data structures and codecs (ns per request, key"
            + " or number).")
final class JmhBenchmark implements Callable<Integer> {
  private static final String PACKAGE = "io.flotilla.bench.jmh.";

  /**
   * Added to the flags from bin/bench. Preallocates the heap so that heap growth is not measured.
   */
  private static final String[] EXTRA_JVM_ARGS = {"-Xms512m"};

  @Mixin private Options options = new Options();

  @Parameters(
      index = "0",
      arity = "0..1",
      paramLabel = "PATTERN",
      description =
          "Run only benchmarks whose name matches this regular expression, for example"
              + " ShardEntries. Default: all.",
      defaultValue = ".")
  private String pattern = ".";

  @Override
  public Integer call() {
    Report report =
        new Report(
            "jmh",
            Map.of(
                "iterations, after as many to warm up",
                Integer.toString(iterations()),
                "seconds each",
                Double.toString(iteration().convertTo(TimeUnit.MILLISECONDS) / 1000.0)));
    List<List<String>> table = new ArrayList<>();
    table.add(List.of("benchmark", "ns", "+/-"));
    for (RunResult run : run()) {
      Result<?> result = run.getPrimaryResult();
      String name = run.getParams().getBenchmark().substring(PACKAGE.length());
      double nanos = result.getScore();
      double error = result.getScoreError(); // NaN if there are too few measurements
      table.add(List.of(name, nanos(nanos), Double.isNaN(error) ? "" : nanos(error)));
      ObjectNode row = report.row();
      row.put("benchmark", name).put("nanos", nanos);
      if (!Double.isNaN(error)) {
        row.put("error_nanos", error);
      }
    }
    Report.print(table);
    report.write(options.results());
    return 0;
  }

  private int iterations() {
    return options.quick() ? 1 : Math.max(5, options.rounds());
  }

  private TimeValue iteration() {
    return TimeValue.milliseconds(options.quick() ? 200 : 1000);
  }

  private Collection<RunResult> run() {
    try {
      return new Runner(
              new OptionsBuilder()
                  .include(PACKAGE.replace(".", "\\.") + ".*(" + pattern + ")")
                  .forks(1)
                  .jvmArgsAppend(EXTRA_JVM_ARGS)
                  .warmupIterations(iterations())
                  .warmupTime(iteration())
                  .measurementIterations(iterations())
                  .measurementTime(iteration())
                  .shouldFailOnError(true)
                  .verbosity(VerboseMode.SILENT)
                  .build())
          .run();
    } catch (NoBenchmarksException none) {
      throw new BenchException("no benchmark matches " + pattern, none);
    } catch (RunnerException failed) {
      throw new BenchException("JMH: " + failed.getMessage(), failed);
    }
  }

  private static String nanos(double nanos) {
    return String.format(Locale.ROOT, "%.1f", nanos);
  }
}
