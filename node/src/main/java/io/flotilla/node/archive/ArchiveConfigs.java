package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archiving.ShardProgress;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.text.HistoryName;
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

  /** Returns the keys of the history that the cluster writes, or would write after a start. */
  static ArchiveKeys keys(MetadataState state) {
    ArchiveConfig config = state.getArchive();
    String id =
        config.getClusterId().equals(state.getClusterId()) ? config.getHistory().getId() : "";
    return new ArchiveKeys(new HistoryName(state.getClusterId(), id).directory());
  }

  /** Whether a new history, rather than a command, has replaced this generation. */
  static boolean beginsHistoryAfter(ArchiveConfig config, long generation) {
    return config.getEnabled()
        && config.getGeneration() > generation
        && config.getGeneration() == config.getHistory().getStartedMillis();
  }

  /**
   * Begins a generation. Keeps the schedule, so that it cannot shorten the retention by accident.
   */
  static ArchiveConfig.Builder restarted(
      MetadataState state, ArchiveConfig previous, long generation, long nowMillis) {
    ArchiveConfig.Builder next =
        ArchiveConfig.newBuilder()
            .setEnabled(true)
            .setClusterId(state.getClusterId())
            .setUrl(previous.getUrl())
            .setGeneration(generation)
            .setStartedMillis(nowMillis)
            .setBaseEveryMillis(previous.getBaseEveryMillis())
            .setUploadEveryMillis(previous.getUploadEveryMillis())
            .setRetainMillis(previous.getRetainMillis())
            .addAllInitialGroups(state.getShardsList().stream().map(Shard::getGroupId).toList())
            // Only release 0.2.0 starts a generation without any claim.
            .addAllClaims(Claims.withNew(previous).getClaimsList());
    if (!previous.getClusterId().equals(state.getClusterId())) {
      return next;
    }
    next.addAllWriters(previous.getWritersList());
    return previous.hasHistory() ? next.setHistory(previous.getHistory()) : next;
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
