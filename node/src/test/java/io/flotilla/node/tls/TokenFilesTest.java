package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.config.NodeConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A reload never leaves a node without a token, or with half of a change. */
final class TokenFilesTest {
  @TempDir Path directory;

  @Test
  void followsRotationAndIgnoresIncompleteFiles() throws Exception {
    Path first = Files.writeString(directory.resolve("first"), "old");
    Path second = directory.resolve("second");
    NodeConfig config =
        NodeConfig.parse(
            "node.yaml",
            "node: {name: n1, directory: %s}\nadmin: {token-file: %s, second-token-file: %s}"
                .formatted(directory, first, second));
    ClusterSecret secret = ClusterSecret.of(config);
    TokenFiles files = new TokenFiles(config, secret);

    Files.writeString(second, "new\r\n");
    reloadTwice(files);
    assertThat(secret.tokens()).containsExactly("old", "new");

    Files.writeString(first, "");
    reloadTwice(files);
    Files.writeString(first, "new");
    files.reloadIfChanged();
    assertThat(secret.tokens()).containsExactly("old", "new");

    Files.writeString(second, "old");
    reloadTwice(files);
    assertThat(secret.tokens()).containsExactly("new", "old");

    Files.writeString(second, "\n");
    reloadTwice(files);
    assertThat(secret.tokens()).containsExactly("new");
  }

  private static void reloadTwice(TokenFiles files) {
    files.reloadIfChanged();
    files.reloadIfChanged();
  }
}
