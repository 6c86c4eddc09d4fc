package io.flotilla.statemachine.transcripts;

import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Test oracle: a local redis-server running as a single-node cluster that owns every slot, on free
 * ports, in a temporary directory, without persistence.
 */
public final class RealRedis implements AutoCloseable {
  private final RedisProcess process;
  private final Path directory;
  private final ServerVersion version;

  private RealRedis(RedisProcess process, Path directory) {
    this.process = process;
    this.directory = directory;
    try (RespConnection connection = connect()) {
      connection.call("CONFIG", "SET", "notify-keyspace-events", "EA");
      version = ServerVersion.ofInfo(Notation.inline(connection.call("INFO", "server")));
    }
  }

  /** Whether a server is installed or named. A wrong name fails a test instead of skipping it. */
  public static boolean isInstalled() {
    return program().isPresent();
  }

  /** The server program that the environment selects. */
  public static Optional<Path> program() {
    return RedisProcess.selectedProgram();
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
    return startStandalone(program().orElseThrow());
  }

  /** Starts a server without cluster mode. */
  public static RealRedis startStandalone(Path program) {
    return start(program, false);
  }

  private static RealRedis start(Path program, boolean cluster) {
    try {
      Path directory = Files.createTempDirectory("real-redis");
      RedisProcess process =
          RedisProcess.start(
              program,
              directory,
              List.of(
                  "--cluster-enabled", cluster ? "yes" : "no", "--enable-debug-command", "local"));
      if (cluster) {
        process.serveAllSlots();
      }
      return new RealRedis(process, directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The product and its version. */
  public ServerVersion version() {
    return version;
  }

  /** Whether the process still runs. */
  public boolean isAlive() {
    return process.handle().isAlive();
  }

  public int port() {
    return process.port();
  }

  /** Opens a new connection. */
  public RespConnection connect() {
    return new RespConnection(process.port());
  }

  /** This server as a transcript's subject, over RESP2 or RESP3. */
  public ServerSubject session(int protocol) {
    return new ServerSubject(process.port(), protocol);
  }

  @Override
  public void close() {
    process.close();
    try (var files = Files.walk(directory)) {
      files.sorted((a, b) -> b.compareTo(a)).forEach(path -> path.toFile().delete());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
