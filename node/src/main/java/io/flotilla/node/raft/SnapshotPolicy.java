package io.flotilla.node.raft;

import io.flotilla.statemachine.ids.NodeId;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Decides when a replica's next snapshot is due, from what it has applied since the last one. The
 * limits grow with the snapshot, so the work per write is constant, and loading a dataset takes a
 * logarithmic number of snapshots. They count {@link RaftSettings#snapshotLogPercent} of its size.
 * Not thread-safe.
 */
final class SnapshotPolicy {
  /**
   * A snapshot is due after this much time spent applying entries. A tiny entry can run a script
   * for seconds, so neither the number nor the size of entries limits replay time.
   */
  private static final long MAX_REPLAY_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** A large shard waits longer, 20 s per GB of its last snapshot: writing one costs time too. */
  private static final long REPLAY_NANOS_PER_SNAPSHOT_BYTE = 20;

  /** The limit on entries applies per this many bytes of the last snapshot. */
  private static final double BYTES_PER_ENTRY_LIMIT = 512 << 20;

  /** Writing a snapshot of this size takes seconds, so it should not coincide with others. */
  private static final long LARGE_BYTES = 64 << 20;

  /** The last of a group's voters takes a large snapshot earlier by this share of the limits. */
  private static final double MAX_STAGGER = 1.0 / 3;

  /** A large snapshot waits for those of other groups until this multiple of the limits. */
  private static final double MAX_DEFERRAL = 1.5;

  /**
   * The entries in which a bulk load adds data count this many times less. A snapshot of that data
   * would be no smaller and no faster to read, and an import ends with one.
   */
  private static final int LOAD_DISCOUNT = 4;

  /** A state that has lost half of its size, and this much, would replay its peak in vain. */
  private static final long MIN_SHRUNK_BYTES = 64 << 20;

  /** Below this share of the limits, a replay is much faster than writing a snapshot. */
  private static final double MIN_SHARE_BEFORE_STOP = 0.25;

  private static final long UNKNOWN = -1;

  private final RaftSettings settings;
  private final NodeId self;
  private final Supplier<Set<NodeId>> voters;
  private long entries;
  private long bytes;
  private long applyNanos;
  private long stateBytes;
  private long peakStateBytes;

  /** The commit index when the snapshot became due. */
  private long awaitedIndex = UNKNOWN;

  /** NaN until it is needed and the voters are known. */
  private double stagger = Double.NaN;

  SnapshotPolicy(RaftSettings settings, NodeId self, Supplier<Set<NodeId>> voters) {
    this.settings = settings;
    this.self = self;
    this.voters = voters;
  }

  void applied(long entryBytes, long nanos, long loadedBytes) {
    boolean isLoad = loadedBytes > entryBytes / 2;
    entries++;
    bytes += isLoad ? entryBytes / LOAD_DISCOUNT : entryBytes;
    applyNanos += isLoad ? 0 : nanos; // The size of a load bounds its replay time.
  }

  /** Records the size of the state. */
  void resized(long newBytes) {
    stateBytes = newBytes;
    peakStateBytes = Math.max(peakStateBytes, newBytes);
  }

  /** Whether a restart would need far more memory for the snapshot and the log than it keeps. */
  boolean hasShrunk() {
    return peakStateBytes - stateBytes >= Math.max(MIN_SHRUNK_BYTES, stateBytes);
  }

  /** Starts counting for the next snapshot. */
  void reset() {
    entries = 0;
    bytes = 0;
    applyNanos = 0;
    peakStateBytes = 0;
    awaitedIndex = UNKNOWN;
    stagger = Double.NaN;
  }

  private double stagger() {
    if (Double.isNaN(stagger)) {
      Set<NodeId> all = voters.get();
      if (all.isEmpty()) {
        return 0;
      }
      long rank = all.stream().filter(voter -> voter.compareTo(self) < 0).count();
      stagger = MAX_STAGGER * Math.min(1, rank / Math.max(1.0, all.size() - 1));
    }
    return stagger;
  }

  /**
   * @param lastBytes the size of the last snapshot
   * @param writerBusy whether another group's snapshot is being written. One that is queued behind
   *     it must buffer the old value of every key that changes.
   */
  boolean isDue(long lastBytes, boolean writerBusy) {
    return hasReached(
        lastBytes < LARGE_BYTES ? 1 : writerBusy ? MAX_DEFERRAL : 1 - stagger(), lastBytes);
  }

  /**
   * Whether a due snapshot should wait for the entries that were committed when it became due. It
   * would slow their replay, and be outdated afterward. One that saves memory never waits.
   *
   * @param committedIndex negative until the replica has had a leader
   */
  boolean awaitsReplay(long appliedIndex, long committedIndex) {
    if (awaitedIndex == UNKNOWN) {
      awaitedIndex = Math.max(UNKNOWN, committedIndex);
    }
    return !hasShrunk() && (awaitedIndex == UNKNOWN || appliedIndex < awaitedIndex);
  }

  /** Whether a snapshot would noticeably shorten the next start. */
  boolean isDueBeforeStop(long lastBytes) {
    return hasReached(MIN_SHARE_BEFORE_STOP, lastBytes);
  }

  private boolean hasReached(double share, long lastBytes) {
    long scaledBytes = lastBytes * settings.snapshotLogPercent() / 100;
    return hasShrunk()
        || entries
            >= share * settings.snapshotEntries() * Math.max(1, scaledBytes / BYTES_PER_ENTRY_LIMIT)
        || bytes >= share * Math.max(settings.snapshotLogBytes(), scaledBytes)
        || applyNanos
            >= share * Math.max(MAX_REPLAY_NANOS, REPLAY_NANOS_PER_SNAPSHOT_BYTE * scaledBytes);
  }
}
