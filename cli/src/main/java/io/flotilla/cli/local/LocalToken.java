package io.flotilla.cli.local;

import io.flotilla.cli.output.PendingFile;
import io.flotilla.proto.text.AdminTokens;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The admin token that {@code flotilla up} gives to a cluster whose settings name none.
 *
 * <p>The nodes of an existing cluster must all have it before any requires it, which takes two
 * rolling restarts. A marker file records that these have begun, so that the next command repeats
 * them.
 *
 * @param environment that of the nodes
 */
public record LocalToken(LocalCluster cluster, Map<String, String> environment) {
  private ClusterFiles files() {
    return ClusterFiles.inDirectory(cluster.directory());
  }

  private Path marker() {
    return cluster.directory().resolve("adding-token");
  }

  private List<Path> missingFiles() {
    return environment.containsKey("FLOTILLA_SET_ADMIN_TOKEN_FILE")
        ? List.of()
        : files().nodes().stream()
            .filter(node -> !node.setsToken())
            .map(node -> node.file().resolveSibling(AdminTokens.FILE_NAME))
            .filter(Files::notExists)
            .toList();
  }

  /** Gives the token to the nodes that lack it, if the cluster is new or has one. */
  public void prepareStart(boolean isNew) {
    if (isNew || !files().token().isEmpty()) {
      writeMissing();
    }
  }

  /** Gives the token to a serving cluster. Returns whether its nodes must be restarted. */
  public boolean beginAdding() {
    if (!missingFiles().isEmpty()) {
      setMarker(true);
      writeMissing();
    }
    return isBeingAdded();
  }

  public boolean isBeingAdded() {
    return Files.exists(marker());
  }

  public void finishAdding() {
    setMarker(false);
  }

  /** Returns the environment for a node that starts while others may still lack the token. */
  public Map<String, String> startEnvironment() {
    Map<String, String> all = new HashMap<>(environment);
    if (isBeingAdded()) {
      all.put("FLOTILLA_SET_PEERS_AUTHENTICATION", "accepted");
    }
    return all;
  }

  private void writeMissing() {
    String existing = files().token();
    String token = existing.isEmpty() ? SecretFiles.generate() : existing;
    missingFiles().forEach(file -> SecretFiles.write(file, token));
    cluster.nameTokenFiles();
  }

  private void setMarker(boolean exists) {
    try {
      if (exists) {
        Files.writeString(marker(), "");
      } else {
        Files.deleteIfExists(marker());
      }
    } catch (IOException e) {
      throw PendingFile.unwritable(marker(), e);
    }
  }
}
