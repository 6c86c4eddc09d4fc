package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.heap.HeapGauge;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.raft.StateMachineFactory;
import io.flotilla.node.replicas.ApplyProgressFile;
import io.flotilla.node.replicas.ApplyTrackingStateMachine;
import io.flotilla.node.replicas.DigestResults;
import io.flotilla.node.replicas.LeaderReportingStateMachine;
import io.flotilla.node.replicas.PoisonEntrySkipper;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.command.CommandTable;
import java.io.IOException;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the metadata or shard state machine for each replica that opens. */
final class NodeStateMachineFactory implements StateMachineFactory {
  private static final Logger log = LoggerFactory.getLogger(NodeStateMachineFactory.class);

  private volatile @Nullable MetadataGroup metadataGroup;
  private final NodeConfig config;
  private final DataDirectory directory;
  private final ClusterViews views;
  private final LeaderHints hints;
  private final DigestResults checks;
  private final CommandTable table;
  private final GroupId metadataId;
  private final LocalShards shards;
  private final HeapGauge heap;

  NodeStateMachineFactory(
      NodeConfig config,
      DataDirectory directory,
      ClusterViews views,
      LeaderHints hints,
      DigestResults checks,
      CommandTable table,
      GroupId metadataId,
      LocalShards shards,
      HeapGauge heap) {
    this.config = config;
    this.directory = directory;
    this.views = views;
    this.hints = hints;
    this.checks = checks;
    this.table = table;
    this.metadataId = metadataId;
    this.shards = shards;
    this.heap = heap;
    shards.setSpillDirectory(directory.path());
  }

  @Override
  public HeapGauge heap() {
    return heap;
  }

  @Override
  public ReplicatedStateMachine open(GroupId group, ShardLog groupLog, ShardLoop loop) {
    ReplicatedStateMachine machine = withApplyMarker(group, createMachine(group, groupLog, loop));
    Set<LogPosition> skipped = skipped(config, group);
    return skipped.isEmpty() ? machine : new PoisonEntrySkipper(group, machine, skipped);
  }

  /** Returns the group's entries in {@code raft.skip-entries}. */
  static Set<LogPosition> skipped(NodeConfig config, GroupId group) {
    return config.of(ConfigKeys.RAFT_SKIP_ENTRIES).stream()
        .filter(e -> e.group().equals(group.uuid()))
        .map(e -> new LogPosition(e.term(), e.index()))
        .collect(Collectors.toUnmodifiableSet());
  }

  private ReplicatedStateMachine withApplyMarker(GroupId group, ReplicatedStateMachine machine) {
    try {
      ApplyProgressFile marker = ApplyProgressFile.open(directory.applyMarkers(), group);
      String previousExit = marker.previousExit();
      if (previousExit != null) {
        log.warn("{}", previousExit);
      }
      return new ApplyTrackingStateMachine(machine, marker);
    } catch (IOException e) {
      log.warn(
          "cannot open the file that records which log entry is being applied; data is"
              + " unaffected, but a crash cannot be traced to its entry: group={} directory={}"
              + " cause={}",
          group,
          directory.applyMarkers(),
          e.toString());
      return machine;
    }
  }

  private ReplicatedStateMachine createMachine(GroupId group, ShardLog groupLog, ShardLoop loop) {
    if (group.equals(metadataId)) {
      MetadataGroup metadata =
          new MetadataGroup(
              groupLog,
              views,
              hints,
              (checkId, index, digest) ->
                  checks.recordResult(group, new ConsistencyCheckResult(checkId, index, digest, 0)),
              () -> Objects.requireNonNull(directory.membership()));
      shards.registerGroup(groupLog);
      metadataGroup = metadata;
      return metadata;
    }
    ShardReplica shard = shards.open(groupLog, loop, table, checks::recordResult);
    return new LeaderReportingStateMachine(group, checks.watch(group, shard), hints);
  }

  /** Returns the metadata state machine. Call after all replicas are open. */
  MetadataGroup metadata() throws UnusableDirectoryException {
    MetadataGroup metadata = metadataGroup;
    if (metadata == null) {
      throw new UnusableDirectoryException(
          directory.path(), "it has no replica of the metadata group " + metadataId);
    }
    return metadata;
  }
}
