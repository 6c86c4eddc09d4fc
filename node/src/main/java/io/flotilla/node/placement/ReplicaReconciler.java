package io.flotilla.node.placement;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.TopologySteps;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Creates and removes this node's replicas to match the metadata; a node that was down catches up
 * when it returns.
 *
 * <p>The local metadata may be stale, especially after startup, so each action is decided again
 * after a barrier. One thread performs all actions, so a removal cannot overtake the opening for a
 * later move.
 */
public final class ReplicaReconciler {
  private final SlotOperations metadata;
  private final LocalGroups groups;

  public ReplicaReconciler(SlotOperations metadata, LocalGroups groups) {
    this.metadata = metadata;
    this.groups = groups;
  }

  /** Performs the next pending action, if any. */
  public void tick() {
    Set<GroupId> held = groups.held();
    if (next(metadata.known(), held).isPresent()) {
      next(metadata.newest(), held).ifPresent(Runnable::run);
    }
  }

  private Optional<Runnable> next(MetadataState state, Set<GroupId> held) {
    String self = groups.self();
    if (state.getFeatureLevel() < FeatureLevel.TOPOLOGY_CHANGES
        || TopologySteps.successor(state.getNodesList()).isPresent()
        || state.getRetiredNodesList().contains(self)) {
      return Optional.empty();
    }
    Step step = TopologySteps.current(state);
    for (Shard shard : shards(state)) {
      GroupId group = ClusterViewBuilder.group(shard);
      boolean incoming = movesHere(state, shard);
      boolean belongs = shard.getReplicasList().contains(self);
      if (incoming && !groups.isOpen(group)) {
        return Optional.of(() ->
            groups.open(group, new LogPosition(shard.getSettledTerm(), shard.getSettledIndex())));
      } else if (belongs
          && step.getAddShard().getId().equals(shard.getId())
          && !groups.isOpen(group)) {
        return Optional.of(() -> groups.createGroup(group));
      } else if (!incoming && !belongs && held.contains(group)) {
        return Optional.of(() -> discard(group));
      }
    }
    return Optional.empty();
  }

  /**
   * A leader adds a replica when the metadata moves it here and this node's status lists it. So the
   * replica is hidden first: a move that the barrier then does not show cannot have seen it.
   */
  private void discard(GroupId group) {
    groups.hide(group, true);
    try {
      if (!isPlacedHere(metadata.newest(), group)) {
        groups.discard(group);
      }
    } finally {
      groups.hide(group, false);
    }
  }

  private boolean isPlacedHere(MetadataState state, GroupId group) {
    return shards(state).stream()
        .filter(shard -> ClusterViewBuilder.group(shard).equals(group))
        .anyMatch(
            shard -> movesHere(state, shard) || shard.getReplicasList().contains(groups.self()));
  }

  private boolean movesHere(MetadataState state, Shard shard) {
    Step.ReplicaMove move = TopologySteps.current(state).getMoveReplica();
    return move.getShard().equals(shard.getId()) && move.getTo().equals(groups.self());
  }

  private static List<Shard> shards(MetadataState state) {
    return Stream.concat(state.getShardsList().stream(), state.getRemovedShardsList().stream())
        .toList();
  }
}
