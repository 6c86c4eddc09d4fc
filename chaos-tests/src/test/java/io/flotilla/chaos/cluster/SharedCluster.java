package io.flotilla.chaos.cluster;

import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Provides one {@link ProcessCluster} of three nodes and three shards shared by all tests, because
 * starting a cluster takes longer than most tests. Each test must use its own keys and leave the
 * cluster healthy.
 */
public final class SharedCluster implements ParameterResolver, AfterTestExecutionCallback {
  private static final ExtensionContext.Namespace NAMESPACE =
      ExtensionContext.Namespace.create(SharedCluster.class);

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == ProcessCluster.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    // The previous test may have restarted a node, and leaders are then still moving back to it.
    // Wait here, because test constructors create clients that cache the slot map.
    ProcessCluster cluster = cluster(context);
    cluster.awaitSettled();
    Awaitility.await("all nodes report the same slot map")
        .pollDelay(Duration.ZERO)
        .until(() -> haveSameSlotMap(cluster));
    return cluster;
  }

  private static boolean haveSameSlotMap(ProcessCluster cluster) throws IOException {
    Set<List<List<RespValue>>> maps = new HashSet<>();
    for (InetSocketAddress node : cluster.clients()) {
      try (RespConnection connection =
          RespConnection.open(node.getHostString(), node.getPort(), TestTimeouts.WAIT)) {
        // The first slot, the last slot and the leader of each range.
        maps.add(
            RespValue.elements(connection.call("CLUSTER", "SLOTS")).stream()
                .map(range -> RespValue.elements(range).subList(0, 3))
                .toList());
      }
    }
    return maps.size() == 1;
  }

  private static ProcessCluster cluster(ExtensionContext context) {
    return context
        .getRoot()
        .getStore(NAMESPACE)
        .getOrComputeIfAbsent(
            ProcessCluster.class, type -> ProcessCluster.startStable(3), ProcessCluster.class);
  }

  @Override
  public void afterTestExecution(ExtensionContext context) {
    if (context.getExecutionException().isPresent()) {
      cluster(context).fail();
    }
  }
}
