package io.flotilla.node.archive;

import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.CoordinatorProgress;
import io.flotilla.proto.archiving.NodeProgress;
import io.flotilla.proto.archiving.ProgressRequest;
import io.flotilla.proto.archiving.ShardArchiveStatus;
import io.flotilla.proto.archiving.ShardProgress;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The progress that the nodes report at one time. Of two leaders, the later term counts. */
final class ClusterProgress {
  private final MetadataState state;
  private final ArchiveConfig config;
  private final Map<String, NodeProgress> nodes;
  private final Map<String, ShardProgress> byGroup = new HashMap<>();
  private final Optional<CoordinatorProgress> coordinator;

  ClusterProgress(MetadataState state, Map<String, NodeProgress> nodes) {
    this.state = state;
    this.config = state.getArchive();
    this.nodes = nodes;
    nodes.values().stream()
        .flatMap(node -> node.getShardsList().stream())
        .sorted(Comparator.comparingLong(ShardProgress::getTerm))
        .forEachOrdered(shard -> byGroup.put(shard.getGroupId(), shard));
    byGroup.keySet().retainAll(state.getShardsList().stream().map(Shard::getGroupId).toList());
    this.coordinator =
        nodes.values().stream()
            .filter(NodeProgress::hasCoordinator)
            .map(NodeProgress::getCoordinator)
            .max(Comparator.comparingLong(CoordinatorProgress::getTerm));
  }

  static ClusterProgress collect(ArchiveCluster cluster, MetadataState state)
      throws InterruptedException {
    return collect(cluster, state, Map.of());
  }

  /** Asks all nodes. Leaders that have begun fewer rounds than their group's begin one at once. */
  static ClusterProgress collect(
      ArchiveCluster cluster, MetadataState state, Map<String, Long> wantedRounds)
      throws InterruptedException {
    ProgressRequest request =
        ProgressRequest.newBuilder()
            .setGeneration(state.getArchive().getGeneration())
            .putAllWantedRounds(wantedRounds)
            .build();
    return new ClusterProgress(state, cluster.progress(state, request));
  }

  /** Returns null if no leader responded. */
  @Nullable ShardProgress of(Shard shard) {
    return byGroup.get(shard.getGroupId());
  }

  /** Returns the default instance if no leader responded. */
  CoordinatorProgress coordinator() {
    return coordinator.orElse(CoordinatorProgress.getDefaultInstance());
  }

  /** Whether every shard has begun to archive. */
  boolean hasAllLogs() {
    return byGroup.values().stream().filter(ShardProgress::hasLog).count()
        == state.getShardsCount();
  }

  /** Whether every shard has a leader that has found no foreign segment in its stored log. */
  boolean areLogsChecked() {
    return byGroup.size() == state.getShardsCount()
        && byGroup.values().stream().noneMatch(ShardProgress::getUnchecked);
  }

  boolean isAnyLogChecked() {
    return byGroup.values().stream().anyMatch(shard -> !shard.getUnchecked());
  }

  /** Returns the address hashes of the nodes that responded, by ID. */
  Map<String, Integer> addressHashes() {
    Map<String, Integer> hashes = new HashMap<>();
    nodes.forEach((id, node) -> hashes.put(id, node.getAddressHash()));
    return hashes;
  }

  boolean hasGap() {
    return ArchiveConfigs.hasRemovalGap(config) || byGroup.values().stream().anyMatch(this::hasGap);
  }

  private boolean hasGap(ShardProgress shard) {
    return shard.hasLog() && ArchiveConfigs.hasGap(config, shard.getGroupId(), shard.getLog());
  }

  boolean allRun(String release) {
    return nodes.values().stream().allMatch(node -> node.getRelease().equals(release));
  }

  long logBytes(String groupId) {
    return byGroup.getOrDefault(groupId, ShardProgress.getDefaultInstance()).getLog().getBytes();
  }

  long logBytesSinceBase() {
    return byGroup.keySet().stream()
        .mapToLong(
            group -> logBytes(group) - ArchiveConfigs.basePosition(config, group).getLogBytes())
        .sum();
  }

  /** Returns why the log or the metadata cannot be archived now; empty if they can. */
  String uploadError() {
    for (Shard shard : state.getShardsList()) {
      ShardProgress progress = of(shard);
      if (progress == null) {
        return "shard " + shard.getNumber() + " has no reachable leader";
      }
      if (!progress.getError().isEmpty()) {
        return "shard " + shard.getNumber() + ": " + progress.getError();
      }
    }
    return coordinator
        .map(CoordinatorProgress::getMetadataError)
        .orElse("the metadata group has no reachable leader");
  }

  ArchiveStatus status() {
    List<ShardArchiveStatus> shards =
        state.getShardsList().stream()
            .sorted(Comparator.comparingInt(Shard::getNumber))
            .map(this::status)
            .toList();
    long lagMillis =
        shards.stream()
            .mapToLong(ShardArchiveStatus::getLagMillis)
            .reduce(coordinator().getMetadataLagMillis(), Math::max);
    boolean allKnown = byGroup.size() == shards.size();
    return ArchiveStatus.newBuilder()
        .setEnabled(true)
        .setClusterId(state.getClusterId())
        .setUrl(config.getUrl())
        .setHistory(config.getHistory().getId())
        .setHistoryStartedMillis(config.getHistory().getStartedMillis())
        .setHistoryCause(config.getHistory().getCause())
        .setBaseEveryMillis(config.getBaseEveryMillis())
        .setUploadEveryMillis(config.getUploadEveryMillis())
        .setRetainMillis(config.getRetainMillis())
        .setRecoverableUntilMillis(allKnown && config.hasLastBase() ? recoverableUntilMillis() : 0)
        .setLagMillis(lagMillis)
        .setLagging(!allKnown || lagMillis > ArchiveConfigs.MAX_LAG.toMillis())
        .setGap(hasGap())
        .setBacklogBytes(
            nodes.values().stream().mapToLong(NodeProgress::getBacklogBytes).max().orElse(0))
        .setLastBaseMillis(config.getLastBase().getTimeMillis())
        .setLastBaseBytes(config.getLastBase().getBytes())
        .setBaseInProgress(coordinator().getBaseInProgress())
        .setLastError(lastError())
        .addAllShards(shards)
        .addAllUnreachableNodes(
            state.getNodesList().stream()
                .filter(node -> !nodes.containsKey(node.getId()))
                .map(Node::getName)
                .toList())
        .build();
  }

  private long recoverableUntilMillis() {
    return byGroup.values().stream()
        .mapToLong(shard -> shard.getNowMillis() - ArchiveConfigs.lagMillis(config, shard))
        .min()
        .orElse(0);
  }

  private String lastError() {
    return Stream.of(uploadError(), coordinator().getBaseError(), coordinator().getRetentionError())
        .filter(error -> !error.isEmpty())
        .findFirst()
        .orElse("");
  }

  private ShardArchiveStatus status(Shard shard) {
    ShardArchiveStatus.Builder status =
        ShardArchiveStatus.newBuilder().setNumber(shard.getNumber());
    ShardProgress progress = of(shard);
    return progress == null
        ? status.setUnknown(true).build()
        : status
            .setArchivedIndex(progress.hasLog() ? progress.getLog().getIndex() : -1)
            .setLagMillis(ArchiveConfigs.lagMillis(config, progress))
            .setGap(hasGap(progress))
            .setError(progress.getError())
            .build();
  }
}
