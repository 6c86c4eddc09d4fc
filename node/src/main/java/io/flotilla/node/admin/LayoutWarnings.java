package io.flotilla.node.admin;

import io.flotilla.node.metadata.BootstrapPlan;
import io.flotilla.proto.metadata.MetadataState;
import java.util.List;

/** Describes the risks of a layout that works, and that the operator may have chosen. */
final class LayoutWarnings {
  private LayoutWarnings() {}

  static List<String> of(MetadataState state) {
    int safe = BootstrapPlan.DEFAULT_REPLICAS;
    int fewest =
        state.getShardsList().stream()
            .mapToInt(shard -> shard.getReplicasCount() + shard.getMissingReplicas())
            .min()
            .orElse(safe);
    if (fewest >= safe) {
      return List.of();
    }
    String rebalance = "run \"flotilla rebalance --replicas " + safe + "\"";
    return List.of(
        "the cluster tolerates no node failure, because a shard has only "
            + (fewest == 1 ? "1 replica: " : fewest + " replicas: ")
            + (state.getNodesCount() < safe
                ? "grow it to "
                    + safe
                    + " nodes with \"flotilla node add\""
                    + (BootstrapPlan.targetReplicas(state, 0) < safe ? ", and " + rebalance : "")
                : rebalance));
  }
}
