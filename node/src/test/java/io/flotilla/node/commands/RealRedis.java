package io.flotilla.node.commands;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assumptions;

/** A redis-server process on a free loopback port, for comparing replies. */
record RealRedis(Process process, int port) {
  private static final Path BINARY = Path.of("/usr/bin/redis-server");

  /** Starts a server and waits until it responds. Skips the test if Redis is not installed. */
  static RealRedis start(Path directory, String... options) throws IOException {
    Assumptions.assumeTrue(Files.isExecutable(BINARY), "redis-server is not installed");
    int port = TestPorts.one();
    List<String> command = new ArrayList<>(List.of(BINARY.toString(), "--bind", "127.0.0.1"));
    Collections.addAll(command, "--port", "" + port, "--save", "", "--dir", directory.toString());
    Collections.addAll(command, options);
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("log").toFile())
            .start();
    await()
        .ignoreExceptions()
        .until(() -> {
          try (RespClient client = new RespClient(port)) {
            return client.call("PING").equals("PONG");
          }
        });
    return new RealRedis(process, port);
  }

  void stop() throws InterruptedException {
    process.destroyForcibly();
    process.waitFor(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
  }
}
