package io.flotilla.node.transactions;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.coordinator.Placement;
import io.flotilla.statemachine.ids.ShardId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The placement of the slots in one view of the cluster. */
public record ViewPlacement(ClusterView view) implements Placement {
  @Override
  public @Nullable ShardId owner(int slot) {
    ClusterView.Shard shard = view.shardOf(slot);
    return shard == null ? null : shard.id();
  }

  @Override
  public List<ShardId> shards() {
    return view.shardsWithSlots().stream().map(ClusterView.Shard::id).toList();
  }

  @Override
  public List<ShardId> allShards() {
    return view.shards().stream().map(ClusterView.Shard::id).toList();
  }

  @Override
  public int featureLevel() {
    return view.featureLevel();
  }

  @Override
  public int assignedSlots() {
    return view.slotsAssigned();
  }

  @Override
  public boolean separatesSlots() {
    return view.hasMovingSlots() || view.shardsWithSlots().size() == 1;
  }

  @Override
  public boolean allowsUndeclaredKeys() {
    return view.allowsUndeclaredKeys();
  }
}
