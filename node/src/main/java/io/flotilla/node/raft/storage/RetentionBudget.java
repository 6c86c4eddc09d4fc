package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.LongStream;

/**
 * Limits the entries that a node's groups together retain for followers ({@link LogRetention}),
 * because Ratis indexes each one on the heap.
 *
 * <p>Thread-safe.
 */
public final class RetentionBudget {
  /** The index takes 17 bytes per entry, in arrays that double. */
  static final int HEAP_BYTES_PER_ENTRY = 34;

  private final long maxEntries;
  private final Set<GroupId> groups;
  private final Map<GroupId, Long> reserved = new HashMap<>();

  /**
   * @param groups a thread-safe view of the node's groups
   */
  public RetentionBudget(long heapBytes, Set<GroupId> groups) {
    this.maxEntries = heapBytes / HEAP_BYTES_PER_ENTRY;
    this.groups = groups;
  }

  /**
   * The entries that one group may retain for absent or slow followers. Half of the budget is left
   * to transfers, which may never finish without their log.
   */
  public long maxLaggingEntries() {
    return maxEntries / 2 / Math.max(1, groups.size());
  }

  /**
   * Replaces a group's reservation, and returns the last index to purge: the lowest of the limits
   * that fits the budget, or else the snapshot's index.
   */
  public synchronized long reserve(GroupId group, long snapshotIndex, long... purgeLimits) {
    reserved.keySet().removeIf(each -> each.equals(group) || !groups.contains(each));
    long freeEntries = maxEntries - reserved.values().stream().mapToLong(Long::longValue).sum();
    long limit =
        LongStream.of(purgeLimits)
            .filter(each -> snapshotIndex - each <= freeEntries)
            .reduce(snapshotIndex, Math::min);
    reserved.put(group, snapshotIndex - limit);
    return limit;
  }

  /** Ends a group's reservation. */
  public synchronized void release(GroupId group) {
    reserved.remove(group);
  }
}
