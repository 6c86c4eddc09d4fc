package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.metadata.DataDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code flotilla node --check} finds what would prevent startup, and changes nothing. */
final class ConfigCheckTest {
  @TempDir Path root;

  private NodeConfig config(String yaml) throws ConfigException {
    return NodeConfig.parse("test.yaml", yaml.replace("ROOT", root.toString()));
  }

  @Test
  void validFileCreatesNothing() throws ConfigException {
    ConfigCheck.run(config("node: {name: n1, directory: ROOT/new/data}"));
    assertThat(root).isEmptyDirectory();
  }

  @Test
  void onlyNodeWithDataMayHaveControlCharactersInItsName() throws ConfigException, IOException {
    NodeConfig config =
        config(
            """
            node: {name: "a\\tb", directory: ROOT}
            cluster.members: ["a\\tb=127.0.0.1:36379"]
            """);
    assertThatThrownBy(() -> ConfigCheck.run(config)).hasMessageContaining("control characters");
    DataDirectory.open(root, "a\tb").close();
    ConfigCheck.run(config);
  }

  @Test
  void reportsEveryUnusableFile() throws ConfigException, IOException {
    Files.writeString(root.resolve("empty"), "\n");
    Files.writeString(root.resolve("bad.pem"), "not a certificate\n");
    NodeConfig config =
        config(
            """
            node: {name: n1, directory: ROOT/empty/data}
            client.password-file: ROOT/missing
            admin.token-file: ROOT/empty
            tls: {clients: required, certificate-file: ROOT/bad.pem, key-file: ROOT/bad.pem}
            """);
    assertThatThrownBy(() -> ConfigCheck.run(config))
        .isInstanceOfSatisfying(ConfigException.class, e -> assertThat(e.problems()).hasSize(4))
        .hasMessageContainingAll(
            "client.password-file", "admin.token-file", "tls.", "node.directory");
  }
}
