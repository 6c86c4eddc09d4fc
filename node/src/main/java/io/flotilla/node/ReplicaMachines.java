package io.flotilla.node;

import io.flotilla.node.config.Keys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LocalShards;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.proposal.ReplicatedMachine;
import io.flotilla.node.proposal.ShardLog;
import io.flotilla.node.proposal.ShardLoop;
import io.flotilla.node.proposal.ShardReplica;
import io.flotilla.node.raft.MachineFactory;
import io.flotilla.node.replicas.ApplyMarker;
import io.flotilla.node.replicas.DigestResults;
import io.flotilla.node.replicas.EntrySkippingMachine;
import io.flotilla.node.replicas.LeaderReportingMachine;
import io.flotilla.node.replicas.MarkingMachine;
import io.flotilla.proto.identity.Membership;
import io.flotilla.statemachine.apply.Check;
import io.flotilla.statemachine.command.CommandTable;
import java.io.IOException;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes the machine of each replica that opens: the metadata's, or a shard's. */
final class ReplicaMachines implements MachineFactory {
  private static final Logger log = LoggerFactory.getLogger(ReplicaMachines.class);

  private volatile @Nullable MetadataGroup metadataMade;
  private final NodeConfig config;
  private final DataDirectory directory;
  private final ClusterViews views;
  private final LeaderHints hints;
  private final DigestResults checks;
  private final CommandTable table;
  private final GroupId metadataId;
  private final LocalShards shards;

  ReplicaMachines(
      NodeConfig config,
      DataDirectory directory,
      ClusterViews views,
      LeaderHints hints,
      DigestResults checks,
      CommandTable table,
      GroupId metadataId,
      LocalShards shards) {
    this.config = config;
    this.directory = directory;
    this.views = views;
    this.hints = hints;
    this.checks = checks;
    this.table = table;
    this.metadataId = metadataId;
    this.shards = shards;
  }

  @Override
  public ReplicatedMachine open(GroupId group, ShardLog groupLog, ShardLoop loop) {
    ReplicatedMachine made = marked(group, made(group, groupLog, loop));
    Set<LogPosition> passed =
        config.of(Keys.RAFT_PASS_ENTRIES).stream()
            .filter(e -> e.group().equals(group.uuid()))
            .map(e -> new LogPosition(e.term(), e.index()))
            .collect(Collectors.toUnmodifiableSet());
    return passed.isEmpty() ? made : new EntrySkippingMachine(group, made, passed);
  }

  private ReplicatedMachine marked(GroupId group, ReplicatedMachine machine) {
    try {
      ApplyMarker marker = ApplyMarker.open(directory.applyMarkers(), group);
      String previousExit = marker.previousExit();
      if (previousExit != null) {
        log.warn("group {}: {}", group, previousExit);
      }
      return new MarkingMachine(machine, marker);
    } catch (IOException e) {
      log.warn("group {}: a crash will not be traced to its entry: {}", group, e.toString());
      return machine;
    }
  }

  private ReplicatedMachine made(GroupId group, ShardLog groupLog, ShardLoop loop) {
    if (group.equals(metadataId)) {
      MetadataGroup metadata =
          new MetadataGroup(
              groupLog,
              views,
              hints,
              (checkId, index, digest) -> checks.found(group, new Check(checkId, index, digest, 0)),
              () -> {
                Membership membership = directory.membership();
                return membership == null ? "" : membership.getClusterId();
              });
      shards.answerFor(groupLog);
      metadataMade = metadata;
      return metadata;
    }
    ShardReplica shard = shards.open(groupLog, loop, table, checks::found);
    return new LeaderReportingMachine(group, checks.watch(group, shard), hints);
  }

  /** The metadata's, once all replicas are open. */
  MetadataGroup metadata() throws UnusableDirectoryException {
    MetadataGroup metadata = metadataMade;
    if (metadata == null) {
      throw new UnusableDirectoryException(
          directory.path(), "it has no replica of the metadata group " + metadataId);
    }
    return metadata;
  }
}
