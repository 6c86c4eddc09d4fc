package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.migration.MoveException;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.RebuildReplicaRequest;
import io.flotilla.proto.nodes.RebuildReplicaResponse;
import io.flotilla.statemachine.ids.NodeId;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Requests the steps that rebuild a replica of this node, from whichever node leads its group. */
public final class RebuildRpcClient {
  /** A step that takes longer continues on the leader, and a later request finds it done. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final GrpcNodeClient nodeClient;
  private final NodeId self;

  public RebuildRpcClient(GrpcNodeClient nodeClient, NodeId self) {
    this.nodeClient = nodeClient;
    this.self = self;
  }

  /**
   * Has the replica removed or added, and returns a committed position at which that is done.
   *
   * @throws MoveException if none of the nodes did it
   */
  public LogPosition request(List<Node> nodes, GroupId group, boolean add) {
    RebuildReplicaRequest request =
        RebuildReplicaRequest.newBuilder()
            .setGroupId(group.toString())
            .setNodeId(self.hex())
            .setAdd(add)
            .build();
    List<String> failures = new ArrayList<>();
    for (Node node : nodes) {
      try {
        RebuildReplicaResponse done =
            nodeClient.probe(NodeRpcClient.admin(node), TIMEOUT).rebuildReplica(request);
        return new LogPosition(done.getTerm(), done.getIndex());
      } catch (StatusRuntimeException e) {
        if (e.getStatus().getCode() == Status.Code.UNIMPLEMENTED) {
          failures.add(node.getName() + " runs a version that cannot rebuild replicas");
        } else if (!RpcErrors.reason(e).equals("not-leader")) {
          failures.add(node.getName() + ": " + RpcErrors.describe(e.getStatus()));
        }
      }
    }
    throw new MoveException(
        "not-rebuilt",
        failures.isEmpty() ? "the group has no leader" : String.join("; ", failures));
  }
}
