package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;

/** A source process: the program in FLOTILLA_REDIS_SERVER, or redis-server. */
final class Source implements AutoCloseable {
  private static final String VARIABLE = "FLOTILLA_REDIS_SERVER";
  private static final int BUS_OFFSET = 10_000;

  final int port = TestPorts.ranges(1, 0, BUS_OFFSET);
  private final ProcessBuilder builder;
  private Process process;

  Source(Path parent, String... options) throws IOException {
    Path directory = Files.createTempDirectory(parent, "redis");
    List<String> command =
        new ArrayList<>(
            List.of(
                System.getenv().getOrDefault(VARIABLE, "redis-server"),
                "--bind",
                "127.0.0.1",
                "--port",
                "" + port,
                "--save",
                "",
                "--repl-diskless-sync",
                "yes",
                "--repl-diskless-sync-delay",
                "0"));
    command.addAll(List.of(options));
    builder =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("log").toFile());
    process = builder.start();
    await("PING", "PONG");
  }

  static boolean isAvailable() {
    return System.getenv(VARIABLE) != null || RedisServer.isInstalled();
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

  /** Shuts down gracefully, which waits for replicas from Redis 7.0 on, and starts without data. */
  void restartEmpty() throws IOException {
    if (supports("FUNCTION")) {
      call("CONFIG SET shutdown-timeout 3600");
    }
    process.destroy();
    Awaitility.await("redis-server exits").until(() -> !process.isAlive());
    process = builder.start();
    await("PING", "PONG");
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
