package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapGauge;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.MemoryReport;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.node.timing.Ticks;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.HeapBound;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Combines a node's memory guards: the counted data ({@link MaxmemoryLimit}), the measured heap
 * ({@link MemoryGuard}), and the budgets derived from both across all nodes ({@link HeapBudgets}).
 * What the data and the measured overhead leave of the heap is the {@link MemoryPool}.
 *
 * <p>Thread-safe, except that only one thread may call {@link #tick}.
 */
public final class NodeMemory implements HeapGauge {
  private static final Logger log = LoggerFactory.getLogger(NodeMemory.class);

  private static final Duration REPORT_EVERY = Duration.ofSeconds(1);

  /** A change by this fraction of the heap is reported immediately. */
  private static final int NOTABLE_FRACTION = 50;

  /** Minimum interval between log lines from a node that hovers around its threshold. */
  private static final Duration LOG_EVERY = Duration.ofSeconds(10);

  /** The heap for data, reservations and overhead. The collector needs the rest. */
  private static final int POOL_PERCENT = 92;

  /** The heap that a replica may fill to catch up: more than any leader has allowed. */
  private static final int REPLAY_PERCENT = 94;

  /** The growth of the logs' caches that fits above the level at which writes are rejected. */
  private static final int LOG_MARGIN_FRACTION = 32;

  /** How long a request for collections lasts. */
  private static final Duration COLLECT_FOR = Duration.ofMillis(500);

  /** How long an import waits for the memory of other work, and how often it checks. */
  static final Duration IMPORT_WAIT = Duration.ofSeconds(10);

  private static final Duration IMPORT_POLL = Duration.ofMillis(10);

  /** Longer than a burst of requests keeps a heap full. */
  static final Duration GIVE_UP_LEADERSHIP_AFTER = Duration.ofSeconds(15);

  /**
   * The guarded heap.
   *
   * @param usedBytes its current usage, including garbage
   */
  public record Heap(
      long maxBytes, LongSupplier usedBytes, CollectorControl collector, MemoryPool pool) {
    /** The heap of this JVM. */
    public static Heap ofProcess(HeapPlan plan) {
      Runtime runtime = Runtime.getRuntime();
      return new Heap(
          plan.heapBytes(),
          () -> runtime.totalMemory() - runtime.freeMemory() + RegionWaste.OF_PROCESS.bytes(),
          CollectorControl.ofProcess(),
          plan.pool());
    }
  }

  private volatile LongSupplier bulkLoadedBytes = () -> 0;
  private volatile LongSupplier cachedLogBytes = () -> Long.MAX_VALUE;
  private final NodeId self;
  private final Heap heap;
  private final HeapPlan plan;
  private final long thresholdBytes;
  private final Function<GroupId, @Nullable ShardSize> sizes;
  private final Supplier<ClusterView> views;
  private final LongSupplier nanoTime;
  private final MemoryReports reports;
  private final MaxmemoryLimit limit;
  private final MemoryGuard guard;
  private final HeapBudgets budgets;
  private final Reservation imports;
  private volatile Consumer<MemoryReport> peers = report -> {};

  // Guarded by this.
  private final UncountedMemory uncounted = new UncountedMemory();
  private final Set<GroupId> loaded = new HashSet<>();
  private final CollectionScheduler collections;
  private long uncountedBeforeLoadBytes;
  private long collectUntilNanos;

  private final HeapOverhead overhead;
  private volatile long fullHeapCollections;

  private volatile long usedAfterGcBytes;
  private volatile boolean givesUpLeadership;
  private volatile boolean settled;
  private volatile MemoryReport sent;

  // Accessed only by tick.
  private long notFullerNanos;

  private long sentNanos;
  private boolean loggedFull;
  private long loggedNanos;

  /**
   * Starts with an empty heap and no peers.
   *
   * @param logBytes the maximum heap usage of each replica's log
   * @param sizes the sizes of the local replicas; null for a shard with no open replica
   * @param leads whether this node leads a shard
   */
  public NodeMemory(
      NodeId self,
      Heap heap,
      int thresholdPercent,
      long logBytes,
      Supplier<ClusterView> views,
      Function<GroupId, @Nullable ShardSize> sizes,
      Predicate<GroupId> leads,
      LongSupplier nanoTime) {
    this.self = self;
    this.heap = heap;
    this.imports = heap.pool().open(MemoryUse.IMPORTS);
    this.plan = new HeapPlan(heap.maxBytes(), heap.pool());
    this.thresholdBytes = heap.maxBytes() / 100 * thresholdPercent;
    this.sizes = sizes;
    this.views = views;
    this.nanoTime = nanoTime;
    sent = new MemoryReport(heap.maxBytes(), thresholdBytes, thresholdBytes, 0, false, Map.of());
    sentNanos = nanoTime.getAsLong() - REPORT_EVERY.toNanos();
    notFullerNanos = nanoTime.getAsLong();
    loggedNanos = nanoTime.getAsLong() - LOG_EVERY.toNanos();
    MemoryReports known = new MemoryReports(self, sent);
    reports = known;
    limit =
        new MaxmemoryLimit(
            self,
            views,
            sizes,
            node -> known.of(node).thresholdBytes() - heap.pool().reservedBytes(MemoryUse.METADATA),
            known::regionBytesOf,
            logBytes);
    collections = new CollectionScheduler(nanoTime.getAsLong());
    guard = new MemoryGuard(heap.maxBytes(), thresholdPercent, limit::isBoundedCache);
    budgets = new HeapBudgets(self, limit, reports, sizes, leads, heap.pool());
    collectUntilNanos = nanoTime.getAsLong();
    overhead = new HeapOverhead(nanoTime.getAsLong());
    budgets.refresh();
  }

  /** Sets the source of the heap that the logs' caches use. Without one, they count as full. */
  public void countLogCaches(LongSupplier bytes) {
    cachedLogBytes = bytes;
  }

  /** Sets the source of the total that bulk loads have added to the data. */
  public void countBulkLoads(LongSupplier bytes) {
    bulkLoadedBytes = bytes;
  }

  /** Sends this node's reports to {@code broadcast} from now on. */
  public void reportTo(Consumer<MemoryReport> broadcast) {
    peers = broadcast;
  }

  /** Records another node's report. */
  public void received(NodeId from, MemoryReport report) {
    reports.received(from, report, nanoTime.getAsLong());
  }

  /** Records the heap usage after a garbage collection. */
  @SuppressWarnings("NonAtomicVolatileUpdate") // written under the lock
  public synchronized void collected(CollectionKind kind, long usedBytes) {
    usedAfterGcBytes = usedBytes;
    deductLoadedSnapshots();
    uncounted.collected(kind, usedBytes, dataBytes(), guard.ceilingBytes());
    if (kind != CollectionKind.PARTIAL) {
      collections.cycleEnded(nanoTime.getAsLong());
      fullHeapCollections++;
    }
    if (differsNotably(updateOwnReport()) || usedBytes >= guard.rejectBytes()) {
      settled = false;
    }
  }

  /** Whether {@link #tick} has nothing urgent to do as long as the data does not change. */
  public boolean isSettled() {
    return settled;
  }

  private synchronized void requestCollections(MemoryReport report, long nowNanos) {
    boolean blocked = guard.isFull() || liveBytes(report) >= guard.ceilingBytes();
    // Garbage can count against the pool, and work that waits for it causes no collection.
    boolean mayBeFull =
        blocked
            || heap.pool().hasWaiters()
            || Math.max(usedAfterGcBytes, liveBytes(report)) >= guard.rejectBytes();
    collections.loaded(bulkLoadedBytes.getAsLong(), nowNanos);
    boolean collect =
        collections.update(
            mayBeFull, uncounted.unconfirmedBytes(), report.countedBytes(), nowNanos);
    boolean requested = nowNanos - collectUntilNanos < 0;
    heap.collector().update(collect || requested, blocked || requested);
    settled = !mayBeFull && !collect && !requested;
  }

  @Override
  public synchronized void collect() {
    long now = nanoTime.getAsLong();
    collectUntilNanos = now + COLLECT_FOR.toNanos();
    requestCollections(reports.of(self), now);
  }

  @Override
  public long collections() {
    return fullHeapCollections;
  }

  @Override
  public long heapBytes() {
    return heap.maxBytes();
  }

  @Override
  public long freeBytes() {
    // The usage includes the metadata, whose reservation never ends.
    return unreservedBytes()
        + heap.pool().reservedBytes(MemoryUse.METADATA)
        - heap.usedBytes().getAsLong();
  }

  @Override
  public synchronized long estimatedFreeBytes() {
    long dataBytes = dataBytes();
    return unreservedBytes() - dataBytes - overhead.maxBytes(dataBytes, nanoTime.getAsLong());
  }

  private long unreservedBytes() {
    return Math.max(heap.maxBytes() / 100 * REPLAY_PERCENT, guard.ceilingBytes())
        - heap.pool().reservedBytes();
  }

  /** Includes replicas that the view does not list yet, as on a starting node. */
  private long dataBytes() {
    return Math.max(limit.heapBytes(), heap.pool().dataBytes());
  }

  private void resizePool(int shards, long logGrowthBytes) {
    long baseBytes = limit.capacity().baseBytes(plan, shards);
    heap.pool()
        .resize(
            heap.maxBytes() / 100 * POOL_PERCENT
                - Math.max(baseBytes, overhead.bytes() + logGrowthBytes));
    heap.pool()
        .setPeerFreeBytes(
            limit.shardsOn(self).stream()
                .flatMap(shard -> limit.replicasOf(shard).stream())
                .filter(node -> !node.equals(self))
                .map(reports::of)
                .mapToLong(peer -> peer.heapBytes() / 100 * POOL_PERCENT - liveBytes(peer))
                .min()
                .orElse(Long.MAX_VALUE));
    heap.pool()
        .setSmallestHeapBytes(
            views.get().nodes().keySet().stream()
                .mapToLong(node -> reports.of(node).heapBytes())
                .reduce(heap.maxBytes(), Math::min));
  }

  /** The heap that such data takes on the node whose regions pad it most. */
  public long largestHeapBytes(HeapBound bound) {
    return bound.padding().isNone()
        ? bound.unpaddedBytes()
        : views.get().nodes().keySet().stream()
            .mapToLong(node -> bound.bytes(reports.regionBytesOf(node)))
            .reduce(bound.unpaddedBytes(), Math::max);
  }

  /** Updates the guards and reports to the other nodes. Called at least once a second. */
  public void tick() {
    long now = nanoTime.getAsLong();
    reports.expire(now);
    MemoryReport report = updateOwnReport();
    requestCollections(report, now);
    if (!budgets.isFullerThanPeers()) {
      notFullerNanos = now;
    }
    givesUpLeadership = now - notFullerNanos >= GIVE_UP_LEADERSHIP_AFTER.toNanos();
    if (Ticks.occurred(sentNanos, now, REPORT_EVERY.toNanos()) || differsNotably(report)) {
      sent = report;
      sentNanos = now;
      peers.accept(budgets.forPeers(report));
    }
    if (budgets.isFull() != loggedFull && now - loggedNanos >= LOG_EVERY.toNanos()) {
      loggedFull = !loggedFull;
      loggedNanos = now;
      logState();
    }
  }

  private synchronized void deductLoadedSnapshots() {
    List<GroupId> held = limit.shardsOn(self);
    loaded.retainAll(held);
    for (GroupId shard : held) {
      ShardSize size = sizes.apply(shard);
      if (size == null || size.isLoading()) {
        loaded.remove(shard);
      } else if (loaded.add(shard)) {
        uncounted.deduct(size.heapBytes(), uncountedBeforeLoadBytes);
      }
    }
    // A starting node loads its snapshots before it knows its shards.
    if (!held.isEmpty() && loaded.size() == held.size()) {
      uncountedBeforeLoadBytes = uncounted.confirmedBytes();
    }
  }

  private synchronized MemoryReport updateOwnReport() {
    deductLoadedSnapshots();
    Map<GroupId, Long> shardBytes = new HashMap<>();
    long counted = 0;
    for (GroupId shard : limit.shardsOn(self)) {
      ShardSize size = sizes.apply(shard);
      long bytes = size == null ? 0 : size.heapBytes();
      shardBytes.put(shard, bytes);
      counted += bytes;
    }
    long dataBytes = Math.max(counted, heap.pool().dataBytes());
    uncounted.update(heap.usedBytes().getAsLong(), dataBytes);
    overhead.update(
        uncounted.maxBytes(), heap.pool().reservedBytes(), dataBytes, nanoTime.getAsLong());
    // Even rejected writes fill the logs' caches, so the measurement must leave room for them.
    long logGrowthBytes =
        Math.max(
            0,
            limit.capacity().maxCachedLogBytes(plan, shardBytes.size())
                - cachedLogBytes.getAsLong());
    resizePool(shardBytes.size(), logGrowthBytes);
    long confirmedBytes = dataBytes + uncounted.confirmedBytes();
    guard.update(
        confirmedBytes, Math.max(0, logGrowthBytes - heap.maxBytes() / LOG_MARGIN_FRACTION));
    usedAfterGcBytes = Math.min(usedAfterGcBytes, confirmedBytes + uncounted.unconfirmedBytes());
    MemoryReport report =
        new MemoryReport(
            heap.maxBytes(),
            thresholdBytes,
            guard.ceilingBytes(),
            Math.max(uncounted.maxBytes(), overhead.bytes() + workBytes())
                + logGrowthBytes
                + dataBytes
                - counted,
            guard.isFull(),
            shardBytes);
    reports.updateOwn(report);
    budgets.refresh();
    return report;
  }

  private boolean differsNotably(MemoryReport report) {
    return report.rejectsWrites() != sent.rejectsWrites()
        || Math.abs(liveBytes(report) - liveBytes(sent)) > heap.maxBytes() / NOTABLE_FRACTION;
  }

  private static long liveBytes(MemoryReport report) {
    return report.uncountedBytes() + report.countedBytes();
  }

  private void logState() {
    if (!loggedFull) {
      log.info("heap space is available, writes are accepted again");
    } else if (guard.isFull() || limit.freeHeapBytes() == 0 || fullHeaps().contains(self)) {
      log.warn(
          "rejecting writes with OOM because the heap is full: heapMiB={} dataMiB={}"
              + " usedAfterGcMiB={}. Raise -Xmx; see docs/troubleshooting.md#writes-fail-with-oom",
          heap.maxBytes() >> 20,
          limit.heapBytes() >> 20,
          usedAfterGcBytes >> 20);
    } else {
      log.warn(
          "rejecting writes with OOM because the heap is full on a follower of a shard that"
              + " this node leads. Raise -Xmx on the follower");
    }
  }

  /** Whether commands that may add data are rejected. */
  public boolean isFull() {
    return budgets.isFull() || limit.isFull();
  }

  /** Returns the nodes whose full heap makes this node reject writes; may include this node. */
  public Set<NodeId> fullHeaps() {
    return budgets.fullNodes();
  }

  /**
   * Whether another node should lead, because this heap is full and the other is not. A burst of
   * large requests does not count, nor does data that fills all replicas alike.
   */
  public boolean shouldGiveUpLeadership() {
    return givesUpLeadership;
  }

  /** Returns how much more data fits in the heaps of this node and its followers. */
  public long freeHeapBytes() {
    return Math.max(0, budgets.admissionBytes());
  }

  /** Returns the heap usage after the last garbage collection. */
  public long liveBytes() {
    return usedAfterGcBytes;
  }

  /**
   * Returns the live size at which this node will reject writes, by whichever limit it reaches
   * first.
   */
  public long rejectThresholdBytes() {
    return Math.min(
        guard.thresholdBytes(), Math.max(usedAfterGcBytes, limit.heapBytes()) + limit.freeBytes());
  }

  public MaxmemoryLimit dataLimit() {
    return limit;
  }

  public EntryBudgets budgets() {
    return budgets;
  }

  /** The heap that is left for data and for copies of long strings. */
  public long spareBytes() {
    return Math.max(0, budgets.spareBytes());
  }

  /**
   * Reserves heap for an import or a backup, and returns whether it fits beside the data. Blocks
   * for a limited time while other work has that memory. A negative amount releases it.
   */
  public boolean reserveForImport(long bytes) {
    imports.add(bytes); // so that no further work takes it
    long startNanos = nanoTime.getAsLong();
    while (bytes > 0 && budgets.spareBytes() < workBytes()) {
      if (budgets.spareBytes() < 0
          || nanoTime.getAsLong() - startNanos >= IMPORT_WAIT.toNanos()
          || Thread.currentThread().isInterrupted()) {
        imports.add(-bytes);
        return false;
      }
      LockSupport.parkNanos(IMPORT_POLL.toNanos());
    }
    return true;
  }

  /** Omits chunks and imported values. They become data, for which budgets must have room. */
  private long workBytes() {
    MemoryPool pool = heap.pool();
    return pool.reservedBytes() - pool.reservedBytes(MemoryUse.APPLYING) - imports.bytes();
  }
}
