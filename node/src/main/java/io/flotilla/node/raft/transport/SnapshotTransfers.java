package io.flotilla.node.raft.transport;

import io.flotilla.statemachine.ids.NodeId;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * Records the snapshot from which each follower of one replica is catching up. It outlives terms,
 * so the replica keeps that file and the log after it, and resumes when it leads again.
 *
 * <p>Thread-safe.
 */
public final class SnapshotTransfers {
  /** A transfer is abandoned after this long without progress. */
  static final long EXPIRY_NANOS = TimeUnit.MINUTES.toNanos(5);

  /**
   * @param snapshot null once the follower has installed it
   * @param index the follower needs the log from this entry on
   */
  private record Transfer(@Nullable SnapshotInfo snapshot, long index, long progressNanos) {}

  private final Map<NodeId, Transfer> transfers = new ConcurrentHashMap<>();
  private final LongSupplier clock;

  /** Guarded by this object's monitor. */
  private boolean lowOnDisk;

  public SnapshotTransfers(LongSupplier clock) {
    this.clock = clock;
  }

  /**
   * Returns the snapshot to send: the one that the follower has partly received, unless it would
   * then need another.
   *
   * @param isInLog whether the log has the entry at an index
   */
  SnapshotInfo choose(NodeId follower, SnapshotInfo latest, LongPredicate isInLog) {
    Transfer transfer = transfers.get(follower);
    SnapshotInfo begun = transfer == null ? null : transfer.snapshot;
    return begun != null && begun.getIndex() < latest.getIndex() && isInLog.test(begun.getIndex())
        ? begun
        : latest;
  }

  /** Records that the follower has accepted a chunk. */
  synchronized void onChunkAccepted(NodeId follower, SnapshotInfo snapshot) {
    if (!lowOnDisk) {
      transfers.put(follower, new Transfer(snapshot, snapshot.getIndex(), clock.getAsLong()));
    }
  }

  /** While set, no transfer is recorded. Returns whether the disk has just become low. */
  public synchronized boolean setLowOnDisk(boolean low) {
    boolean becameLow = low && !lowOnDisk;
    lowOnDisk = low;
    if (becameLow) {
      transfers.clear();
    }
    return becameLow;
  }

  /** Whether the replica keeps this snapshot's file, so that a failure to read it is damage. */
  boolean isKept(SnapshotInfo snapshot, @Nullable SnapshotInfo latest) {
    return latest == null
        || snapshot.getIndex() >= latest.getIndex()
        || snapshotIndexes().contains(snapshot.getIndex());
  }

  /** Records that the follower has everything up to this index. */
  void onMatched(NodeId follower, long index) {
    transfers.computeIfPresent(
        follower,
        (node, transfer) ->
            index < transfer.index ? transfer : new Transfer(null, index, clock.getAsLong()));
  }

  /** Forgets a follower that has caught up, or whose snapshot is damaged. */
  void forget(NodeId follower) {
    transfers.remove(follower);
  }

  /** The first log index that each follower needs. */
  public LongStream firstIndexes() {
    return unexpired().mapToLong(Transfer::index);
  }

  /** The indexes of the snapshots whose files are still needed. */
  public Set<Long> snapshotIndexes() {
    return unexpired()
        .filter(transfer -> transfer.snapshot != null)
        .map(Transfer::index)
        .collect(Collectors.toSet());
  }

  private Stream<Transfer> unexpired() {
    long now = clock.getAsLong();
    transfers.values().removeIf(transfer -> now - transfer.progressNanos > EXPIRY_NANOS);
    return transfers.values().stream();
  }
}
