package io.flotilla.node.archive;

import io.flotilla.proto.archiving.ShardProgress;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays a shard's removal until its log is archived, because the shards that took its slots depend
 * on that log. After a minute it records a gap instead. Called repeatedly by one thread.
 */
public final class ShardRemovalWait {
  private static final Logger log = LoggerFactory.getLogger(ShardRemovalWait.class);

  static final Duration MAX_WAIT = Duration.ofMinutes(1);

  /** A longer pause between calls means that the removal was stopped, or run by another node. */
  private static final Duration MAX_PAUSE = Duration.ofSeconds(30);

  private final ArchiveContext context;
  private String shardId = "";
  private SyncTarget target = new SyncTarget();
  private long sinceNanos;
  private long calledNanos;

  public ShardRemovalWait(ArchiveContext context) {
    this.context = context;
  }

  /** Returns whether the shard may be removed now. Blocks for a round of calls. */
  public boolean isOver(Shard shard) {
    MetadataState state = context.cluster().known();
    ArchiveConfig config = ArchiveConfigs.active(state);
    if (config == null) {
      return true;
    }
    if (!shard.getId().equals(shardId) || context.hasElapsed(MAX_PAUSE, calledNanos)) {
      shardId = shard.getId();
      target = new SyncTarget();
      sinceNanos = context.nanoTime();
    }
    try {
      return isOver(
          shard, config, ClusterProgress.collect(context.cluster(), state, target.wantedRounds()));
    } catch (IOException e) {
      log.debug("cannot record a gap in the archive, retrying", e);
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } finally {
      calledNanos = context.nanoTime();
    }
  }

  private boolean isOver(Shard shard, ArchiveConfig config, ClusterProgress progress)
      throws IOException {
    boolean reached = target.isReached(progress, List.of(shard));
    if (!reached && !context.hasElapsed(MAX_WAIT, sinceNanos)) {
      return false;
    }
    ShardProgress last = progress.of(shard);
    // A base in progress may precede a gap that the last base does not show.
    boolean mayHaveGap =
        last == null
            || ArchiveConfigs.hasGap(config, shard.getGroupId(), last.getLog())
            || (!config.hasLastBase() && last.getLog().getGapMillis() != 0);
    if (!reached || mayHaveGap) {
      recordGap(
          last == null
              ? config.getLastBase().getTimeMillis()
              : ArchiveConfigs.completeUntilMillis(config, last));
      log.warn(
          "removing a shard whose log is not fully archived, so the archive has a gap until the"
              + " next base: shard={}",
          shard.getNumber());
    }
    return true;
  }

  private void recordGap(long sinceMillis) throws IOException {
    ArchiveConfig unused = context.cluster().update(config -> withGap(config, sinceMillis));
    context.counters().gaps.increment();
  }

  private static ArchiveConfig withGap(ArchiveConfig config, long sinceMillis) {
    ArchiveConfig requested = ArchiveConfigs.withBaseRequest(config);
    return requested.toBuilder()
        .setGapRequest(requested.getBaseRequests())
        .setGapMillis(
            ArchiveConfigs.hasRemovalGap(config)
                ? Math.min(config.getGapMillis(), sinceMillis)
                : sinceMillis)
        .build();
  }
}
