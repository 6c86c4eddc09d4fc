package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.local.NodeFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class PrepareCommandTest {
  @TempDir private Path directory = Path.of("");

  private String prepare(int exitCode, String arguments) {
    StringWriter text = new StringWriter();
    PrintWriter out = new PrintWriter(text, true);
    CliContext context =
        new CliContext(
            out,
            out,
            Map.of(),
            directory,
            Terminal.PLAIN,
            endpoint -> {
              throw new AssertionError("connected to " + endpoint);
            });
    assertThat(Flotilla.commandLine(context).execute(("prepare " + arguments).split(" ", -1)))
        .as(text::toString)
        .isEqualTo(exitCode);
    return text.toString();
  }

  private Path file(String name) {
    return directory.resolve("cluster").resolve(name);
  }

  private Map<String, String> settings(String host) {
    return NodeFile.read(file(host + "/node.yaml")).settings();
  }

  @Test
  void directoriesArePrivateAndShareOnlyTheClustersSecrets() throws IOException {
    assertThat(prepare(0, "10.0.0.1=ann's:#1 DB2.example [::2]=c --plain")).contains("init");

    assertThat(settings("10.0.0.1"))
        .containsEntry("node.zone", "ann's:#1")
        .containsEntry("listen.plain", "10.0.0.1:6380")
        .doesNotContainKey("advertise.plain");
    assertThat(settings("db2.example"))
        .containsEntry("listen.admin", "0.0.0.0:36379")
        .containsEntry("advertise.admin", "db2.example:36379")
        .doesNotContainKey("node.zone");
    assertThat(settings("::2")).containsEntry("listen.raft", "[::2]:16379");
    for (String secret :
        List.of("::2", "::2/admin.token", "::2/password", "::2/node.key", "certs")) {
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file(secret))))
          .as(secret)
          .endsWith("------");
    }
    assertThat(file("::2/admin.token")).hasSameBinaryContentAs(file("10.0.0.1/admin.token"));
    assertThat(Files.mismatch(file("::2/node.key"), file("10.0.0.1/node.key"))).isNotNegative();
    assertThat(Files.mismatch(file("::2/password"), file("::2/admin.token"))).isNotNegative();
    assertThat(file("::2")).isDirectoryNotContaining("glob:**ca.key");
  }

  @Test
  void laterNodeKeepsEditsAndARepetitionChangesNothing() throws IOException {
    prepare(0, "db1=a --port 7000");
    Files.writeString(file("db1/node.yaml"), "log:\n  format: json\n", StandardOpenOption.APPEND);
    String key = Files.readString(file("db1/node.key"));

    prepare(0, "db1=a --port 7000");
    assertThat(prepare(0, "10.0.0.2=b")).contains("node add 10.0.0.2:37000");

    assertThat(file("db1/node.key")).hasContent(key);
    assertThat(settings("10.0.0.2"))
        .containsEntry("node.name", "n2")
        .containsEntry("log.format", "json")
        .doesNotContainKey("advertise.client");
    assertThat(prepare(2, "db1=b")).contains("another zone");
    assertThat(prepare(2, "db3 --plain")).contains("Omit --plain");
  }

  @Test
  void lostNodeDirectoriesNeverLeadToAnotherToken() throws IOException {
    prepare(0, "db1");
    Files.move(file("db1"), directory.resolve("moved"));

    assertThat(prepare(2, "db2")).contains("Restore one of them");
  }

  @ParameterizedTest
  @CsvSource({
    "db1 db1, listed twice",
    "db1 db2:6379, without a port",
    "db1 0.0.0.0, wildcard",
    "db1 ../up, not a valid host",
    "db1 *.example, cannot be",
    "db1 --port 30000, --port",
    "db1 --set listen.client=db1:1, cannot change"
  })
  void badInputWritesNothing(String arguments, String message) {
    assertThat(prepare(2, arguments)).contains(message);
    assertThat(directory).isEmptyDirectory();
  }
}
