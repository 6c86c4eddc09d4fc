package io.flotilla.node.clusterwide;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import java.time.Duration;

/**
 * A cluster whose metadata is a private copy, and whose shards and nodes have always applied it.
 * Confined to one thread.
 */
final class ScratchCluster implements ClusterAccess {
  private final MetadataStateMachine machine;
  private final MetadataMemory memory;
  private MetadataState state;

  ScratchCluster(MetadataState state, MetadataMemory memory) {
    this.machine = MetadataStateMachine.of(state);
    this.memory = memory;
    this.state = state;
  }

  @Override
  public MetadataState metadata() {
    return state;
  }

  @Override
  public ApplyResult change(MetadataEntry entry, Duration timeout) {
    ApplyResult result = machine.apply(machine.version() + 1, entry);
    if (result instanceof ApplyResult.Applied) {
      state = machine.state();
    }
    return result;
  }

  @Override
  public MetadataMemory memory() {
    return memory;
  }

  @Override
  public long librariesVersion(GroupId shard) {
    return state.getLibrariesVersion();
  }

  @Override
  public long settingsVersion(GroupId shard) {
    return state.getSettingsVersion();
  }

  @Override
  public long usersVersion(String node) {
    return state.getVersion();
  }

  @Override
  public LoadOutcome run(GroupId shard, byte[][] command) {
    throw new IllegalStateException("a change of the metadata must not run commands on shards");
  }
}
