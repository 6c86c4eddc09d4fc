package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A program of bench/applications. For each input line "PORT MILLIS", it runs its load and prints
 * "OPERATIONS MILLIS ERRORS". One process serves all rounds, so its code stays compiled.
 */
public final class ApplicationProcess implements AutoCloseable {
  /** The time for starting, connecting and completing a round's last operations. */
  private static final Duration GRACE = Duration.ofMinutes(2);

  /** The outcome of one round. */
  public record Result(long operations, long millis, long errors) {
    public double perSecond() {
      return operations * 1e3 / millis;
    }
  }

  private final String name;
  private final Process process;

  public ApplicationProcess(String name, List<String> command) throws IOException {
    this.name = name;
    this.process =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  /** Runs one round against a local port. */
  public Result run(int port, Duration duration) throws IOException {
    process
        .outputWriter(StandardCharsets.UTF_8)
        .append(port + " " + duration.toMillis() + "\n")
        .flush();
    CompletableFuture<?> timeout =
        CompletableFuture.runAsync(
            this::close,
            CompletableFuture.delayedExecutor(
                duration.plus(GRACE).toMillis(), TimeUnit.MILLISECONDS));
    String line = process.inputReader(StandardCharsets.UTF_8).readLine();
    timeout.cancel(false);
    if (line == null || !line.matches("\\d+ \\d+ \\d+")) {
      throw new BenchException(
          name + (line == null ? " has exited or timed out" : " printed: " + line));
    }
    String[] fields = line.split(" ", -1);
    return new Result(
        Long.parseLong(fields[0]), Long.parseLong(fields[1]), Long.parseLong(fields[2]));
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
