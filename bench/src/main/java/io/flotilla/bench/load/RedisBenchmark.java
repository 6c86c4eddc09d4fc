package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Target;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Runs redis-benchmark to generate and measure load. */
public final class RedisBenchmark {
  private static final Duration TIMEOUT = Duration.ofMinutes(9);

  private RedisBenchmark() {}

  public static Sample run(Target target, Load load, long requests) {
    String test = load.kind().name().toLowerCase(Locale.ROOT);
    List<String> command =
        new ArrayList<>(
            List.of(
                RedisPrograms.tool("redis-benchmark"),
                "-t",
                test,
                "-c",
                Integer.toString(load.clients()),
                "-P",
                Integer.toString(load.pipeline()),
                "-d",
                Integer.toString(load.valueBytes()),
                "-r",
                Integer.toString(load.keys()),
                "-n",
                Long.toString(requests),
                "--csv"));
    command.addAll(target.connectionOptions());
    if (target.clustered()) {
      command.add("--cluster");
    }
    return parse(load.kind().name(), Subprocesses.run(TIMEOUT, Path.of("."), command));
  }

  /**
   * Parses a test's CSV line, with columns test, rps, avg, min, p50, p95, p99, max. Fails if the
   * server returned errors, which would invalidate the rate.
   */
  static Sample parse(String test, String output) {
    if (output.contains("Error from server")) {
      throw new BenchException("redis-benchmark received error replies: " + firstError(output));
    }
    for (String line : output.lines().toList()) {
      // The test's name is the command, whose arguments can contain commas and quotes.
      String prefix = "\"" + test + "\"";
      String[] cells =
          line.startsWith(prefix)
              ? line.substring(prefix.length()).replace("\"", "").split(",", -1)
              : new String[0];
      if (cells.length == 8) {
        return new Sample(
            Double.parseDouble(cells[1]),
            Double.parseDouble(cells[4]),
            Double.parseDouble(cells[6]),
            Double.parseDouble(cells[7]));
      }
    }
    throw new BenchException("redis-benchmark printed no result for " + test + ": " + output);
  }

  private static String firstError(String output) {
    return output.lines().filter(l -> l.contains("Error from server")).findFirst().orElse("");
  }
}
