package io.flotilla.node.guards;

import io.flotilla.node.proposal.EntryBudgets;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.MemoryReport;
import io.flotilla.node.proposal.ShardSize;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.metadata.NodeId;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Derives a shard's entry budget from the heap of its replica with the least free memory.
 *
 * <pre>
 *   100 %  the heap
 *    95 %  the space below is shared out for the growth and the replies of single commands
 *    85 %  entries add no data; writes that were admitted and scripts that began may get this far
 *    80 %  the mark: writes are refused before the log
 * </pre>
 *
 * <p>These levels apply to the counted data plus a reserve for the node and its logs. Counting
 * misses some memory: G1 rounds large arrays up to whole regions, and clients and scripts are not
 * counted. So the budget also ends at the node's measured ceiling.
 *
 * <p>A shard has the same size on all replicas. The leader therefore uses its own, current counts
 * for the shards that it holds, and another node's report only for the rest. Any thread.
 */
final class HeapBudgets implements EntryBudgets {
  /** A stored byte can take over two in the heap, and an entry passes its budget by an eighth. */
  private static final int GROWTH_DIVISOR = 3;

  /** Replies take as much, and must fit beside the growth. */
  private static final int REPLY_DIVISOR = 4;

  /** Enough for ordinary scripts and replies, however full the heap is. */
  private static final long MIN_ITEM_BYTES = 1 << 20;

  /** The shards of a full node still have this fraction of the heap for replies. */
  private static final int MIN_REPLY_FRACTION = 32;

  /**
   * What one node has left.
   *
   * @param admissionBytes until writes are refused before the log; negative beyond that
   */
  private record Room(long admissionBytes, long freeBytes, long growthBytes, long replyBytes) {
    Room min(Room other) {
      return new Room(
          Math.min(admissionBytes, other.admissionBytes),
          Math.min(freeBytes, other.freeBytes),
          Math.min(growthBytes, other.growthBytes),
          Math.min(replyBytes, other.replyBytes));
    }
  }

  private final NodeId self;
  private final DataLimit limit;
  private final MemoryReports reports;
  private final Function<GroupId, @Nullable ShardSize> sizes;
  private final Predicate<GroupId> leads;
  private volatile long readBytes;
  private volatile boolean wasFull;

  HeapBudgets(
      NodeId self,
      DataLimit limit,
      MemoryReports reports,
      Function<GroupId, @Nullable ShardSize> sizes,
      Predicate<GroupId> leads) {
    this.self = self;
    this.limit = limit;
    this.reports = reports;
    this.sizes = sizes;
    this.leads = leads;
    this.readBytes = MIN_ITEM_BYTES;
  }

  @Override
  public EntryBudget forBatch(GroupId shard) {
    long unmeasured = unmeasuredBytes();
    Room least = withOtherReplicas(roomOf(self, unmeasured), shard, unmeasured);
    if (least.admissionBytes() < 0) {
      wasFull = true;
    }
    return new EntryBudget(
        least.freeBytes(), least.growthBytes(), least.replyBytes(), EntryBudget.USUAL_STEPS);
  }

  @Override
  public long readBytes() {
    return readBytes;
  }

  /**
   * Whether this node, or a replica of a shard that it leads, is above its mark. Called for every
   * write: true may come one batch late, but false comes as soon as data is deleted.
   */
  boolean isFull() {
    return wasFull && admissionBytes() < 0;
  }

  /** How much data the fullest of those nodes can take before writes are refused. */
  long admissionBytes() {
    Room least = roomOf(self, 0);
    for (GroupId shard : limit.shardsOn(self)) {
      if (leads.test(shard)) {
        least = withOtherReplicas(least, shard, 0);
      }
    }
    return least.admissionBytes();
  }

  /** Recomputes the values that are cached for reads and writes. */
  void refresh() {
    readBytes = Math.max(roomOf(self, 0).replyBytes(), countedReadBytes());
    wasFull = admissionBytes() < 0;
  }

  /**
   * What a read may take if all data has its largest overhead. The measured heap includes replies
   * that were sent long ago, and those must not turn later reads into errors.
   */
  private long countedReadBytes() {
    int shards = Math.max(1, limit.shardsOn(self).size());
    long used = limit.usedBytes();
    long free =
        limit.admissibleBytes(reports.of(self).ceilingBytes(), shards)
            - used
            - maxOverheadBytes(used);
    return free / shards / REPLY_DIVISOR;
  }

  private Room withOtherReplicas(Room room, GroupId shard, long unmeasuredBytes) {
    Room least = room;
    for (NodeId node : limit.replicasOf(shard)) {
      if (!node.equals(self)) {
        least = least.min(roomOf(node, unmeasuredBytes));
      }
    }
    return least;
  }

  /** The most heap that this much new data takes beyond its counted size. */
  static long maxOverheadBytes(long grownBytes) {
    return Math.max(0, grownBytes + grownBytes / 4);
  }

  /** The possible overhead of the data that was added since this node's last report. */
  private long unmeasuredBytes() {
    return maxOverheadBytes(limit.usedBytes() - reports.of(self).countedBytes());
  }

  private Room roomOf(NodeId node, long unmeasuredBytes) {
    MemoryReport report = reports.of(node);
    List<GroupId> held = limit.shardsOn(node);
    long used = 0;
    for (GroupId shard : held) {
      ShardSize size = sizes.apply(shard);
      used +=
          size != null && (size.isCurrent() || node.equals(self))
              ? size.bytes()
              : report.shardBytes().getOrDefault(shard, 0L);
    }
    long belowMark = limit.admissibleBytes(report.markBytes(), held.size()) - used;
    long aboveMark = report.heapBytes() - report.markBytes();
    long measured = report.ceilingBytes() - report.uncountedBytes() - unmeasuredBytes - used;
    int shards = Math.max(1, held.size()); // all of them may apply an entry at the same time
    long share = Math.min(belowMark + aboveMark / 4 * 3, measured) / shards;
    long minReply = Math.max(MIN_ITEM_BYTES, report.heapBytes() / MIN_REPLY_FRACTION / shards);
    return new Room(
        report.refusesWrites() ? -1 : belowMark,
        Math.min(belowMark + aboveMark / 4, measured),
        Math.max(MIN_ITEM_BYTES, share / GROWTH_DIVISOR),
        Math.max(minReply, share / REPLY_DIVISOR));
  }
}
