package io.flotilla.chaos.cluster;

import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestPorts;
import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * A real redis-server in cluster mode that owns all slots. Serves as the reference for validating
 * the harness.
 */
public final class RedisServer implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);
  private static final int BUS_OFFSET = 10_000;

  private final Path directory;
  private final List<String> options;
  private final int port;
  private Process process;

  private RedisServer(Path directory, int port, List<String> options) {
    this.directory = directory;
    this.port = port;
    this.options = options;
    this.process = launch();
  }

  public static boolean isInstalled() {
    return Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
        .anyMatch(d -> Files.isExecutable(Path.of(d, "redis-server")));
  }

  /** Starts a server in this directory with additional redis-server options. */
  public static RedisServer start(Path directory, String... options) throws IOException {
    int port = TestPorts.ranges(1, 0, BUS_OFFSET);
    RedisServer server = new RedisServer(directory, port, List.of(options));
    server.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    server.awaitServing();
    return server;
  }

  /** Starts a server that loads this directory's dump.rdb without modifying it. */
  public static RedisServer onDump(Path directory) throws IOException {
    return start(directory, "--save", "", "--cluster-require-full-coverage", "no");
  }

  private Process launch() {
    List<String> command =
        new ArrayList<>(
            List.of(
                "redis-server",
                "--port",
                Integer.toString(port),
                "--dir",
                directory.toString(),
                "--cluster-enabled",
                "yes"));
    command.addAll(options);
    try {
      Process started =
          new ProcessBuilder(command)
              .redirectErrorStream(true)
              .redirectOutput(directory.resolve("redis.log").toFile())
              .start();
      Awaitility.await("redis-server listens")
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .until(() -> call("PING").equals(new RespValue.Simple("PONG")));
      return started;
    } catch (IOException e) {
      throw new AssertionError("cannot start redis-server", e);
    }
  }

  private RespValue call(String... args) throws IOException {
    try (RespConnection connection = RespConnection.open("127.0.0.1", port, CALL_TIMEOUT)) {
      return connection.call(args);
    }
  }

  private void awaitServing() {
    Awaitility.await("redis-server serves all slots")
        .atMost(TIMEOUT)
        .ignoreExceptions()
        .until(() -> RespValue.text(call("CLUSTER", "INFO")).contains("cluster_state:ok"));
  }

  public InetSocketAddress address() {
    return InetSocketAddress.createUnresolved("127.0.0.1", port);
  }

  /** Sends SIGKILL and restarts from the files on disk. */
  public void killAndRestart() {
    kill();
    process = launch();
    awaitServing();
  }

  private void kill() {
    process.destroyForcibly();
    Awaitility.await("redis-server exits").atMost(TIMEOUT).until(() -> !process.isAlive());
  }

  @Override
  public void close() {
    kill();
  }
}
