package io.flotilla.statemachine.transcripts;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * Test oracle: a local redis-server running as a single-node cluster that owns every slot, on free
 * ports, in a temporary directory, without persistence.
 *
 * <p>The program is the one that {@code FLOTILLA_REDIS_SERVER} names, or else redis-server or
 * valkey-server from the first directory of the PATH that has one.
 */
public final class RealRedis implements AutoCloseable {
  private static final String VARIABLE = "FLOTILLA_REDIS_SERVER";

  private final Process process;
  private final int port;
  private final Path directory;
  private final ServerVersion version;

  private RealRedis(Process process, int port, Path directory, boolean cluster) {
    this.process = process;
    this.port = port;
    this.directory = directory;
    try (RespConnection connection = await()) {
      connection.call("CONFIG", "SET", "notify-keyspace-events", "EA");
      if (cluster) {
        connection.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
        Awaitility.await()
            .atMost(TestTimeouts.WAIT)
            .until(() ->
                Notation.format(connection.call("CLUSTER", "INFO")).contains("cluster_state:ok"));
      }
      version = ServerVersion.ofInfo(Notation.inline(connection.call("INFO", "server")));
    }
  }

  /** Whether a server is installed or named. A wrong name fails a test instead of skipping it. */
  public static boolean isInstalled() {
    return program().isPresent();
  }

  /** The server program that the environment selects. */
  public static Optional<Path> program() {
    String named = System.getenv().getOrDefault(VARIABLE, "");
    if (!named.isEmpty()) {
      return Optional.of(Path.of(named));
    }
    return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(":", -1))
        .flatMap(directory ->
            Stream.of(Path.of(directory, "redis-server"), Path.of(directory, "valkey-server")))
        .filter(Files::isExecutable)
        .findFirst();
  }

  /** Starts the server that the environment selects. */
  public static RealRedis start() {
    return start(program().orElseThrow());
  }

  /** Starts a server and waits until it serves all slots. */
  public static RealRedis start(Path program) {
    return start(program, true);
  }

  /** Starts the server that the environment selects, without cluster mode. */
  public static RealRedis startStandalone() {
    return start(program().orElseThrow(), false);
  }

  private static RealRedis start(Path program, boolean cluster) {
    try {
      Path directory = Files.createTempDirectory("real-redis");
      int port = TestPorts.one();
      Process process =
          new ProcessBuilder(
                  program.toString(),
                  "--port",
                  String.valueOf(port),
                  "--bind",
                  "127.0.0.1",
                  "--cluster-enabled",
                  cluster ? "yes" : "no",
                  "--cluster-port",
                  String.valueOf(TestPorts.one()),
                  "--save",
                  "",
                  "--appendonly",
                  "no",
                  "--enable-debug-command",
                  "local",
                  "--dir",
                  directory.toString())
              .redirectErrorStream(true)
              .redirectOutput(directory.resolve("log").toFile())
              .start();
      return new RealRedis(process, port, directory, cluster);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private RespConnection await() {
    Awaitility.await()
        .atMost(TestTimeouts.WAIT)
        .ignoreException(UncheckedIOException.class)
        .until(() -> {
          if (!process.isAlive()) {
            return true;
          }
          try (RespConnection connection = connect()) {
            return Notation.format(connection.call("PING")).equals("PONG");
          }
        });
    if (!process.isAlive()) {
      throw new IllegalStateException("redis-server on port " + port + " has exited");
    }
    return connect();
  }

  /** The product and its version. */
  public ServerVersion version() {
    return version;
  }

  /** Whether the process still runs. */
  public boolean isAlive() {
    return process.isAlive();
  }

  /** Opens a new connection. */
  public RespConnection connect() {
    return new RespConnection(port);
  }

  /** This server as a transcript's subject, over RESP2 or RESP3. */
  public ServerSubject session(int protocol) {
    return new ServerSubject(port, protocol);
  }

  @Override
  public void close() {
    process.destroyForcibly();
    try {
      process.waitFor(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      try (var files = Files.walk(directory)) {
        files.sorted((a, b) -> b.compareTo(a)).forEach(path -> path.toFile().delete());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
