package io.flotilla.chaos.follow;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import redis.clients.jedis.exceptions.JedisConnectionException;

/** A source process: the program in FLOTILLA_REDIS_SERVER, or redis-server. */
final class Source implements AutoCloseable {
  final int port;
  private final Path directory;
  private final RedisProcess process;

  Source(Path parent, String... options) throws IOException {
    List<String> all =
        new ArrayList<>(List.of("--repl-diskless-sync", "yes", "--repl-diskless-sync-delay", "0"));
    all.addAll(List.of(options));
    directory = Files.createTempDirectory(parent, "redis");
    process = RedisProcess.start(RedisProcess.selectedProgram().orElseThrow(), directory, all);
    port = process.port();
  }

  /** Starts a server from a file, which it can rewrite. */
  Source(Path configuration, List<String> options) {
    directory = requireNonNull(configuration.getParent());
    process =
        new RedisProcess(
            List.of(
                RedisProcess.selectedProgram().orElseThrow().toString(), configuration.toString()),
            directory,
            TestPorts.one(),
            Stream.concat(options.stream(), Stream.of("--repl-diskless-sync-delay", "0")).toList());
    port = process.port();
  }

  static boolean isAvailable() {
    return RedisProcess.selectedProgram().isPresent();
  }

  String log() throws IOException {
    return Files.readString(directory.resolve("redis.log"));
  }

  String url() {
    return "redis://127.0.0.1:" + port;
  }

  String call(String command, String... more) {
    try (Client client = new Client(port)) {
      return client.call(command, more);
    }
  }

  boolean supports(String command) {
    return !call("COMMAND INFO", command).equals("[nil]");
  }

  /** Waits until the reply to a command contains this text. */
  void await(String command, String expected) {
    Awaitility.await()
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(call(command)).contains(expected));
  }

  Map<String, String> content() {
    try (Client client = new Client(port)) {
      return client.content();
    }
  }

  /** Saves the data, and starts again with the same arguments. */
  void restart() {
    try (Client client = new Client(port)) {
      client.call("SHUTDOWN SAVE NOW");
    } catch (JedisConnectionException closed) {
      Awaitility.await("redis-server exits").until(() -> !process.handle().isAlive());
    }
    process.restart();
  }

  /** Shuts down gracefully, which waits for replicas from Redis 7.0 on, and starts without data. */
  void restartEmpty() throws IOException {
    if (supports("FUNCTION")) {
      call("CONFIG SET shutdown-timeout 3600");
    }
    process.handle().destroy();
    Awaitility.await("redis-server exits").until(() -> !process.handle().isAlive());
    process.restart();
  }

  @Override
  public void close() {
    process.close();
  }
}
