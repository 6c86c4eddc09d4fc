package io.flotilla.chaos.follow;

import static io.flotilla.chaos.cluster.ManualPages.commands;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the migration commands of the README and the guide in a shell, while an application writes.
 * Only the addresses differ from the pages: the source's is replaced, and {@code up} gets a port.
 */
@Tag("cluster")
final class MigrationManualTest {
  private static final String DOCUMENTED_URL = "redis://old-redis:6379";
  private static final Pattern NEW_ADDRESS =
      Pattern.compile("Switch the clients now to the plain port.*\n +127\\.0\\.0\\.1:(\\d+)");

  /** {@code up --plain} restarts three running nodes, one at a time. */
  private static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(5);

  @TempDir Path directory;
  private final List<FollowProcess> started = new ArrayList<>();
  private final int port = TestPorts.plainCluster(3);

  @BeforeEach
  void installLauncher() throws IOException {
    assumeTrue(Source.isAvailable(), "redis-server is not installed");
    Files.createSymbolicLink(
        Files.createDirectory(directory.resolve("bin")).resolve("flotilla"), Launcher.path());
  }

  @AfterEach
  void stopProcesses() throws IOException {
    for (FollowProcess process : started) {
      process.close();
    }
    if (Files.exists(directory.resolve(".flotilla/cluster.json"))) {
      Launcher.Result down = Launcher.run(directory, "down", "--force");
      assertThat(down.exitCode()).as(down.output()).isZero();
    }
  }

  @Test
  void readmeLosesNoWriteAfterItsQuickStart() throws IOException {
    List<String> migration = commands("README.md", "## Migrate from Redis");
    try (Source source = new Source(directory)) {
      start(commands("README.md", "# Flotilla").getFirst(), source).awaitExit(0);
      assertThat(start(migration.getLast(), source).awaitExit(1))
          .as("a cut-over before the cluster has plain ports")
          .contains("no-plain-port", "flotilla up --plain");

      migrate(migration, source);
    }
  }

  @Test
  void guideLosesNoWrite() throws IOException {
    try (Source source = new Source(directory)) {
      migrate(commands("docs/migrating-from-redis.md", "## Migrate a running server"), source);
    }
  }

  private void migrate(List<String> commands, Source source) throws IOException {
    try (OrderWriter application = new OrderWriter(source.port)) {
      for (String command : commands) {
        application.awaitMoreOrders();
        FollowProcess process = start(command, source);
        if (command.endsWith("--confirm")) {
          process.awaitOutput("Type yes");
          application.awaitMoreOrders();
          try (OutputStream keyboard = process.process().getOutputStream()) {
            keyboard.write("yes\n".getBytes(UTF_8));
          }
        }
        if (command.endsWith(DOCUMENTED_URL)) {
          process.awaitOutput("Caught up");
        } else {
          Awaitility.await(command)
              .atMost(COMMAND_TIMEOUT)
              .until(() -> !process.process().isAlive());
          process.awaitExit(0);
        }
      }
      Matcher address = NEW_ADDRESS.matcher(started.getLast().output());
      assertThat(address.find()).as("the last command prints the new addresses").isTrue();

      application.switchAfterRefusal(Integer.parseInt(address.group(1)));
      application.awaitMoreOrders();
      application.stopAndVerify();
    }
  }

  private FollowProcess start(String documented, Source source) throws IOException {
    String command =
        documented
            .replace(DOCUMENTED_URL, source.url())
            .replace("flotilla up", "flotilla up --port " + port);
    assertThat(command).as("a command must use this test's servers").isNotEqualTo(documented);
    Path log = Files.createTempFile(directory, "command", ".log");
    ProcessBuilder shell =
        new ProcessBuilder("sh", "-c", "PATH=\"$PWD/bin:$PATH\"; exec " + command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    List.of("FLOTILLA_DIR", "FLOTILLA_ENDPOINTS", "FLOTILLA_TOKEN")
        .forEach(shell.environment()::remove);
    started.add(new FollowProcess(shell.start(), log));
    return started.getLast();
  }
}
