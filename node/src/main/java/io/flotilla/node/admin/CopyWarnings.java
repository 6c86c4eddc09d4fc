package io.flotilla.node.admin;

import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Collection;
import java.util.List;

/** Warns of running copies of this cluster's nodes. They do not affect its health. */
final class CopyWarnings {
  private CopyWarnings() {}

  static List<String> of(Collection<LocalStatusResponse> nodes) {
    return nodes.stream()
        .flatMap(node ->
            node.getRefusedCopiesList().stream()
                .map(id ->
                    "node "
                        + node.getNode().getName()
                        + " refuses a copy of node "
                        + new NodeId(id).brief()
                        + ": stop the copy; see docs/troubleshooting.md#a-copy-of-the-cluster-is-running"))
        .sorted()
        .toList();
  }
}
