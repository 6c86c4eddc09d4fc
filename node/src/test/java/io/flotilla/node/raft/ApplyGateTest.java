package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.heap.HeapGauge;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Raft continues while a replica waits for memory, and no entry is lost or applied twice. */
@Tag("cluster")
final class ApplyGateTest {
  private static final String ENTRY = "x".repeat(1000);

  @TempDir private Path dir = Path.of("");

  /** In the order in which the nodes were started. */
  private final List<FakeHeap> heaps = new CopyOnWriteArrayList<>();

  private final Map<NodeId, Map<GroupId, JournalMachine>> machines = new ConcurrentHashMap<>();

  private final class FakeHeap implements HeapGauge {
    private final int node = heaps.size();
    private final AtomicLong collections = new AtomicLong();
    private volatile long sizeBytes = 1 << 30;

    @Override
    public long heapBytes() {
      return sizeBytes;
    }

    @Override
    public long freeBytes() {
      return sizeBytes
          - machines.keySet().stream()
              .sorted()
              .skip(node)
              .limit(1)
              .flatMap(id -> Objects.requireNonNull(machines.get(id)).values().stream())
              .mapToLong(JournalMachine::bytes)
              .sum();
    }

    @Override
    public long estimatedFreeBytes() {
      return freeBytes();
    }

    @Override
    public void collect() {
      collections.incrementAndGet();
    }

    @Override
    public long collections() {
      return collections.get();
    }
  }

  private RaftCluster start(RaftSettings settings) throws IOException {
    return RaftCluster.of(
        dir,
        3,
        settings,
        new StateMachineFactory() {
          @Override
          public ReplicatedStateMachine open(GroupId group, ShardLog log, ShardLoop loop) {
            JournalMachine machine = new JournalMachine(log, loop).unloadable();
            machines
                .computeIfAbsent(log.self(), id -> new ConcurrentHashMap<>())
                .put(group, machine);
            return machine;
          }

          @Override
          public HeapGauge heap() {
            heaps.add(new FakeHeap());
            return heaps.getLast();
          }
        });
  }

  private FakeHeap heapOf(RaftCluster cluster, NodeId node) {
    return heaps.get(cluster.nodes().indexOf(node));
  }

  private JournalMachine machine(NodeId node, GroupId group) {
    return Objects.requireNonNull(Objects.requireNonNull(machines.get(node)).get(group));
  }

  private static List<String> write(RaftCluster cluster, GroupId group, int count)
      throws Exception {
    List<String> entries = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      entries.add(i + ENTRY);
      cluster.write(group, entries.getLast());
    }
    return entries;
  }

  private void awaitEntries(RaftCluster cluster, NodeId node, GroupId group, List<String> entries) {
    await().until(() -> machine(node, group).entries().equals(entries));
    assertThat(machine(node, group).faults()).isEmpty();
    assertThat(cluster.halts()).isEmpty();
  }

  @Test
  void entriesCommitWhileAllFollowersWaitForMemory() throws Exception {
    try (RaftCluster cluster = start(RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      List<NodeId> followers = cluster.others(cluster.leader(group));
      followers.forEach(node -> heapOf(cluster, node).sizeBytes = -1);

      List<String> entries = write(cluster, group, 50);

      for (NodeId node : followers) {
        await().until(() -> cluster.host(node).lacksMemory(group));
        assertThat(machine(node, group).entries()).isEmpty();
        heapOf(cluster, node).sizeBytes = 1 << 30;
        awaitEntries(cluster, node, group, entries);
        assertThat(cluster.host(node).lacksMemory(group)).isFalse();
      }
    }
  }

  @Test
  void leaderIsUnloadedForReplicaThatCatchesUpAndContinuesFromItsSnapshot() throws Exception {
    try (RaftCluster cluster = start(RaftCluster.stable())) {
      GroupId led = cluster.createGroup();
      GroupId followed = cluster.createGroup();
      NodeId node = cluster.leader(led);
      cluster.transferLeadership(followed, cluster.others(node).getFirst());
      List<String> ledEntries = new ArrayList<>(write(cluster, led, 20));
      heapOf(cluster, node).sizeBytes = 30_000;

      awaitEntries(cluster, node, followed, write(cluster, followed, 20));

      assertThat(machine(node, led).entries()).isEmpty();
      assertThat(cluster.log(node, led).isLeaderReady()).isFalse();
      assertThat(cluster.log(node, led).lastApplied().index()).isNegative();
      assertThatThrownBy(() -> cluster.host(node).takeSnapshot(led).join())
          .hasMessageContaining("waits for memory");
      cluster.shareAppliedIndexes();
      await("its step-down").until(() -> !cluster.log(node, led).isLeader());
      heapOf(cluster, node).sizeBytes = 1 << 30;
      ledEntries.addAll(write(cluster, led, 5));
      awaitEntries(cluster, node, led, ledEntries);
    }
  }

  @Test
  void waitingFollowerInstallsSnapshotAndLoadsItLater() throws Exception {
    try (RaftCluster cluster = start(RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      NodeId follower = cluster.others(leader).getFirst();
      heapOf(cluster, follower).sizeBytes = -1;
      List<String> entries = new ArrayList<>(write(cluster, group, 5));
      await().until(() -> cluster.host(follower).lacksMemory(group));

      cluster.firewall().isolate(follower, cluster.others(follower));
      entries.addAll(write(cluster, group, 600));
      cluster.host(leader).setDiskSpace(DiskSpace.LOW);
      long index = cluster.host(leader).takeSnapshot(group).join().index();
      await().until(() -> cluster.status(leader, group).logFirst() > 20);
      cluster.firewall().heal();
      await().until(() -> cluster.status(follower, group).snapshot() == index);
      entries.addAll(write(cluster, group, 5));

      assertThat(machine(follower, group).entries()).isEmpty();
      heapOf(cluster, follower).sizeBytes = 1 << 30;
      awaitEntries(cluster, follower, group, entries);
    }
  }

  @Test
  void nodeStopsWhileItsReplicaWaits() throws Exception {
    try (RaftCluster cluster = start(RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId follower = cluster.others(cluster.leader(group)).getFirst();
      heapOf(cluster, follower).sizeBytes = -1;
      List<String> entries = new ArrayList<>(write(cluster, group, 5));
      await().until(() -> cluster.host(follower).lacksMemory(group));
      long last = cluster.write(group, "held back in Ratis").index();
      entries.add("held back in Ratis");
      await().until(() -> cluster.log(follower, group).committedIndex() >= last);
      var division = cluster.division(follower, group);

      cluster.stop(follower);

      assertThat(division.getStateMachine().getLifeCycleState().isClosingOrClosed()).isTrue();
      cluster.start(follower);
      awaitEntries(cluster, follower, group, entries);
    }
  }
}
