package io.flotilla.node.guards;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.proposal.EntryBudgets;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.MemoryReport;
import io.flotilla.node.proposal.ShardSize;
import io.flotilla.statemachine.metadata.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's memory guards, wired together: the counted data ({@link DataLimit}), the measured heap
 * ({@link MemoryGuard}), and the budgets that follow from both on all nodes ({@link HeapBudgets}).
 *
 * <p>Any thread, except that one thread calls {@link #tick}.
 */
public final class NodeMemory {
  private static final Logger log = LoggerFactory.getLogger(NodeMemory.class);

  private static final Duration REPORT_EVERY = Duration.ofSeconds(1);

  /** A change by this fraction of the heap is reported at once. */
  private static final int NOTABLE_FRACTION = 50;

  /** A node that hovers at its mark logs that no more often. */
  private static final Duration LOG_EVERY = Duration.ofSeconds(10);

  /**
   * The heap that is guarded.
   *
   * @param usedBytes how much of it is in use now, garbage included
   * @param collector starts a full collection, and afterwards passes on its length in nanoseconds
   */
  public record Heap(long maxBytes, LongSupplier usedBytes, Consumer<LongConsumer> collector) {
    /** The heap of this JVM. */
    public static Heap ofProcess() {
      Runtime runtime = Runtime.getRuntime();
      return new Heap(
          runtime.maxMemory(), () -> runtime.totalMemory() - runtime.freeMemory(), Heap::collect);
    }

    private static void collect(LongConsumer atEnd) {
      Thread unused =
          Thread.ofPlatform()
              .daemon()
              .name("flotilla-memory")
              .start(() -> {
                log.info("forcing a full garbage collection to measure the live heap");
                long beganNanos = System.nanoTime();
                System.gc();
                atEnd.accept(System.nanoTime() - beganNanos);
              });
    }
  }

  private final NodeId self;
  private final Heap heap;
  private final long markBytes;
  private final Function<GroupId, @Nullable ShardSize> sizes;
  private final LongSupplier nanoTime;
  private final MemoryReports reports;
  private final DataLimit limit;
  private final CollectionTurns turns;
  private final MemoryGuard guard;
  private final HeapBudgets budgets;
  private volatile Consumer<MemoryReport> peers = report -> {};

  // Guarded by this. What the last collection left beyond the data, and the least data since then.
  private long overheadBytes;
  private long leastCountedBytes;

  // Touched by tick only.
  private MemoryReport sent;
  private long sentNanos;
  private boolean loggedFull;
  private long loggedNanos;

  /**
   * Starts with an empty heap and no peers.
   *
   * @param logBytes how much of each replica's log may be in the heap
   * @param sizes of this node's replicas; null for a shard of which none is open
   * @param leads whether this node leads a shard
   */
  public NodeMemory(
      NodeId self,
      Heap heap,
      int markPercent,
      long logBytes,
      Supplier<ClusterView> views,
      Function<GroupId, @Nullable ShardSize> sizes,
      Predicate<GroupId> leads,
      LongSupplier nanoTime) {
    this.self = self;
    this.heap = heap;
    this.markBytes = heap.maxBytes() / 100 * markPercent;
    this.sizes = sizes;
    this.nanoTime = nanoTime;
    sent = new MemoryReport(heap.maxBytes(), markBytes, markBytes, 0, false, false, Map.of());
    sentNanos = nanoTime.getAsLong() - REPORT_EVERY.toNanos();
    loggedNanos = nanoTime.getAsLong() - LOG_EVERY.toNanos();
    MemoryReports known = new MemoryReports(self, sent);
    reports = known;
    limit = new DataLimit(self, views, sizes, node -> known.of(node).markBytes(), logBytes);
    turns = new CollectionTurns(self, this::collectIfNeeded);
    guard =
        new MemoryGuard(
            heap.maxBytes(), markPercent, limit::isBoundedCache, turns::request, nanoTime);
    budgets = new HeapBudgets(self, limit, reports, sizes, leads);
    budgets.refresh();
  }

  /** Sends this node's reports to {@code broadcast} from now on. */
  public void reportTo(Consumer<MemoryReport> broadcast) {
    peers = broadcast;
  }

  /** Takes in another node's report. */
  public void received(NodeId from, MemoryReport report) {
    reports.received(from, report, nanoTime.getAsLong());
  }

  /** A garbage collection has left this much of the heap in use. */
  public synchronized void collected(long liveBytes) {
    // The news comes late: data that was added since the last tick may not be in the measurement.
    leastCountedBytes = Math.min(limit.usedBytes(), reports.of(self).countedBytes());
    overheadBytes = Math.max(0, liveBytes - limit.usedBytes());
    guard.left(liveBytes);
    updateOwnReport();
  }

  private void collectIfNeeded(LongConsumer atEnd) {
    if (guard.needsCollection()) {
      heap.collector().accept(atEnd);
    } else {
      atEnd.accept(0);
    }
  }

  /** Updates the guards and reports to the other nodes; many times a second. */
  public void tick() {
    long now = nanoTime.getAsLong();
    reports.expire(now);
    guard.look();
    turns.tick(reports.claimants(), now);
    MemoryReport report = updateOwnReport();
    if (now - sentNanos >= REPORT_EVERY.toNanos() || differsNotably(report)) {
      sent = report;
      sentNanos = now;
      peers.accept(report);
    }
    if (budgets.isFull() != loggedFull && now - loggedNanos >= LOG_EVERY.toNanos()) {
      loggedFull = !loggedFull;
      loggedNanos = now;
      logState();
    }
  }

  private synchronized MemoryReport updateOwnReport() {
    Map<GroupId, Long> shardBytes = new HashMap<>();
    long counted = 0;
    for (GroupId shard : limit.shardsOn(self)) {
      ShardSize size = sizes.apply(shard);
      long bytes = size == null ? 0 : size.bytes();
      shardBytes.put(shard, bytes);
      counted += bytes;
    }
    // A collection in the middle of an entry finds data that is counted only at the entry's end.
    long mostUncounted = Math.max(0, heap.usedBytes().getAsLong() - counted);
    overheadBytes = Math.min(overheadBytes, mostUncounted);
    leastCountedBytes = Math.min(leastCountedBytes, counted);
    long uncountedBytes =
        Math.min(
            overheadBytes + HeapBudgets.maxOverheadBytes(counted - leastCountedBytes),
            mostUncounted);
    guard.shrank(counted + uncountedBytes);
    MemoryReport report =
        new MemoryReport(
            heap.maxBytes(),
            markBytes,
            guard.ceilingBytes(),
            uncountedBytes,
            guard.isFull(),
            turns.isClaiming(),
            shardBytes);
    reports.updateOwn(report);
    budgets.refresh();
    return report;
  }

  private boolean differsNotably(MemoryReport report) {
    return report.claimsCollection() != sent.claimsCollection()
        || report.refusesWrites() != sent.refusesWrites()
        || Math.abs(liveBytes(report) - liveBytes(sent)) > heap.maxBytes() / NOTABLE_FRACTION;
  }

  private static long liveBytes(MemoryReport report) {
    return report.uncountedBytes() + report.countedBytes();
  }

  private void logState() {
    if (!loggedFull) {
      log.info("writes are accepted again");
    } else if (guard.isFull() || limit.heapRoomBytes() == 0) {
      log.warn(
          "writes are refused with OOM: the heap of {} MiB (-Xmx) holds {} MiB of data, and the last"
              + " garbage collection left {} MiB in use",
          heap.maxBytes() >> 20,
          limit.usedBytes() >> 20,
          guard.liveBytes() >> 20);
    } else {
      log.warn(
          "writes are refused with OOM: the heap (-Xmx) of another replica of a shard that this node"
              + " leads is full");
    }
  }

  /** Whether commands that may add data are refused. */
  public boolean isFull() {
    return budgets.isFull() || limit.isFull();
  }

  /** How much more data fits the heaps of this node and of the replicas that follow it. */
  public long heapRoomBytes() {
    return Math.max(0, budgets.admissionBytes());
  }

  /** What the last garbage collection left in use. */
  public long liveBytes() {
    return guard.liveBytes();
  }

  /** The live size at which this node will refuse writes, by whichever limit it reaches first. */
  public long refusalBytes() {
    return Math.min(
        guard.markBytes(), Math.max(guard.liveBytes(), limit.usedBytes()) + limit.roomBytes());
  }

  public DataLimit dataLimit() {
    return limit;
  }

  public EntryBudgets budgets() {
    return budgets;
  }
}
