package io.flotilla.testing.redis;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** A redis-server process on a loopback port, without periodic snapshots. */
public final class RedisProcess implements AutoCloseable {
  /** The distance of a Redis Cluster node's bus port from its client port. */
  public static final int BUS_OFFSET = 10_000;

  private static final String PROGRAM = "redis-server";
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private final ProcessBuilder builder;
  private final Path log;
  private final int port;
  private Process process;

  /**
   * Starts a server and waits until it has loaded its data.
   *
   * @param program the executable, after any wrapper such as setsid
   * @param directory the directory for the data and for redis.log
   */
  public RedisProcess(List<String> program, Path directory, int port, List<String> options) {
    List<String> command = new ArrayList<>(program);
    Collections.addAll(command, "--bind", "127.0.0.1", "--port", Integer.toString(port));
    Collections.addAll(command, "--save", "", "--dir", directory.toString());
    command.addAll(options);
    this.port = port;
    log = directory.resolve("redis.log");
    builder = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile());
    launch();
  }

  /** Starts the redis-server on the PATH, on a free port. */
  public static RedisProcess start(Path directory, String... options) {
    return start(Path.of(PROGRAM), directory, List.of(options));
  }

  /** Starts this program on a free port. */
  public static RedisProcess start(Path program, Path directory, List<String> options) {
    return new RedisProcess(
        List.of(program.toString()), directory, TestPorts.ranges(1, 0, BUS_OFFSET), options);
  }

  /** Whether redis-server is on the PATH. */
  public static boolean isInstalled() {
    return findOnPath(PROGRAM).isPresent();
  }

  /**
   * Returns the program for tests that support several versions: the one that {@code
   * FLOTILLA_REDIS_SERVER} names, or else the first redis-server or valkey-server on the PATH.
   */
  public static Optional<Path> selectedProgram() {
    String named = System.getenv().getOrDefault("FLOTILLA_REDIS_SERVER", "");
    return named.isEmpty() ? findOnPath(PROGRAM, "valkey-server") : Optional.of(Path.of(named));
  }

  private static Optional<Path> findOnPath(String... names) {
    return Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
        .flatMap(directory -> Stream.of(names).map(name -> Path.of(directory, name)))
        .filter(Files::isExecutable)
        .findFirst();
  }

  public int port() {
    return port;
  }

  public ProcessHandle handle() {
    return process.toHandle();
  }

  /** Makes a server in cluster mode the owner of all slots, and waits until it serves them. */
  public void serveAllSlots() {
    // A server that has loaded keys or its cluster configuration refuses this, and has its slots.
    await(reply -> true, "CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await(reply -> reply.contains("cluster_state:ok"), "CLUSTER", "INFO");
  }

  /** Kills the process if it still runs, and starts it again on the same port and files. */
  public void restart() {
    close();
    launch();
  }

  private void launch() {
    try {
      process = builder.start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    await(reply -> !reply.startsWith("-LOADING"), "PING");
  }

  /** Repeats a command until its reply is the expected one. Kills the server on a timeout. */
  private void await(Predicate<String> expected, String... command) {
    long startNanos = System.nanoTime();
    String last;
    do {
      try (RespSocket connection = new RespSocket(port, TestTimeouts.WAIT)) {
        last = connection.call(command);
        if (expected.test(last)) {
          return;
        }
      } catch (IOException e) {
        last = e.toString();
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    } while (process.isAlive() && System.nanoTime() - startNanos < TestTimeouts.WAIT.toNanos());
    close();
    throw new IllegalStateException("redis-server did not become ready: " + last + "; see " + log);
  }

  /** Kills the process and waits until it has exited. */
  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
