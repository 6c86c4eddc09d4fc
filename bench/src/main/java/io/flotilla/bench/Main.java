package io.flotilla.bench;

import io.flotilla.bench.publish.PublishCommand;
import io.flotilla.bench.server.BenchException;
import io.flotilla.testing.launch.LaunchException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Entry point of {@code bin/bench}. Runs the named benchmark, or the main table by default. */
@Command(
    name = "bench",
    description = "Benchmark Flotilla against redis-server on this host, in the same run.",
    mixinStandardHelpOptions = true,
    scope = CommandLine.ScopeType.INHERIT,
    subcommands = {
      AllBenchmarks.class,
      PublishCommand.class,
      AgainstBenchmark.class,
      FailoverBenchmark.class,
      ElectionsBenchmark.class,
      StartBenchmark.class,
      IdleBenchmark.class,
      DatasetBenchmark.class,
      TailBenchmark.class,
      ShardsBenchmark.class,
      LatencyBenchmark.class,
      ScaleOutBenchmark.class,
      CapacityBenchmark.class,
      RestoreBenchmark.class,
      ReplicaBenchmark.class,
      TransactionsBenchmark.class,
      ApplicationsBenchmark.class,
      EverydayBenchmark.class,
      SearchBenchmark.class,
      ColdBenchmark.class,
      RestartBenchmark.class,
      JmhBenchmark.class
    })
public final class Main implements Callable<Integer> {
  @Mixin private TableBenchmark table = new TableBenchmark();

  Main() {}

  @Override
  public Integer call() {
    return table.call();
  }

  /** Runs one benchmark. Exits with 0 if the measurement completed, whatever the results. */
  public static void main(String[] arguments) {
    CommandLine line = new CommandLine(new Main());
    line.setExecutionExceptionHandler((e, at, parsed) -> {
      if (e instanceof BenchException || e instanceof LaunchException) {
        System.err.println("bench: " + e.getMessage());
      } else {
        e.printStackTrace();
      }
      return 1;
    });
    System.exit(line.execute(arguments));
  }
}
