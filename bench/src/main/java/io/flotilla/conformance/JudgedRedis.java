package io.flotilla.conformance;

import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** A real redis-server as a cluster of one node: what passes on it is what can pass. */
final class JudgedRedis implements JudgedServer {
  /** A new master serves after two seconds. */
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Duration PAUSE = Duration.ofMillis(100);

  private final Process process;
  private final Endpoint endpoint;

  private JudgedRedis(Process process, Endpoint endpoint) {
    this.process = process;
    this.endpoint = endpoint;
    Runtime.getRuntime().addShutdownHook(new Thread(this::close, "stop-redis"));
  }

  static JudgedRedis start(Path work) {
    Endpoint endpoint = new Endpoint("127.0.0.1", TestPorts.one());
    try {
      Path directory = Files.createTempDirectory(Files.createDirectories(work), "redis-");
      Files.writeString(
          directory.resolve("redis.conf"),
          """
          bind 127.0.0.1
          port %s
          cluster-enabled yes
          cluster-port %s
          enable-debug-command yes
          save ""
          """
              .formatted(endpoint.port(), TestPorts.one()));
      Path log = directory.resolve("redis.log");
      JudgedRedis redis =
          new JudgedRedis(
              new ProcessBuilder("redis-server", "redis.conf")
                  .directory(directory.toFile())
                  .redirectErrorStream(true)
                  .redirectOutput(log.toFile())
                  .start(),
              endpoint);
      long began = System.nanoTime();
      while (!endpoint.ask("DEL k1").startsWith(":")) {
        if (System.nanoTime() - began > PATIENCE.toNanos()) {
          throw new ConformanceException("redis-server does not serve: see " + log);
        }
        String unused = endpoint.ask("CLUSTER ADDSLOTSRANGE 0 16383");
        Thread.sleep(PAUSE);
      }
      return redis;
    } catch (IOException e) {
      throw new ConformanceException("redis-server cannot be run: " + e, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new ConformanceException("interrupted", e);
    }
  }

  @Override
  public Endpoint leader() {
    return endpoint;
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
