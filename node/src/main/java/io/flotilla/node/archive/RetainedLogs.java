package io.flotilla.node.archive;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.LocalLog;
import io.flotilla.proto.snapshot.ArchiveState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which log entries this node's replicas keep for the archive. Every replica keeps those
 * that are not archived, so that any of them can upload after a failover. If that backlog grows too
 * large, the archive gets a gap and the database continues.
 *
 * <p>Thread-safe; one thread calls {@link #enforceLimits}.
 */
public final class RetainedLogs {
  private static final Logger log = LoggerFactory.getLogger(RetainedLogs.class);
  private static final long NOTHING = Long.MAX_VALUE;

  /** Ratis indexes each entry on disk with this much heap. */
  private static final int HEAP_BYTES_PER_ENTRY = 17;

  private final LocalLog.Extent limit;
  private volatile long generation;
  private volatile Set<GroupId> released = Set.of();
  private volatile long backlogBytes;

  public RetainedLogs(long maxBacklogBytes, long maxIndexBytes) {
    this.limit = new LocalLog.Extent(maxBacklogBytes, maxIndexBytes / HEAP_BYTES_PER_ENTRY);
  }

  /** Returns the first index that a replica in this state must not purge. */
  public long firstIndex(GroupId group, ArchiveState state) {
    return released.contains(group) ? NOTHING : firstUnarchived(state);
  }

  /** Follows the shard's own state, because the metadata may be outdated after a restart. */
  private long firstUnarchived(ArchiveState state) {
    if (state.getGeneration() < generation) {
      return 0;
    }
    return state.getOn() ? state.getIndex() + 1 : NOTHING;
  }

  /**
   * Releases the largest backlogs until the others are within the limit. Lists files.
   *
   * @param activeGeneration 0 if the cluster does not archive
   */
  void enforceLimits(List<ArchivedShard> shards, long activeGeneration, boolean lowOnDisk) {
    generation = activeGeneration;
    Map<GroupId, LocalLog.Extent> backlogs = new HashMap<>();
    shards.forEach(shard -> backlogs.put(shard.group(), backlog(shard)));
    List<GroupId> smallestFirst = new ArrayList<>(backlogs.keySet());
    smallestFirst.sort(
        Comparator.comparingLong(
            group -> backlogs.getOrDefault(group, LocalLog.Extent.NONE).bytes()));
    Set<GroupId> excess = new HashSet<>();
    LocalLog.Extent kept = LocalLog.Extent.NONE;
    for (GroupId group : smallestFirst) {
      LocalLog.Extent backlog = backlogs.getOrDefault(group, LocalLog.Extent.NONE);
      if (backlog.entries() > 0 && (lowOnDisk || exceedsLimit(kept.plus(backlog)))) {
        excess.add(group);
      } else {
        kept = kept.plus(backlog);
      }
    }
    if (!released.containsAll(excess)) {
      log.warn(
          "purging log entries that are not archived: groups={} cause={}. See `flotilla archive"
              + " status`",
          excess,
          lowOnDisk
              ? "the disk is nearly full"
              : "the backlog exceeds archive.max-backlog-mebibytes or its share of the heap");
    }
    released = excess;
    backlogBytes = kept.bytes();
    shards.stream()
        .filter(shard -> shard.archiveState().getGeneration() != 0)
        .forEach(ArchivedShard::purgeReleased);
  }

  private boolean exceedsLimit(LocalLog.Extent backlog) {
    return backlog.bytes() > limit.bytes() || backlog.entries() > limit.entries();
  }

  private LocalLog.Extent backlog(ArchivedShard shard) {
    try {
      return shard.purgeableFrom(firstUnarchived(shard.archiveState()));
    } catch (IOException e) {
      log.debug("cannot measure the archive's backlog: group={}", shard.group(), e);
      return LocalLog.Extent.NONE;
    }
  }

  /** The size of the log that only the archive needs. */
  public long backlogBytes() {
    return backlogBytes;
  }
}
