package io.flotilla.node.server;

import io.flotilla.node.admin.AdminService;
import io.flotilla.node.admin.ArchiveService;
import io.flotilla.node.archive.ArchiveCluster;
import io.flotilla.node.archive.ArchiveContext;
import io.flotilla.node.archive.ArchiveControl;
import io.flotilla.node.archive.ArchiveCounters;
import io.flotilla.node.archive.ArchivedShard;
import io.flotilla.node.archive.NodeArchiver;
import io.flotilla.node.archive.RetainedLogs;
import io.flotilla.node.archive.ShardRemovalWait;
import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/** Connects continuous backup to the running node's replicas, disk, admin port and metrics. */
final class NodeArchive implements NodeArchiver.Host {
  private final NodeConfig config;
  private final NodeRuntimeState state;
  private final DiskGuard disk;
  private final ArchiveContext context;
  private final RetainedLogs retained;
  private final NodeArchiver archiver;

  NodeArchive(
      NodeConfig config,
      Node self,
      NodeRuntimeState state,
      DiskGuard disk,
      ArchiveCluster cluster,
      MajorityClock clock,
      LocalBackupSnapshots snapshots,
      HeapPlan heap) {
    this.config = config;
    this.state = state;
    this.disk = disk;
    this.context =
        new ArchiveContext(
            cluster,
            self.getId(),
            config
                .advertised(ConfigKeys.LISTEN_PEER, ConfigKeys.ADVERTISE_PEER)
                .toString()
                .hashCode(),
            NodeRuntimeState.VERSION,
            Clocks.SYSTEM,
            new ArchiveCounters(),
            clock);
    this.retained =
        new RetainedLogs(
            (long) config.of(ConfigKeys.ARCHIVE_MAX_BACKLOG_MEBIBYTES) << 20,
            heap.bytes(HeapShare.ARCHIVE_INDEX));
    this.archiver = new NodeArchiver(context, this, retained, snapshots, heap);
  }

  ArchiveService service(AdminService admin) {
    return new ArchiveService(admin, new ArchiveControl(context), archiver);
  }

  /** Returns the first log index that each group must keep. */
  ToLongFunction<GroupId> retainedFrom(LocalShards shards) {
    return group -> {
      ShardReplica shard = shards.shard(group);
      return shard == null ? Long.MAX_VALUE : retained.firstIndex(group, shard.archiveState());
    };
  }

  Predicate<Shard> mayRemoveShard() {
    return new ShardRemovalWait(context)::isOver;
  }

  /** Starts archiving, which the caller must close before the replicas. */
  AutoCloseable start() {
    state.setArchiveLag(archiver::lagMillis);
    archiver.start();
    return archiver;
  }

  void registerMeters(NodeMetrics metrics) {
    ArchiveCounters counters = context.counters();
    metrics.gauge(
        "flotilla.archive.lag.seconds",
        "The age of the oldest write that may not be recoverable from the archive, among the shards"
            + " that this node leads. 0 while archiving is off.",
        () -> archiver.lagMillis() / 1000);
    metrics.gauge(
        "flotilla.archive.backlog.bytes",
        "Log that this node keeps only because it is not archived yet.",
        retained::backlogBytes);
    metrics.gauge(
        "flotilla.archive.history.start.seconds",
        "The Unix time at which the cluster began a new history in its archive, because it was"
            + " restored or copied. 0 in its first history.",
        () -> archiver.historyStartedMillis() / 1000);
    metrics.counter(
        "flotilla.archive.uploaded.bytes",
        "Data that this node wrote to the archive, before compression.",
        counters.uploadedBytes::sum);
    metrics.counter(
        "flotilla.archive.failures",
        "Failed attempts to write to the archive or to delete from it.",
        counters.failures::sum);
    metrics.counter(
        "flotilla.archive.bases",
        "Bases that this node completed as the metadata leader.",
        counters.bases::sum);
    metrics.counter(
        "flotilla.archive.gaps",
        "Times that this node, as a leader, gave up on log entries that were not archived.",
        counters.gaps::sum);
  }

  @Override
  public List<ArchivedShard> shards() {
    ClusterMember member = state.member();
    if (member == null) {
      return List.of();
    }
    return member.shards().shards().stream()
        .<ArchivedShard>map(shard ->
            new LocalArchivedShard(
                shard,
                member.raft(),
                NodeStateMachineFactory.skipped(config, shard.group()),
                context.majority()))
        .toList();
  }

  @Override
  public long metadataLeaderTerm() {
    ClusterMember member = state.member();
    if (member == null) {
      return -1;
    }
    long term = member.metadata().log().currentTerm();
    return member.metadata().log().isLeaderReady() ? term : -1;
  }

  @Override
  public boolean isLowOnDisk() {
    return disk.isNearlyLow();
  }
}
