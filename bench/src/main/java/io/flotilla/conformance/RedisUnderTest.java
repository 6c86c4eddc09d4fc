package io.flotilla.conformance;

import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * A real redis-server, standalone or as a single-node cluster. It is the baseline for which tests
 * can pass.
 */
final class RedisUnderTest implements ServerUnderTest {
  /** A new master starts serving after two seconds. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final Duration PAUSE = Duration.ofMillis(100);

  private final Process process;
  private final Endpoint endpoint;

  private RedisUnderTest(Process process, Endpoint endpoint) {
    this.process = process;
    this.endpoint = endpoint;
    Runtime.getRuntime().addShutdownHook(new Thread(this::close, "stop-redis"));
  }

  static RedisUnderTest start(Path work, Mode mode) {
    Endpoint endpoint = new Endpoint("127.0.0.1", TestPorts.one());
    try {
      Path directory = Files.createTempDirectory(Files.createDirectories(work), "redis-");
      Files.writeString(
          directory.resolve("redis.conf"),
          """
          bind 127.0.0.1
          port %s
          cluster-enabled %s
          cluster-port %s
          enable-debug-command yes
          save ""
          """
              .formatted(endpoint.port(), mode == Mode.CLUSTER ? "yes" : "no", TestPorts.one()));
      Path log = directory.resolve("redis.log");
      RedisUnderTest redis =
          new RedisUnderTest(
              new ProcessBuilder("redis-server", "redis.conf")
                  .directory(directory.toFile())
                  .redirectErrorStream(true)
                  .redirectOutput(log.toFile())
                  .start(),
              endpoint);
      long startNanos = System.nanoTime();
      while (!endpoint.call("DEL k1").startsWith(":")) {
        if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
          throw new ConformanceException("redis-server did not become ready; see " + log);
        }
        if (mode == Mode.CLUSTER) {
          String unused = endpoint.call("CLUSTER ADDSLOTSRANGE 0 16383");
        }
        Thread.sleep(PAUSE);
      }
      return redis;
    } catch (IOException e) {
      throw new ConformanceException("cannot run redis-server: " + e, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new ConformanceException("interrupted", e);
    }
  }

  @Override
  public Endpoint endpoint() {
    return endpoint;
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
