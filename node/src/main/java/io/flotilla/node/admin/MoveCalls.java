package io.flotilla.node.admin;

import io.flotilla.node.errands.Patience;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.MoveLinks;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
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
import io.flotilla.statemachine.metadata.SlotRanges;
import io.flotilla.statemachine.metadata.Verdict;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** What moving slots asks of other nodes, over their admin ports. */
final class MoveCalls implements MoveLinks {
  /** Several elections. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(10);

  private final LocalNode node;
  private final GrpcLinks links;
  private final NodeCalls calls;
  private final LeaderCalls leaders;

  MoveCalls(LocalNode node, GrpcLinks links, NodeCalls calls, LeaderCalls leaders) {
    this.node = node;
    this.links = links;
    this.calls = calls;
    this.leaders = leaders;
  }

  @Override
  public MetadataState metadata() {
    return leaders.metadata();
  }

  @Override
  public Verdict change(MetadataEntry entry) {
    Patience patience = new Patience(CHANGE_TIMEOUT);
    Verdict verdict = leaders.change(entry, patience.left());
    BooleanSupplier follows = () -> metadata().getVersion() >= verdict.version();
    if (verdict instanceof Verdict.Applied || !follows.getAsBoolean()) {
      // Followers hear of a commit with the next entry, or else a heartbeat later.
      var unused = leaders.cluster().client().change(MetadataGroup.BARRIER, patience.left());
    }
    if (!patience.until(follows)) {
      throw new MetadataUnavailableException(true, "this node is behind the metadata group");
    }
    return verdict;
  }

  @Override
  public MoveStanding step(Shard shard, MoveStep step, Duration timeout) {
    GroupId group = Views.group(shard);
    LeaderHint leader = leaders.cluster().hints().leader(group);
    if (leader == null) {
      throw failed(shard, "it has no leader");
    }
    try {
      if (leader.node().hex().equals(calls.self())) {
        return node.takeStep(group, step, timeout);
      }
      ClusterView.Endpoint there = NodeCalls.admin(Names.node(metadata(), leader.node().hex()));
      links.tryAtOnce(there);
      return links
          .node(there, timeout)
          .takeStep(
              TakeStepRequest.newBuilder().setGroupId(shard.getGroupId()).setStep(step).build());
    } catch (AdminException e) {
      throw failed(shard, e.message());
    } catch (StatusRuntimeException e) {
      throw failed(shard, Errors.describe(e.getStatus()));
    }
  }

  private static MoveException failed(Shard shard, String why) {
    return new MoveException("no-answer", "shard " + shard.getNumber() + ": " + why);
  }

  @Override
  public Map<String, WeighResponse> weigh(List<Node> nodes, SlotSet slots) {
    WeighRequest request = WeighRequest.newBuilder().addAllSlots(SlotRanges.of(slots)).build();
    try {
      return calls.each(
          nodes,
          each -> links.node(NodeCalls.admin(each), NodeCalls.STATUS_TIMEOUT).weigh(request));
    } catch (InterruptedException stopping) {
      Thread.currentThread().interrupt();
      return Map.of();
    }
  }
}
