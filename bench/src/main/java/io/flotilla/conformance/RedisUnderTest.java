package io.flotilla.conformance;

import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A real redis-server, standalone or as a single-node cluster. It is the baseline for which tests
 * can pass.
 */
final class RedisUnderTest implements ServerUnderTest {
  private final RedisProcess process;

  private RedisUnderTest(RedisProcess process) {
    this.process = process;
    Runtime.getRuntime().addShutdownHook(new Thread(this::close, "stop-redis"));
  }

  static RedisUnderTest start(Path work, Mode mode) {
    try {
      Path directory = Files.createTempDirectory(Files.createDirectories(work), "redis-");
      String cluster = mode == Mode.CLUSTER ? "yes" : "no";
      RedisUnderTest redis =
          new RedisUnderTest(
              RedisProcess.start(
                  directory, "--cluster-enabled", cluster, "--enable-debug-command", "yes"));
      if (mode == Mode.CLUSTER) {
        redis.process.serveAllSlots();
      }
      return redis;
    } catch (IOException | UncheckedIOException | IllegalStateException e) {
      throw new ConformanceException("cannot run redis-server: " + e, e);
    }
  }

  @Override
  public Endpoint endpoint() {
    return new Endpoint("127.0.0.1", process.port());
  }

  @Override
  public void close() {
    process.close();
  }
}
