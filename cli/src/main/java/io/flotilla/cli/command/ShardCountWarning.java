package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.proto.admin.NodeStatus;
import java.util.Comparator;
import java.util.List;

/**
 * Warns about a number of shards that makes writes slower. Most of a write's cost is per log entry,
 * and the shards that share an event loop divide its commands among more and smaller entries.
 */
final class ShardCountWarning {
  private ShardCountWarning() {}

  /**
   * Warns if an even share of the leaders exceeds the event loops of any node that reports them.
   */
  static void print(CliContext context, List<NodeStatus> nodes, int shards) {
    NodeStatus smallest =
        nodes.stream()
            .filter(node -> node.getEventLoops() > 0)
            .min(Comparator.comparingInt(NodeStatus::getEventLoops))
            .orElse(null);
    if (smallest == null || shards <= smallest.getEventLoops() * nodes.size()) {
      return;
    }
    context
        .err()
        .printf(
            "Warning: with %d shards, a node leads up to %d, but %s has %d event %s"
                + " (client.event-loops), so writes are slower than with fewer shards. For the best"
                + " throughput, use at most %d, or add nodes.%n",
            shards,
            Math.ceilDiv(shards, nodes.size()),
            smallest.getName(),
            smallest.getEventLoops(),
            smallest.getEventLoops() == 1 ? "loop" : "loops",
            smallest.getEventLoops() * nodes.size());
    context.err().flush();
  }
}
