package io.flotilla.cli.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Finds the CA with which the CLI can verify a local cluster whose admin ports require TLS. */
public final class LocalTls {
  private LocalTls() {}

  /** Returns the {@code tls.ca-file} of a node that requires TLS; empty if there is none. */
  public static String caFile(LocalCluster cluster, Map<String, String> environment) {
    LocalClusterPlan plan = cluster.read();
    return (plan == null ? List.<NodePlan>of() : plan.nodes())
        .stream()
            .map(node -> caFile(read(cluster.configurationOf(node)), environment))
            .filter(file -> !file.isEmpty())
            .findFirst()
            .orElse("");
  }

  static String caFile(String yaml, Map<String, String> environment) {
    String mode =
        environment.getOrDefault("FLOTILLA_SET_TLS_NODES", NodeYaml.setting(yaml, "tls", "nodes"));
    return mode.strip().equalsIgnoreCase("required")
        ? environment.getOrDefault(
            "FLOTILLA_SET_TLS_CA_FILE", NodeYaml.setting(yaml, "tls", "ca-file"))
        : "";
  }

  private static String read(Path configuration) {
    try {
      return Files.readString(configuration);
    } catch (IOException e) {
      return ""; // the node reports this when it starts
    }
  }
}
