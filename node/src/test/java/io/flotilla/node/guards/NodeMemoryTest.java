package io.flotilla.node.guards;

import static io.flotilla.node.guards.CollectionKind.CYCLE;
import static io.flotilla.node.guards.CollectionKind.FULL;
import static io.flotilla.node.guards.CollectionKind.PARTIAL;
import static io.flotilla.node.guards.MaxmemoryLimitTest.node;
import static io.flotilla.node.guards.MaxmemoryLimitTest.shard;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.MaxmemoryLimitTest.Size;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.hooks.MemoryReport;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.statemachine.bytes.RegionPadding;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.EntryBudget;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes with simulated heaps that exchange reports. Node a leads shard 0. */
final class NodeMemoryTest {
  private static final long MIB = 1 << 20;
  private static final Duration TICK = Duration.ofMillis(50);

  private final Map<GroupId, ShardSize> sizes = new HashMap<>();
  private final List<Node> running = new ArrayList<>();
  private final Deque<Runnable> inTransit = new ArrayDeque<>();
  private ClusterView view = MaxmemoryLimitTest.view(3, 0, "noeviction", "abc");
  private long nanos;

  private final class Node {
    final NodeId id;
    final NodeMemory memory;
    final MemoryPool pool;
    long usedBytes;
    boolean collecting;
    boolean loading;

    Node(char letter, long heapMebibytes) {
      id = node(letter);
      pool = new MemoryPool(heapMebibytes * MIB);
      memory =
          new NodeMemory(
              id,
              new NodeMemory.Heap(
                  heapMebibytes * MIB,
                  () -> usedBytes,
                  (collect, blocked) -> collecting = collect,
                  pool),
              80,
              40 * MIB,
              () -> view,
              group -> holds(group) && !loading ? sizes.get(group) : null,
              group -> letter == 'a' && group.equals(shard(0)),
              () -> nanos);
      memory.reportTo(report ->
          running.stream()
              .filter(other -> !other.id.equals(id))
              .forEach(other -> inTransit.add(() -> other.memory.received(id, report))));
      running.add(this);
    }

    private boolean holds(GroupId group) {
      return view.shards().stream()
          .anyMatch(each -> each.group().equals(group) && each.replicas().contains(id));
    }

    void collectionLeaves(long mebibytes) {
      collectionsLeave(mebibytes, FULL);
    }

    void collectionsLeave(long mebibytes, CollectionKind... kinds) {
      usedBytes = mebibytes * MIB;
      for (CollectionKind kind : kinds) {
        memory.collected(kind, usedBytes);
      }
    }

    EntryBudget budget() {
      return memory.budgets().forBatch(shard(0));
    }
  }

  private void advance(Duration time) {
    for (long i = time.dividedBy(TICK); i > 0; i--) {
      nanos += TICK.toNanos();
      running.forEach(each -> each.memory.tick());
      while (!inTransit.isEmpty()) {
        inTransit.remove().run();
      }
    }
  }

  private void store(int number, long mebibytes) {
    sizes.put(shard(number), new Size(mebibytes * MIB, false, true));
  }

  @Test
  void metadataTakesItsMemoryFromTheData() {
    Node a = new Node('a', 1024);
    store(0, 100);
    advance(Duration.ofSeconds(1));
    long freeBytes = a.memory.freeHeapBytes();

    a.pool.open(MemoryUse.METADATA).set(50 * MIB);

    assertThat(a.memory.freeHeapBytes()).isEqualTo(freeBytes - 50 * MIB);
  }

  @Test
  void cacheEvictsBeforeMetadataMakesItRefuseWrites() {
    Node a = new Node('a', 256);
    a.pool.open(MemoryUse.METADATA).set(50 * MIB);
    advance(Duration.ofSeconds(1));

    assertThat(a.memory.dataLimit().capacity().cacheBytes(3)).isLessThan(a.memory.freeHeapBytes());
  }

  @Test
  void replicasThatCatchUpCountTheMetadataOnce() {
    Node a = new Node('a', 256);
    a.collectionLeaves(200);
    long freeBytes = a.memory.freeBytes();

    a.pool.open(MemoryUse.METADATA).set(50 * MIB);

    assertThat(a.memory.freeBytes()).isPositive().isEqualTo(freeBytes);
  }

  @Test
  void metadataIsLimitedByTheSmallestHeap() {
    ClusterView.Endpoint at = new ClusterView.Endpoint("h", 1);
    view =
        new ClusterView.Builder()
            .node(new ClusterView.Node(node('d'), "d", at, at, at, at, at, 3, false))
            .build();
    Node a = new Node('a', 2048);
    var unused = new Node('d', 256);
    advance(Duration.ofSeconds(2));
    MetadataMemory metadata = new MetadataMemory(a.pool);
    metadata.track(() -> 50 * MIB);

    metadata.require(MIB);
    assertThatThrownBy(() -> metadata.require(2 * MIB)).hasMessageStartingWith("OOM");
  }

  @Test
  void budgetFollowsTheReplicaWithTheSmallestHeap() {
    Node a = new Node('a', 4096);
    advance(TICK);
    assertThat(a.budget().growthBytes()).isGreaterThan(StringValue.LEVEL_3_MAX_LENGTH);
    long readBytes = a.memory.budgets().readBytes();

    Node b = new Node('b', 256);
    advance(TICK);
    assertThat(a.budget()).isEqualTo(b.budget());
    assertThat(a.budget().growthBytes()).isLessThan(64 * MIB);
    assertThat(a.memory.budgets().readBytes()).isEqualTo(readBytes);
  }

  @Test
  void nodeWithAPlainPortAndNoReplicaLowersNoBudget() {
    ClusterView.Endpoint at = new ClusterView.Endpoint("h", 1);
    view =
        new ClusterView.Builder()
            .featureLevel(3)
            .shard(view.shards().getFirst())
            .node(
                new ClusterView.Node(node('d'), "d", at, at, at, at, at, 3, false, at, null, null))
            .build();
    Node a = new Node('a', 4096);
    var unused = new Node('d', 256);
    advance(TICK.multipliedBy(2));

    assertThat(a.budget().replyBytes()).isGreaterThan(512 * MIB);
    assertThat(a.budget().growthBytes()).isGreaterThan(512 * MIB);
  }

  @Test
  void reservationOnOneShardIsNotFreeForAnother() {
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", "abc", "abc");
    Node a = new Node('a', 4096);
    var unused = new Node('b', 512);
    advance(TICK.multipliedBy(2));
    long free = a.budget().freeBytes();

    sizes.put(shard(1), new Size(0, false, true, 0, 100 * MIB, 0));

    assertThat(a.budget().freeBytes()).isEqualTo(free - 100 * MIB);
  }

  /** Elements that share their memory for now, so that no measurement shows their padding. */
  private record Copies(int count, int length, boolean canEvict) implements ShardSize {
    @Override
    public long bytes() {
      return (long) count * length;
    }

    @Override
    public long heapBytes(long regionBytes) {
      return bytes() + count * RegionPadding.ofArray(length, regionBytes);
    }

    @Override
    public boolean isCurrent() {
      return true;
    }
  }

  @Test
  void leaderAdmitsByThePaddingInItsFollowersRegions() {
    Node a = new Node('a', 16_384);
    new Node('b', 256);
    sizes.put(shard(0), new Copies(100, 520 << 10, false));
    advance(TICK);
    assertThat(a.memory.isFull()).isFalse();

    sizes.put(shard(0), new Copies(150, 520 << 10, false));
    advance(TICK);

    assertThat(a.memory.fullHeaps()).contains(node('b'));
    assertThat(a.memory.dataLimit().usedBytes()).isEqualTo(150 * (520 << 10));
  }

  @Test
  void paddingThatAFollowerHasMeasuredIsCountedOnce() {
    Node a = new Node('a', 1024);
    Copies copies = new Copies(600, 520 << 10, false);
    sizes.put(shard(0), copies);
    advance(TICK);
    long paddingBytes = copies.heapBytes(MIB) - copies.bytes();
    a.memory.received(
        node('b'),
        new MemoryReport(
            2000 * MIB,
            1600 * MIB,
            900 * MIB,
            paddingBytes,
            false,
            Map.of(shard(0), copies.bytes())));

    assertThat(a.budget().freeBytes()).isGreaterThan(100 * MIB);
  }

  @Test
  void cacheOfPaddedElementsEvictsBeforeAFollowersHeapIsFull() {
    view = MaxmemoryLimitTest.view(3, 1 << 30, "allkeys-lru", "ab");
    Node a = new Node('a', 16_384);
    new Node('b', 256);
    Copies almostFull = new Copies(125, 520 << 10, true);
    sizes.put(shard(0), almostFull);
    advance(TICK.multipliedBy(2));

    assertThat(a.memory.dataLimit().quotaBytes(shard(0), 1 << 30)).isLessThan(almostFull.bytes());
    assertThat(a.memory.fullHeaps()).isEmpty();
  }

  @Test
  void shardOnDiskKeepsItsSpace() {
    record Unloaded(long bytes, long unloadedBytes, boolean canEvict, boolean isCurrent)
        implements ShardSize {}
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", "a", "a");
    Node a = new Node('a', 512);
    advance(TICK);
    long free = a.budget().freeBytes();

    sizes.put(shard(1), new Unloaded(0, 100 * MIB, false, false));

    assertThat(a.budget().freeBytes()).isEqualTo(free - 100 * MIB);
  }

  @Test
  void poolIsWhatTheDataAndItsRoundingLeave() {
    Node a = new Node('a', 1000);
    store(0, 300);
    a.pool.addData(300 * MIB);
    a.collectionLeaves(320);
    assertThat(a.pool.capacityBytes()).isEqualTo((920 - 32 - 40 - 300) * MIB);

    a.collectionLeaves(620);
    assertThat(a.pool.capacityBytes()).isEqualTo((920 - 620) * MIB);

    Reservation replies = a.pool.open(MemoryUse.REPLIES);
    replies.add(100 * MIB);
    a.collectionLeaves(720);
    assertThat(a.pool.capacityBytes()).as("counts no reservation twice").isEqualTo(300 * MIB);
  }

  @Test
  void reservationsOfAFollowerLowerTheBudget() {
    Node a = new Node('a', 4096);
    Node b = new Node('b', 1000);
    advance(TICK.multipliedBy(2));

    b.pool.open(MemoryUse.SUBSCRIPTIONS).add(400 * MIB);
    advance(TICK.multipliedBy(2));

    assertThat(a.budget().freeBytes()).isEqualTo((920 - 400) * MIB);
  }

  @Test
  void smallHeapLeavesTheUnusedPartOfItsLogAllowanceToThePool() {
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", "a", "a", "a");
    Node a = new Node('a', 512);

    advance(TICK);

    assertThat(a.pool.capacityBytes() / MIB).isEqualTo(471 - 32 - 8 - 3 * 16);
  }

  @Test
  void roundedDataLeavesRoomForLogCachesThatAreStillEmpty() {
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", "a", "a", "a");
    Node a = new Node('a', 256);
    store(0, 94);
    a.memory.countLogCaches(() -> 48 * MIB);
    a.collectionLeaves(210);
    advance(TICK);
    assertThat(a.memory.isFull()).isFalse();
    long capacity = a.pool.capacityBytes();

    a.memory.countLogCaches(() -> 0);
    advance(TICK);

    assertThat(a.memory.isFull()).isTrue();
    assertThat(a.budget().freeBytes()).isLessThan(2 * MIB);
    assertThat(a.pool.capacityBytes()).isLessThan(capacity);
  }

  @Test
  void waitForThePoolRequestsCollections() {
    Node a = new Node('a', 512);
    advance(TICK);
    assertThat(a.collecting).isFalse();

    a.pool.open(MemoryUse.REPLIES).await(500 * MIB, () -> {});
    advance(TICK);

    assertThat(a.collecting).isTrue();
  }

  @Test
  void blockedClientsMustFitTheSmallestFollower() {
    Node a = new Node('a', 4096);
    Node b = new Node('b', 1000);
    b.pool.open(MemoryUse.WAITERS).add(800 * MIB);
    a.pool.open(MemoryUse.WAITERS).add(800 * MIB);

    advance(TICK.multipliedBy(3));

    assertThat(a.pool.remainingReplicatedBytes(MemoryUse.WAITERS)).isEqualTo(60 * MIB);
  }

  @Test
  void estimateForReplayIncludesTheRoundingOfRecentData() {
    Node a = new Node('a', 1000);
    a.collectionLeaves(20);

    a.pool.addData(200 * MIB);
    a.collectionLeaves(20); // The notification is older than the data.

    assertThat(a.memory.estimatedFreeBytes()).isLessThanOrEqualTo((940 - 20 - 400) * MIB);
  }

  /** Node a leads shard 0, and may or may not follow the other shards. */
  @ParameterizedTest
  @ValueSource(strings = {"abc", "bcd"})
  void writesLeaveSpaceForTransactionsThatOtherLeadersEvaluated(String replicas) {
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", "abc", replicas, replicas);
    Node a = new Node('a', 8192);
    var unused = new Node('b', 8192);
    advance(TICK.multipliedBy(2));
    long growth = a.budget().growthBytes();
    sizes.put(shard(1), new Size(0, false, true, 0, 0, growth));
    sizes.put(shard(2), new Size(0, false, true, 0, 0, growth));
    advance(Duration.ofSeconds(1));
    assertThat(a.budget().growthBytes()).isEqualTo(growth);

    long stored = 0;
    while (a.budget().freeBytes() > 100 * MIB) {
      stored += 100;
      store(0, stored);
      advance(TICK);
    }

    assertThat(stored + 2 * growth / MIB).isBetween(8192L * 80 / 100, 8192L * 95 / 100);
  }

  @Test
  void onlyTheFullHeapIsNamedAndGivesUpLeadership() {
    Node a = new Node('a', 4096);
    Node b = new Node('b', 512);
    store(0, 340);
    advance(NodeMemory.GIVE_UP_LEADERSHIP_AFTER.dividedBy(2));
    assertThat(a.memory.fullHeaps()).containsExactly(b.id);
    assertThat(b.memory.shouldGiveUpLeadership()).as("may be a burst").isFalse();
    advance(NodeMemory.GIVE_UP_LEADERSHIP_AFTER);
    assertThat(b.memory.shouldGiveUpLeadership()).isTrue();
    assertThat(a.memory.shouldGiveUpLeadership()).isFalse();
    store(0, 10);
    advance(TICK);
    assertThat(b.memory.shouldGiveUpLeadership()).isFalse();
  }

  @Test
  void equallyFullHeapsMoveNoLeader() {
    Node a = new Node('a', 512);
    Node b = new Node('b', 520);
    store(0, 340);
    advance(NodeMemory.GIVE_UP_LEADERSHIP_AFTER.multipliedBy(2));
    assertThat(a.memory.isFull()).isTrue();
    assertThat(List.of(a, b)).noneMatch(node -> node.memory.shouldGiveUpLeadership());
  }

  @Test
  void admissionEndsBeforeTheBudgetAndResumesWithTheFirstDelete() {
    Node a = new Node('a', 512);
    advance(TICK);
    store(0, 340);
    advance(TICK);
    assertThat(a.budget().freeBytes()).isBetween(10 * MIB, 30 * MIB);
    assertThat(a.memory.isFull()).isTrue();

    store(0, 370);
    assertThat(a.budget().freeBytes()).isZero();
    assertThat(a.budget().replyBytes()).isGreaterThan(8 * MIB);

    store(0, 330);
    assertThat(a.memory.isFull()).isFalse();
  }

  @Test
  void shardsShareNodeHeadroom() {
    Node a = new Node('a', 4096);
    long alone = a.budget().growthBytes();
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", "abc", "abc", "abc");
    assertThat(a.budget().growthBytes()).isBetween(alone / 4, alone / 3);
  }

  @Test
  void logsOfManyShardsLeaveMostOfTheHeapToTheData() {
    String[] shards = Collections.nCopies(32, "abc").toArray(String[]::new);
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", shards);
    Node a = new Node('a', 2048);
    store(0, 1100);
    advance(TICK);
    assertThat(a.memory.isFull()).isFalse();
  }

  @Test
  void followerFilledByAnotherShardBlocksWritesUntilReportExpires() {
    view = MaxmemoryLimitTest.view(3, 0, "noeviction", "abc", "bde");
    Node a = new Node('a', 512);
    Node b = new Node('b', 512);
    store(1, 400);
    advance(TICK.multipliedBy(2));
    assertThat(a.memory.isFull()).isTrue();
    assertThat(a.budget().freeBytes()).isZero();

    running.remove(b);
    advance(MemoryReports.EXPIRY);
    assertThat(a.memory.isFull()).isFalse();
  }

  @Test
  void silentFollowerKeepsItsCapacity() {
    Node a = new Node('a', 4096);
    Node b = new Node('b', 256);
    advance(TICK);
    running.remove(b);
    store(0, 200);
    advance(Duration.ofMinutes(1));
    assertThat(a.memory.isFull()).isTrue();
  }

  @Test
  void uncountedMemoryAlsoLimitsBudget() {
    Node a = new Node('a', 512);
    Node b = new Node('b', 512);
    store(0, 240);
    b.collectionLeaves(480);
    advance(TICK);
    assertThat(a.budget().freeBytes()).isZero();
  }

  @Test
  void dataThatACollectionFoundBeforeItWasCountedCountsOnce() {
    Node a = new Node('a', 512);
    a.collectionLeaves(250);
    store(0, 230);
    advance(TICK);
    assertThat(a.budget().freeBytes()).isGreaterThan(100 * MIB);
  }

  @Test
  void growthCountsTwiceUntilItIsMeasured() {
    Node a = new Node('a', 512);
    a.collectionLeaves(20);
    store(0, 230);
    a.usedBytes = 480 * MIB;
    assertThat(a.budget().freeBytes()).as("before the next tick").isZero();
    advance(TICK);
    assertThat(a.budget().freeBytes()).as("before the next collection").isZero();
    a.collectionLeaves(250);
    assertThat(a.budget().freeBytes()).isGreaterThan(100 * MIB);
  }

  @Test
  void deletingDataResumesWritesWithoutGc() {
    Node a = new Node('a', 512);
    store(0, 220);
    advance(TICK);
    a.collectionLeaves(460);
    assertThat(a.memory.isFull()).isTrue();
    store(0, 0);
    advance(TICK.multipliedBy(2));
    assertThat(a.memory.isFull()).isFalse();
    advance(Duration.ofSeconds(5));
    assertThat(a.collecting).isFalse();
  }

  @Test
  void cacheEvictsForItsSmallestReplica() {
    view = MaxmemoryLimitTest.view(3, 2048 * MIB, "allkeys-lru", "abc");
    Node a = new Node('a', 4096);
    Node b = new Node('b', 256);
    advance(TICK);
    sizes.put(
        shard(0), new Size(a.memory.dataLimit().quotaBytes(shard(0), 2048 * MIB), true, true));
    b.collectionLeaves(225); // mostly evicted keys
    advance(Duration.ofSeconds(5));
    assertThat(a.memory.isFull()).isFalse();
    assertThat(a.budget().freeBytes()).isGreaterThan(16 * MIB);
    assertThat(b.collecting).isFalse();
  }

  @Test
  void maxmemoryUsesCountedBytesWithoutGc() {
    view = MaxmemoryLimitTest.view(3, 8 * MIB, "noeviction", "abc");
    Node a = new Node('a', 512);
    store(0, 1);
    a.collectionLeaves(30);
    advance(Duration.ofSeconds(5));
    assertThat(a.memory.isFull()).isFalse();
    store(0, 9);
    advance(Duration.ofSeconds(5));
    assertThat(a.memory.isFull()).isTrue();
    assertThat(a.collecting).isFalse();
  }

  /** A node with a heap of 6000 MiB, of which this data and 100 MiB more are live. */
  private Node nodeWithData(long mebibytes) {
    Node a = new Node('a', 6000);
    store(0, mebibytes);
    advance(TICK);
    a.collectionLeaves(mebibytes + 100);
    return a;
  }

  @Test
  void garbageNeitherRejectsWritesNorShrinksBudgets() {
    Node a = nodeWithData(4200);
    EntryBudget budget = a.budget();
    for (int i = 0; i < 5; i++) {
      a.collectionsLeave(5800, PARTIAL, CYCLE, PARTIAL);
      advance(Duration.ofSeconds(20));
      assertThat(a.memory.isFull()).isFalse();
      assertThat(a.budget()).isEqualTo(budget);
      a.collectionsLeave(4300, PARTIAL);
    }
  }

  @Test
  void memoryThatSurvivesCyclesRejectsWritesUntilALaterCycleFreesIt() {
    Node a = nodeWithData(3000);
    a.collectionsLeave(5200, PARTIAL);
    for (int i = 0; i < UncountedMemory.CYCLES_TO_CONFIRM; i++) {
      advance(TICK);
      assertThat(a.collecting).isTrue();
      assertThat(a.memory.isFull()).isFalse();
      a.collectionsLeave(5200, CYCLE, PARTIAL);
    }
    advance(TICK);
    assertThat(a.memory.isFull()).isTrue();
    assertThat(a.collecting).isFalse();

    advance(CollectionScheduler.MIN_DELAY);
    assertThat(a.collecting).isTrue();
    a.collectionsLeave(3100, CYCLE);
    advance(TICK);
    assertThat(a.memory.isFull()).isFalse();
    assertThat(a.collecting).isFalse();
  }

  @Test
  void usageAboveTheCeilingIsConfirmedOneCycleEarlier() {
    Node a = nodeWithData(3000);
    a.collectionsLeave(5600, CYCLE, PARTIAL, CYCLE);
    assertThat(a.memory.isFull()).isTrue();
  }

  @Test
  void flushedDataIsCollectedWhileWritesAreAccepted() {
    Node a = nodeWithData(4700);
    a.collectionLeaves(5600);
    assertThat(a.memory.isFull()).isTrue();
    store(0, 0);
    a.collectionsLeave(5600, PARTIAL, CYCLE, PARTIAL); // the cycle began before the flush
    advance(TICK);
    assertThat(a.memory.isFull()).isFalse();
    assertThat(a.budget().freeBytes()).isGreaterThan(4000 * MIB);
    assertThat(a.collecting).isTrue();
  }

  @Test
  void flushResumesWritesBeforeTheFullFollowerReportsAgain() {
    Node b = new Node('b', 6000);
    Node a = nodeWithData(3000);
    b.collectionLeaves(5200);
    advance(TICK.multipliedBy(2));
    assertThat(a.memory.isFull()).isTrue();
    store(0, 0);
    assertThat(a.memory.isFull()).isFalse();
  }

  @Test
  void snapshotThatAFollowerIsLoadingCountsOnce() {
    Node b = new Node('b', 6000);
    b.loading = true;
    Node a = nodeWithData(4200);
    EntryBudget budget = a.budget();
    b.collectionsLeave(4000, CYCLE, CYCLE, CYCLE);
    advance(TICK);
    assertThat(a.budget()).isEqualTo(budget);

    b.collectionLeaves(5600);
    advance(TICK);
    assertThat(a.budget().freeBytes()).isZero();
  }

  @Test
  void garbageAfterLoadingASnapshotRejectsNoWrite() {
    Node b = new Node('b', 6000);
    b.loading = true;
    Node a = nodeWithData(4200);
    b.collectionsLeave(4000, CYCLE, CYCLE, CYCLE);
    b.usedBytes = 5200 * MIB;
    b.loading = false;
    advance(TICK.multipliedBy(2));
    assertThat(List.of(a, b)).noneMatch(node -> node.memory.isFull());

    b.collectionsLeave(5200, CYCLE, CYCLE, CYCLE);
    advance(TICK.multipliedBy(2));
    assertThat(a.memory.isFull()).as("the memory is live").isTrue();
  }

  @Test
  void snapshotLoadedBeforeTheViewIsKnownCountsOnce() {
    ClusterView known = view;
    view = ClusterView.EMPTY;
    Node a = new Node('a', 6000);
    a.collectionsLeave(4000, CYCLE, CYCLE, CYCLE);
    a.usedBytes = 5200 * MIB;
    store(0, 4200);
    view = known;
    advance(TICK);
    assertThat(a.memory.isFull()).isFalse();
  }

  @Test
  void loadingASnapshotKeepsTheOverheadConfirmedBefore() {
    Node a = nodeWithData(1000);
    a.collectionLeaves(5200);
    a.loading = true;
    advance(TICK);
    a.loading = false;
    advance(TICK);
    assertThat(a.memory.isFull()).isTrue();
  }

  @Test
  void garbageAboveAnEighthOfTheDataStartsOneCycle() {
    Node a = nodeWithData(2400);
    a.collectionsLeave(2790, PARTIAL);
    advance(Duration.ofMinutes(1));
    assertThat(a.collecting).isFalse();
    a.collectionsLeave(2810, PARTIAL);
    advance(Duration.ofSeconds(10));
    assertThat(a.collecting).isTrue();
    a.collectionsLeave(2810, CYCLE);
    advance(Duration.ofSeconds(9));
    assertThat(a.collecting).as("waits as long as the cycle took").isFalse();
  }

  @Test
  void dataLeavesSpaceForCopiesOfAString() {
    Node a = new Node('a', 2048);
    sizes.put(shard(0), new Size(600 * MIB, false, true, 1024 * MIB));
    advance(TICK);
    assertThat(a.memory.isFull()).isFalse();

    sizes.put(shard(0), new Size(900 * MIB, false, true, 1024 * MIB));
    assertThat(a.budget().freeBytes()).isZero();
    assertThat(a.memory.isFull()).isTrue();

    store(0, 900);
    assertThat(a.memory.isFull()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void importWaitsForTheMemoryOfClientsAndKeepsItFromThem(boolean isReleased) {
    Node a = new Node('a', 2048);
    Reservation replies = a.pool.open(MemoryUse.REPLIES);
    assertThat(replies.tryAdd(1024 * MIB)).isTrue();

    CompletableFuture<Boolean> reserved =
        CompletableFuture.supplyAsync(
            () -> a.memory.reserveForImport(1024 * MIB), Thread::startVirtualThread);
    await().until(() -> a.pool.reservedBytes(MemoryUse.IMPORTS) > 0);
    assertThat(a.pool.open(MemoryUse.LARGE_REQUESTS).tryAdd(100 * MIB)).isFalse();
    assertThat(reserved).isNotDone();

    if (isReleased) {
      replies.close();
    } else {
      await()
          .pollInSameThread()
          .until(() -> {
            nanos += NodeMemory.IMPORT_WAIT.toNanos();
            return reserved.isDone();
          });
    }
    assertThat(reserved.join()).isEqualTo(isReleased);
    assertThat(a.pool.reservedBytes(MemoryUse.IMPORTS)).isEqualTo(isReleased ? 1024 * MIB : 0);
  }

  @Test
  void importsShareTheFreeHeap() {
    NodeMemory memory = new Node('a', 2048).memory;
    assertThat(memory.reserveForImport(1024 * MIB)).isTrue();
    assertThat(memory.reserveForImport(1024 * MIB)).isFalse();
    assertThat(memory.reserveForImport(-1024 * MIB)).isTrue();
    assertThat(memory.reserveForImport(1024 * MIB)).isTrue();
  }

  @Test
  void bulkLoadPostponesCyclesUnlessTheHeapMayBeFull() {
    CollectionScheduler scheduler = new CollectionScheduler(0);
    long garbage = 300L << 20;
    scheduler.loaded(1, 0);

    assertThat(scheduler.update(true, garbage, garbage, 1)).isTrue();
    assertThat(scheduler.update(false, garbage, garbage, 2)).isFalse();
    assertThat(scheduler.update(false, garbage, garbage, CollectionScheduler.LOAD_PAUSE.toNanos()))
        .isTrue();
  }
}
