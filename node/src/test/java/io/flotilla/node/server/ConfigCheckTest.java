package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.metadata.DataDirectory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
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

  @Test
  void directoryMustBelongToTheNode() throws ConfigException, IOException {
    try (DataDirectory running = DataDirectory.open(root.resolve("data"), "n1")) {
      String yaml = "node: {name: %s, directory: " + running.path() + "}";
      ConfigCheck.run(config(yaml.replace("%s", "n1")));
      assertThatThrownBy(() -> ConfigCheck.run(config(yaml.replace("%s", "n2"))))
          .hasMessageContaining("it belongs to node n1");
      assertThatThrownBy(() -> ConfigCheck.run(config("node: {name: n1, directory: ROOT}")))
          .hasMessageContaining("it is not a node's directory");
    }
  }

  @Test
  void listenAddressMustBeLocalButMayBeInUse() throws ConfigException, IOException {
    String yaml = "node: {name: n1, directory: ROOT}\nlisten.http: ";
    try (ServerSocket running = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      ConfigCheck.run(config(yaml + "127.0.0.1:" + running.getLocalPort()));
    }
    // No host has this address (RFC 5737), and binding sends nothing.
    assertThatThrownBy(() -> ConfigCheck.run(config(yaml + "203.0.113.1:8080")))
        .hasMessageContaining("listen.http 203.0.113.1:8080 cannot be used");
  }

  @Test
  void checksPlainAddressAndSentinelPassword() throws ConfigException {
    // No host has this address (RFC 5737), and binding sends nothing.
    NodeConfig config =
        config(
            """
            node: {name: n1, directory: ROOT}
            listen: {plain: 203.0.113.1:6380, sentinel: 127.0.0.1:26380}
            sentinel.password-file: ROOT/missing
            """);
    assertThatThrownBy(() -> ConfigCheck.run(config))
        .hasMessageContainingAll(
            "listen.plain 203.0.113.1:6380 cannot be used", "sentinel.password-file");
  }
}
