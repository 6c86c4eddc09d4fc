package io.flotilla.node.admin;

import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the node that coordinates a {@link NodeReplacement}. The old node cannot, because it will
 * stop receiving metadata. Neither can a joining node, because it may not receive metadata yet.
 */
final class ReplacementForwarding {
  private final MetadataState state;
  private final @Nullable Node old;

  ReplacementForwarding(MetadataState state, String oldNode) {
    this.state = state;
    this.old = DisplayNames.maybeNode(state, oldNode);
  }

  boolean canCoordinate(String nodeId) {
    Node node = DisplayNames.maybeNode(state, nodeId);
    return node != null
        && !node.equals(old)
        && (node.getReplaces().isEmpty()
            || DisplayNames.maybeNode(state, node.getReplaces()) == null);
  }

  /**
   * Calls the nodes that can coordinate until one responds as a member. Any other node could
   * forward the request back.
   *
   * @param own the admin address of this node
   */
  void forward(Endpoint own, Consumer<Node> call) {
    // A joining node may have the address of a lost node that is still listed.
    Set<Endpoint> excluded = new HashSet<>(Set.of(own));
    for (Node node : state.getNodesList()) {
      if (!canCoordinate(node.getId())) {
        excluded.add(ClusterStatuses.endpoint(node.getAdmin()));
      }
    }
    for (Node node : state.getNodesList()) {
      if (excluded.contains(ClusterStatuses.endpoint(node.getAdmin()))) {
        continue;
      }
      try {
        call.accept(node);
        return;
      } catch (StatusRuntimeException e) {
        if (!isMemberAbsent(e)) {
          throw e;
        }
      }
    }
    throw new AdminException(
        AdminException.Kind.UNAVAILABLE,
        "no-other-node",
        "no other node is responding, and a node cannot replace itself");
  }

  /** Whether nothing responds at a member's address, or only a node that has not joined. */
  private static boolean isMemberAbsent(StatusRuntimeException e) {
    return RpcErrors.reason(e).equals("unformed")
        || (e.getStatus().getCode() == Status.Code.UNAVAILABLE
            && !(RpcErrors.ofCall(e) instanceof MetadataRpc.RejectedException));
  }
}
