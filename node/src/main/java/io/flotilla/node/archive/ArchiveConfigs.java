package io.flotilla.node.archive;

import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archiving.ShardProgress;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Interprets the archive's configuration. */
public final class ArchiveConfigs {
  /** The lag above which the status commands warn. */
  public static final Duration MAX_LAG = Duration.ofMinutes(5);

  private ArchiveConfigs() {}

  /** Returns null if the cluster does not archive. */
  static @Nullable ArchiveConfig active(MetadataState state) {
    ArchiveConfig config = state.getArchive();
    return config.getEnabled() && config.getClusterId().equals(state.getClusterId())
        ? config
        : null;
  }

  /** Returns a shard's position in the last base; index -1 for a shard that was added later. */
  static ArchiveConfig.Position basePosition(ArchiveConfig config, String groupId) {
    return config.getLastBase().getPositionsList().stream()
        .filter(position -> position.getGroupId().equals(groupId))
        .findAny()
        .orElse(ArchiveConfig.Position.newBuilder().setIndex(-1).build());
  }

  /** Whether entries are missing between the last base and the shard's archived log. */
  static boolean hasGap(ArchiveConfig config, String groupId, ArchivedLog log) {
    return config.hasLastBase() && log.getStartIndex() > basePosition(config, groupId).getIndex();
  }

  /** Whether a shard was removed with an incomplete log since the last base. */
  static boolean hasRemovalGap(ArchiveConfig config) {
    return config.getGapRequest() > config.getLastBase().getRequest();
  }

  /** Returns the time up to which a shard's log continues the last base. */
  static long completeUntilMillis(ArchiveConfig config, ShardProgress shard) {
    ArchivedLog log = shard.getLog();
    long logMillis =
        !shard.hasLog()
            ? shard.getLeadingSinceMillis()
            : hasGap(config, shard.getGroupId(), log) ? log.getGapMillis() : log.getTimeMillis();
    return Math.max(config.getLastBase().getTimeMillis(), logMillis);
  }

  /** Returns the age of the shard's oldest write that may not be recoverable. */
  static long lagMillis(ArchiveConfig config, ShardProgress shard) {
    long untilMillis =
        config.hasLastBase() ? completeUntilMillis(config, shard) : config.getStartedMillis();
    if (hasRemovalGap(config)) {
      untilMillis = Math.min(untilMillis, config.getGapMillis());
    }
    return Math.max(0, shard.getNowMillis() - untilMillis);
  }

  /** Returns the configuration after a sync. A concurrent one may have come further. */
  static ArchiveConfig withSynced(ArchiveConfig config, Map<String, Long> indexes) {
    Map<String, Long> merged = new TreeMap<>(indexes);
    config
        .getSyncedList()
        .forEach(old -> merged.merge(old.getGroupId(), old.getIndex(), Math::max));
    ArchiveConfig.Builder synced = config.toBuilder().clearSynced();
    merged.forEach((group, index) -> synced.addSyncedBuilder().setGroupId(group).setIndex(index));
    return synced.build();
  }

  /** Returns the configuration with one more request for a base. */
  static ArchiveConfig withBaseRequest(ArchiveConfig config) {
    return config.toBuilder().setBaseRequests(config.getBaseRequests() + 1).build();
  }
}
