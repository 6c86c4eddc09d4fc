package io.flotilla.cli.local;

import io.flotilla.cli.client.HostPort;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * The settings files of a cluster's nodes on this host, which tell their owner's CLI how to
 * connect: those of {@code flotilla up} or {@code flotilla prepare}, or that of a package.
 */
public record ClusterFiles(List<NodeFile> nodes) {
  public static final ClusterFiles NONE = new ClusterFiles(List.of());

  /** Returns the nodes of a cluster's directory, which may not exist. */
  public static ClusterFiles inDirectory(Path directory) {
    LocalCluster cluster = LocalCluster.at(directory);
    LocalClusterPlan plan = cluster.read();
    return plan == null
        ? new ClusterFiles(new PreparedCluster(directory).nodes())
        : of(plan.nodes().stream().map(cluster::configurationOf).toList());
  }

  /** Skips the files that are known not to exist. */
  public static ClusterFiles of(List<Path> files) {
    return new ClusterFiles(
        files.stream().filter(file -> !Files.notExists(file)).map(NodeFile::read).toList());
  }

  public List<HostPort> endpoints(boolean tls) {
    return nodes.stream().map(node -> node.adminEndpoint(tls)).toList();
  }

  /** Whether each endpoint is one of these nodes. No other endpoint may receive their token. */
  public boolean includes(List<HostPort> endpoints) {
    return endpoints.stream().allMatch(each -> nodes.stream().anyMatch(node -> node.isAt(each)));
  }

  /** Empty if the nodes have none. */
  public String token() {
    return first(NodeFile::token);
  }

  /** Empty unless the nodes require TLS. */
  public String caFile(Map<String, String> environment) {
    return first(node -> node.caFile(environment));
  }

  private String first(Function<NodeFile, String> value) {
    return nodes.stream().map(value).filter(each -> !each.isEmpty()).findFirst().orElse("");
  }
}
