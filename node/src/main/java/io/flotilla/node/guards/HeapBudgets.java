package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.MemoryReport;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.EntryBudget;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Derives a shard's entry budget from the heap of its replica with the least free memory.
 *
 * <pre>
 *   100 %  maximum heap
 *    95 %  the space below is divided among the growth and the replies of single commands
 *    85 %  entries add no data; admitted writes and running scripts may get this far
 *    80 %  the threshold: writes are rejected before they reach the log
 * </pre>
 *
 * <p>These levels apply to the data's {@linkplain ShardSize#heapBytes bound} plus a reserve for the
 * node and its logs. Clients and scripts are not included, so the budget is also capped by the
 * node's measured ceiling.
 *
 * <p>Data must also leave space below 95 % for {@link ShardSize#copyBytes}, for imports, and for
 * the transactions that other leaders may have evaluated.
 *
 * <p>A shard has the same size on all replicas, apart from its padding and a little spare capacity.
 * The leader therefore uses its own, current counts for the shards that it holds, and another
 * node's report only for the rest. Thread-safe.
 */
final class HeapBudgets implements EntryBudgets {
  /**
   * A stored byte can use more than two bytes of heap, and an entry may exceed its budget by an
   * eighth.
   */
  private static final int GROWTH_DIVISOR = 3;

  /** Replies have the same overhead and must fit in addition to the growth. */
  private static final int REPLY_DIVISOR = 4;

  /** Enough for ordinary scripts and replies, however full the heap is. */
  private static final long MIN_ITEM_BYTES = 1 << 20;

  /** The shards of a full node still have this fraction of the heap for replies. */
  private static final int MIN_REPLY_FRACTION = 32;

  /** A node that can still accept this fraction of its heap is not about to fill up too. */
  private static final int AMPLE_FRACTION = 10;

  /**
   * The remaining capacity of one node.
   *
   * @param admissionBytes bytes left until writes are rejected before the log; negative beyond that
   *     point
   * @param spareBytes bytes below 95 % that are neither used nor reserved
   */
  private record Headroom(
      long admissionBytes, long freeBytes, long growthBytes, long replyBytes, long spareBytes) {
    Headroom min(Headroom other) {
      return new Headroom(
          Math.min(admissionBytes, other.admissionBytes),
          Math.min(freeBytes, other.freeBytes),
          Math.min(growthBytes, other.growthBytes),
          Math.min(replyBytes, other.replyBytes),
          Math.min(spareBytes, other.spareBytes));
    }
  }

  private final NodeId self;
  private final MaxmemoryLimit limit;
  private final MemoryReports reports;
  private final Function<GroupId, @Nullable ShardSize> sizes;
  private final Predicate<GroupId> leads;
  private final MemoryPool pool;
  private volatile long readBytes;
  private volatile boolean wasFull;

  HeapBudgets(
      NodeId self,
      MaxmemoryLimit limit,
      MemoryReports reports,
      Function<GroupId, @Nullable ShardSize> sizes,
      Predicate<GroupId> leads,
      MemoryPool pool) {
    this.self = self;
    this.pool = pool;
    this.limit = limit;
    this.reports = reports;
    this.sizes = sizes;
    this.leads = leads;
    this.readBytes = MIN_ITEM_BYTES;
  }

  @Override
  public EntryBudget forBatch(GroupId shard) {
    long unmeasured = unmeasuredBytes();
    Headroom own = headroomOf(self, unmeasured, pool.reservedBytes(MemoryUse.REPLIES));
    Headroom tightest = withOtherReplicas(own, shard, unmeasured);
    if (tightest.admissionBytes() < 0) {
      wasFull = true;
    }
    return new EntryBudget(
        tightest.freeBytes(),
        tightest.growthBytes(),
        tightest.replyBytes(),
        EntryBudget.DEFAULT_STEPS);
  }

  @Override
  public long readBytes() {
    return readBytes;
  }

  /**
   * Whether this node, or a replica of a shard that it leads, is above its threshold. Called for
   * every write: it may turn true one batch late, but turns false as soon as data is deleted.
   */
  boolean isFull() {
    return wasFull && admissionBytes() < 0;
  }

  /** Returns how much data the fullest of those nodes can accept before writes are rejected. */
  long admissionBytes() {
    Headroom tightest = headroomOf(self, 0);
    for (GroupId shard : limit.shardsOn(self)) {
      if (leads.test(shard)) {
        tightest = withOtherReplicas(tightest, shard, 0);
      }
    }
    return tightest.admissionBytes();
  }

  /** Returns this node and the replicas of the shards that it leads, if their heap is full. */
  Set<NodeId> fullNodes() {
    return limit.shardsOn(self).stream()
        .flatMap(shard -> leads.test(shard) ? limit.replicasOf(shard).stream() : Stream.of(self))
        .distinct()
        .filter(node -> headroomOf(node, 0).admissionBytes() < 0)
        .collect(Collectors.toSet());
  }

  /** Whether this node's heap is full while a node that shares a shard with it has ample space. */
  boolean isFullerThanPeers() {
    return wasFull
        && headroomOf(self, 0).admissionBytes() < 0
        && limit.shardsOn(self).stream()
            .flatMap(shard -> limit.replicasOf(shard).stream())
            .anyMatch(node -> {
              Headroom other = headroomOf(node, 0);
              long ample = reports.of(node).heapBytes() / AMPLE_FRACTION;
              return other.admissionBytes() > ample && other.freeBytes() > 2 * ample;
            });
  }

  /** Recomputes the values that are cached for reads and writes. */
  void refresh() {
    readBytes = Math.max(headroomOf(self, 0).replyBytes(), countedReadBytes());
    wasFull = admissionBytes() < 0;
  }

  /**
   * Returns the memory that a read may use, assuming maximum overhead for all data. The measured
   * heap includes replies that were sent long ago, and those must not turn later reads into errors.
   */
  private long countedReadBytes() {
    int shards = Math.max(1, limit.shardsOn(self).size());
    long used = limit.heapBytes();
    long free =
        limit.admissibleBytes(reports.of(self).ceilingBytes(), shards)
            - used
            - maxOverheadBytes(used);
    return free / shards / REPLY_DIVISOR;
  }

  private Headroom withOtherReplicas(Headroom headroom, GroupId shard, long unmeasuredBytes) {
    Headroom tightest = headroom;
    for (NodeId node : limit.replicasOf(shard)) {
      if (!node.equals(self)) {
        tightest = tightest.min(headroomOf(node, unmeasuredBytes));
      }
    }
    return tightest;
  }

  /** Returns the maximum heap that this much new data uses beyond its counted size. */
  static long maxOverheadBytes(long grownBytes) {
    return Math.max(0, grownBytes + grownBytes / 4);
  }

  /** The possible overhead of the data that was added since this node's last report. */
  private long unmeasuredBytes() {
    return maxOverheadBytes(limit.heapBytes() - reports.of(self).countedBytes());
  }

  private Headroom headroomOf(NodeId node, long unmeasuredBytes) {
    return headroomOf(node, unmeasuredBytes, 0);
  }

  /** Reads wait for unsent replies, but an entry cannot, so they reduce its reply budget. */
  private Headroom headroomOf(NodeId node, long unmeasuredBytes, long unsentBytes) {
    MemoryReport report = reports.of(node);
    List<GroupId> held = limit.shardsOn(node);
    long used = 0;
    long uncommitted = 0;
    long locked = 0;
    long reserved = node.equals(self) ? pool.reservedBytes(MemoryUse.IMPORTS) : 0;
    long uncounted = report.uncountedBytes();
    long regionBytes = reports.regionBytesOf(node);
    for (GroupId shard : held) {
      ShardSize size = sizes.apply(shard);
      uncommitted += size == null ? 0 : size.reservedBytes();
      locked += size == null ? 0 : Math.max(0, lockedBytes(size) - size.reservedBytes());
      long reported = report.shardBytes().getOrDefault(shard, 0L);
      long bytes =
          size != null && (size.isCurrent() || node.equals(self))
              ? size.heapBytes(regionBytes)
              : reported;
      bytes = Math.max(bytes, size == null ? 0 : size.unloadedBytes());
      used += bytes;
      reserved += size == null ? 0 : size.copyBytes();
      if (reported == 0) { // The node measures a snapshot that it is loading as uncounted memory.
        uncounted = Math.max(0, uncounted - bytes);
      } else if (size != null && !node.equals(self) && reported <= size.bytes()) {
        // A report without the padding has measured it, as during an upgrade.
        uncounted = Math.max(0, uncounted - Math.max(0, bytes - size.bytes()));
      }
    }
    long metadata = pool.reservedBytes(MemoryUse.METADATA); // the same on every node
    long belowThreshold =
        limit.admissibleBytes(report.thresholdBytes() - metadata, held.size()) - used;
    long aboveThreshold = report.heapBytes() - report.thresholdBytes();
    long measured = report.ceilingBytes() - uncounted - unmeasuredBytes - used;
    int shards = Math.max(1, held.size()); // all of them may apply an entry at the same time
    long spare = belowThreshold + marginBytes(report) - reserved;
    long available = Math.min(belowThreshold + marginBytes(report), measured);
    long perShard = available / shards;
    long forReplies = perShard - unsentBytes / shards;
    long minReply = Math.max(MIN_ITEM_BYTES, report.heapBytes() / MIN_REPLY_FRACTION / shards);
    // A report that predates a delete must not delay the next write.
    boolean rejects = report.rejectsWrites() && used + uncounted >= report.thresholdBytes();
    return new Headroom(
        rejects ? -1 : Math.min(belowThreshold, spare),
        Math.min(belowThreshold + aboveThreshold / 4, Math.min(available - locked, spare))
            - uncommitted,
        Math.max(MIN_ITEM_BYTES, perShard / GROWTH_DIVISOR),
        Math.max(minReply, forReplies / REPLY_DIVISOR),
        spare - uncommitted);
  }

  /** Omits the growth that a full heap still allows, or any lock would then stop all writes. */
  private static long lockedBytes(@Nullable ShardSize size) {
    return size == null ? 0 : Math.max(0, size.lockedGrowthBytes() - 2 * MIN_ITEM_BYTES);
  }

  /** The space between the threshold and 95 %. */
  private static long marginBytes(MemoryReport report) {
    return (report.heapBytes() - report.thresholdBytes()) / 4 * 3;
  }

  long spareBytes() {
    return headroomOf(self, 0).spareBytes();
  }

  /**
   * Adds the space for copies to the sizes of the shards, if it exceeds the margin, and that for
   * open transactions once the data leaves little more. A leader knows no more than that about the
   * shards that it does not hold.
   */
  MemoryReport forPeers(MemoryReport own) {
    long locked =
        own.shardBytes().keySet().stream()
            .mapToLong(shard -> lockedBytes(sizes.apply(shard)))
            .sum();
    long belowThreshold =
        limit.admissibleBytes(own.thresholdBytes(), own.shardBytes().size()) - own.countedBytes();
    boolean addsLocked = locked > Math.max(0, belowThreshold) + marginBytes(own) / 2;
    Map<GroupId, Long> shardBytes = new HashMap<>(own.shardBytes());
    shardBytes.replaceAll((shard, bytes) -> {
      ShardSize size = sizes.apply(shard);
      return bytes
          + (size == null || size.isLoading() ? 0 : size.copyBytes() + size.unloadedBytes())
          + (addsLocked ? lockedBytes(size) : 0);
    });
    MemoryReport padded =
        new MemoryReport(
            own.heapBytes(),
            own.thresholdBytes(),
            own.ceilingBytes(),
            own.uncountedBytes(),
            own.rejectsWrites(),
            shardBytes);
    return addsLocked || padded.countedBytes() - own.countedBytes() > marginBytes(own)
        ? padded
        : own;
  }
}
