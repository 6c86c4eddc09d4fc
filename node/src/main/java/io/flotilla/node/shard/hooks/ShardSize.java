package io.flotilla.node.shard.hooks;

import io.flotilla.node.heap.HeapSize;

/** A replica's memory usage as of its last applied entry. Thread-safe. */
public interface ShardSize {
  /** The bytes that MEMORY USAGE reports for its keys, or 0 while it loads a snapshot. */
  long bytes();

  /**
   * The most heap that those keys take, now and after a load, on a node with regions of this size.
   * Writes are admitted by it.
   */
  default long heapBytes(long regionBytes) {
    return bytes();
  }

  /** The same on this node. */
  default long heapBytes() {
    return heapBytes(HeapSize.REGION_BYTES);
  }

  /** The data that open transactions will add. Only the replica that evaluated them knows it. */
  default long reservedBytes() {
    return 0;
  }

  /**
   * The most that the holders of its locks may add beyond their arguments. All replicas know it.
   */
  default long lockedGrowthBytes() {
    return 0;
  }

  /** The memory that must stay free for a state that is on disk until its turn; otherwise 0. */
  default long unloadedBytes() {
    return 0;
  }

  /** Whether it is loading a snapshot, whose keys use memory but are not counted yet. */
  default boolean isLoading() {
    return false;
  }

  /** The part of {@link #bytes} that counts toward maxmemory. A cache counts moving slots once. */
  default long chargedBytes() {
    return bytes();
  }

  /** Whether it has keys that may be evicted. */
  boolean canEvict();

  /**
   * Whether the replica has caught up, so that this is the shard's current size and not an old one.
   */
  boolean isCurrent();

  /**
   * The heap that must stay free for copies of strings and sketches, which no entry's budget covers
   * because they depend on this replica's reads and snapshots.
   */
  default long copyBytes() {
    return 0;
  }
}
