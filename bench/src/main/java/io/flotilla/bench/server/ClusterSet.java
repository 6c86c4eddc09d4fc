package io.flotilla.bench.server;

import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.NodeByNodeCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Independent clusters of equal size that run at the same time. */
public final class ClusterSet implements AutoCloseable {
  /** Many heaps share the host. Compiler threads must not exit, as their CPU time is subtracted. */
  private static final String JVM_FLAGS = "-Xmx1g -XX:-UseDynamicNumberOfCompilerThreads";

  /**
   * The shape of each cluster.
   *
   * @param plain whether the nodes have plain ports
   */
  public record Layout(int nodes, int shards, boolean plain) {}

  private final List<FlotillaTarget> clusters = new ArrayList<>();
  private final List<Supplier<NodeCounts>> counters = new ArrayList<>();

  /** Starts the clusters and waits until they are healthy. */
  public ClusterSet(Workspace workspace, int count, Layout layout) {
    try {
      for (int i = 1; i <= count; i++) {
        clusters.add(start(workspace, "cluster-" + i, layout));
        for (int node = 0; node < layout.nodes(); node++) {
          addCounter(clusters.getLast(), node);
        }
      }
      awaitHealthy();
    } catch (RuntimeException e) {
      close();
      throw e;
    }
  }

  private static FlotillaTarget start(Workspace workspace, String name, Layout layout) {
    NodeByNodeCluster cluster = new NodeByNodeCluster(workspace.directory(name), layout.nodes());
    cluster.setPlainPorts(layout.plain());
    String flags = JVM_FLAGS + " " + System.getenv().getOrDefault("FLOTILLA_NODE_OPTS", "");
    cluster.setEnvironment(Map.of("FLOTILLA_NODE_OPTS", flags));
    return FlotillaTarget.startNodeByNode(name, cluster, layout.shards());
  }

  private void addCounter(FlotillaTarget cluster, int node) {
    ProcessHandle process = cluster.process(node);
    counters.add(() -> NodeCounts.read(cluster, node, process));
  }

  public List<Target> clusters() {
    return List.copyOf(clusters);
  }

  public List<Integer> plainPorts() {
    return clusters.stream().flatMap(cluster -> cluster.ports(Listener.PLAIN).stream()).toList();
  }

  /** Returns the number of nodes in all clusters. */
  public int nodes() {
    return counters.size();
  }

  /** Waits until every cluster is healthy and has its preferred leaders. */
  public void awaitHealthy() {
    clusters.forEach(FlotillaTarget::awaitHealthy);
  }

  /** Reads the counts of each node. */
  public List<NodeCounts> counts() {
    return counters.stream().map(Supplier::get).toList();
  }

  /** Returns each node's work since an earlier result of {@link #counts}. */
  public List<NodeCounts> countsSince(List<NodeCounts> earlier) {
    List<NodeCounts> now = counts();
    return IntStream.range(0, nodes()).mapToObj(i -> now.get(i).since(earlier.get(i))).toList();
  }

  @Override
  public void close() {
    clusters.forEach(FlotillaTarget::close);
  }
}
