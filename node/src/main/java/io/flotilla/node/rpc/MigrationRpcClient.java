package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.migration.MigrationRpc;
import io.flotilla.node.migration.MoveException;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.TakeStepRequest;
import io.flotilla.proto.nodes.WeighRequest;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.SlotRanges;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** Sends slot migration requests to other nodes' admin ports. */
public final class MigrationRpcClient implements MigrationRpc {
  /** Covers several elections. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(10);

  private final MigrationHandler node;
  private final GrpcNodeClient nodeClient;
  private final NodeRpcClient nodeRpc;
  private final LeaderRpcClient leaders;

  public MigrationRpcClient(
      MigrationHandler node,
      GrpcNodeClient nodeClient,
      NodeRpcClient nodeRpc,
      LeaderRpcClient leaders) {
    this.node = node;
    this.nodeClient = nodeClient;
    this.nodeRpc = nodeRpc;
    this.leaders = leaders;
  }

  @Override
  public MetadataState metadata() {
    return leaders.metadata();
  }

  @Override
  public ApplyResult change(MetadataEntry entry) {
    RetryBudget retryBudget = new RetryBudget(CHANGE_TIMEOUT);
    ApplyResult result = leaders.change(entry, retryBudget.remaining());
    BooleanSupplier caughtUp = () -> metadata().getVersion() >= result.version();
    if (result instanceof ApplyResult.Applied || !caughtUp.getAsBoolean()) {
      // Followers learn of a commit with the next entry, or otherwise one heartbeat later.
      var unused =
          leaders.cluster().client().change(MetadataGroup.BARRIER, retryBudget.remaining());
    }
    if (!retryBudget.retryUntil(caughtUp)) {
      throw new MetadataUnavailableException(true, "this node is behind the metadata group");
    }
    return result;
  }

  @Override
  public MoveStanding step(Shard shard, MoveStep step, Duration timeout) {
    GroupId group = ClusterViewBuilder.group(shard);
    LeaderHint leader = leaders.cluster().hints().leader(group);
    if (leader == null) {
      throw failed(shard, "it has no leader");
    }
    try {
      if (leader.node().hex().equals(nodeRpc.self())) {
        return node.commitMoveStep(group, step, timeout);
      }
      ClusterView.Endpoint endpoint =
          NodeRpcClient.admin(DisplayNames.node(metadata(), leader.node().hex()));
      return nodeClient
          .probe(endpoint, timeout)
          .takeStep(
              TakeStepRequest.newBuilder().setGroupId(shard.getGroupId()).setStep(step).build());
    } catch (AdminException e) {
      throw failed(shard, e.message());
    } catch (StatusRuntimeException e) {
      throw failed(shard, RpcErrors.describe(e.getStatus()));
    }
  }

  private static MoveException failed(Shard shard, String reason) {
    return new MoveException("no-answer", "shard " + shard.getNumber() + ": " + reason);
  }

  @Override
  public Map<String, WeighResponse> weigh(List<Node> nodes, SlotSet slots) {
    WeighRequest request = WeighRequest.newBuilder().addAllSlots(SlotRanges.of(slots)).build();
    try {
      return nodeRpc.callAll(
          nodes,
          each ->
              nodeClient
                  .probe(NodeRpcClient.admin(each), NodeRpcClient.STATUS_TIMEOUT)
                  .weigh(request));
    } catch (InterruptedException stopping) {
      Thread.currentThread().interrupt();
      return Map.of();
    }
  }
}
