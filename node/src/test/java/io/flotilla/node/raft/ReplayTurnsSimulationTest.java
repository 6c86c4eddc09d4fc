package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.HeapGauge;
import io.flotilla.node.raft.ReplayTurns.Step;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/**
 * Restarts a node whose replicas replay a random history, each from its own snapshot and at its own
 * pace. The sizes of the shards fit the original heap at every point of that history.
 */
final class ReplayTurnsSimulationTest {
  private static final long HEAP_BYTES = 1_000_000;
  private static final long MAX_DATA_BYTES = 800_000;
  private static final long MAX_ENTRY_BYTES = 30_000;
  private static final Duration TICK = Duration.ofMillis(100);

  @Property
  void nodeRestartsOnTheHeapThatItRanWith(@ForAll long seed) {
    Node node = new Node(new Random(seed), HEAP_BYTES);

    node.run(Duration.ofHours(1));

    assertThat(node.replicas).allMatch(SimulatedReplica::isCurrent);
    assertThat(node.replicas).noneMatch(replica -> replica.ticket.lacksMemory());
  }

  @Property(tries = 30)
  void nodeWithTooSmallHeapReportsItAndRarelyUnloads(@ForAll long seed) {
    Random random = new Random(seed);
    Node node = new Node(random, HEAP_BYTES / 4 + random.nextLong(HEAP_BYTES / 4));

    node.run(Duration.ofHours(1));

    if (!node.replicas.stream().allMatch(SimulatedReplica::isCurrent)) {
      assertThat(node.replicas).anyMatch(replica -> replica.ticket.lacksMemory());
    }
    int replicas = node.replicas.size();
    assertThat(node.unloads).isLessThanOrEqualTo(8 * replicas * replicas);
  }

  @Property(tries = 30)
  void nodeThatCannotWriteSnapshotsEndsItsTurns(@ForAll long seed) {
    Node node = new Node(new Random(seed), HEAP_BYTES);
    node.failedSnapshotPercent = 100;

    node.run(Duration.ofHours(1));

    int replicas = node.replicas.size();
    assertThat(node.unloads).isLessThanOrEqualTo(8 * replicas * replicas);
  }

  @Property(tries = 100)
  void replicasThatFitTogetherAreNeverUnloaded(@ForAll long seed) {
    Node node = new Node(new Random(seed), 10 * HEAP_BYTES);

    node.run(Duration.ofMinutes(20));

    assertThat(node.replicas).allMatch(SimulatedReplica::isCurrent);
    assertThat(node.unloads).isZero();
  }

  private static final class Node implements HeapGauge {
    final Random random;
    final long heapBytes;
    final ReplayTurns turns;
    final List<SimulatedReplica> replicas = new ArrayList<>();
    long nanos;
    long garbageBytes;
    long collections;
    boolean collecting;
    int unloads;
    int failedSnapshotPercent = 10;

    Node(Random random, long heapBytes) {
      this.random = random;
      this.heapBytes = heapBytes;
      turns = new ReplayTurns(this, () -> nanos);
      for (List<Long> sizes : drawHistory()) {
        replicas.add(new SimulatedReplica(this, sizes));
      }
    }

    /** For each shard, its size after each entry. One shard at a time fills up or is emptied. */
    private List<List<Long>> drawHistory() {
      List<List<Long>> shards = new ArrayList<>();
      for (int count = 1 + random.nextInt(8); count > 0; count--) {
        shards.add(new ArrayList<>(List.of(0L)));
      }
      for (int phase = random.nextInt(30); phase >= 0; phase--) {
        List<Long> sizes = shards.get(random.nextInt(shards.size()));
        long others = shards.stream().mapToLong(List::getLast).sum() - sizes.getLast();
        long target = random.nextBoolean() ? 0 : MAX_DATA_BYTES - others;
        while (sizes.getLast() != target) {
          sizes.add(Math.min(target, sizes.getLast() + 1 + random.nextLong(MAX_ENTRY_BYTES)));
        }
      }
      return shards;
    }

    void run(Duration limit) {
      while (nanos < limit.toNanos() && !replicas.stream().allMatch(SimulatedReplica::isCurrent)) {
        nanos += TICK.toNanos();
        if (collecting && random.nextInt(3) == 0) {
          collecting = false;
          collections++;
          garbageBytes = 0;
        }
        for (int i = 0; i < 2 * replicas.size(); i++) {
          replicas.get(random.nextInt(replicas.size())).step();
          assertThat(liveBytes()).as("live bytes").isLessThanOrEqualTo(heapBytes + margin());
        }
      }
    }

    /** A replica that is alone applies any entry that starts within the limit. */
    private long margin() {
      return heapBytes < HEAP_BYTES ? MAX_ENTRY_BYTES : 0;
    }

    long liveBytes() {
      return replicas.stream().mapToLong(replica -> replica.residentBytes).sum();
    }

    @Override
    public long heapBytes() {
      return heapBytes;
    }

    @Override
    public long freeBytes() {
      return heapBytes * 94 / 100 - liveBytes() - garbageBytes;
    }

    @Override
    public long estimatedFreeBytes() {
      return heapBytes * 94 / 100 - replicas.stream().mapToLong(SimulatedReplica::bytes).sum();
    }

    @Override
    public void collect() {
      collecting = true;
    }

    @Override
    public long collections() {
      return collections;
    }
  }

  /** Behaves like {@link ApplyGate}. Its snapshot files are smaller than its states. */
  private static final class SimulatedReplica implements ReplayTurns.Member {
    final Node node;
    final List<Long> sizes;
    final ReplayTurns.Ticket ticket;
    final long electedNanos;
    final int heapPerFileByte;
    int index;
    long residentBytes;
    boolean loaded;
    boolean starting = true;
    boolean applying;
    long nextLoadNanos;
    int snapshotStepsLeft;

    SimulatedReplica(Node node, List<Long> sizes) {
      this.node = node;
      this.sizes = sizes;
      index = node.random.nextInt(sizes.size());
      electedNanos = node.random.nextLong(Duration.ofSeconds(10).toNanos());
      heapPerFileByte = 1 + node.random.nextInt(3);
      ticket = node.turns.join(this);
    }

    boolean isCurrent() {
      return loaded && index == sizes.size() - 1 && !isUnloading();
    }

    void step() {
      if (applying) {
        applying = false;
        resize(sizes.get(++index));
        ticket.end();
      } else if (isUnloading()) {
        if (--snapshotStepsLeft == 0 && node.random.nextInt(100) >= node.failedSnapshotPercent) {
          drop();
        }
      } else if (!loaded) {
        load();
      } else if (index < committedIndex()) {
        applying = ticket.tryBegin(Step.APPLY, MAX_ENTRY_BYTES);
      }
    }

    private void load() {
      if (node.nanos < nextLoadNanos) {
        return;
      }
      Step step = starting ? Step.LOAD_AT_ONCE : Step.LOAD;
      long missingBytes = sizes.get(index) - residentBytes;
      if (ticket.tryBegin(step, missingBytes / heapPerFileByte)) {
        resize(residentBytes + Math.min(missingBytes, 5_000));
        if (residentBytes == sizes.get(index)) {
          loaded = true;
          starting = false;
          ticket.loaded();
          ticket.end();
        }
      } else if ((starting || residentBytes > 0) && ticket.shouldAbort(step)) {
        starting = false;
        nextLoadNanos = node.nanos + Duration.ofSeconds(1 + node.random.nextInt(8)).toNanos();
        drop();
        ticket.end();
      }
    }

    private void drop() {
      loaded = false;
      resize(0);
    }

    private void resize(long bytes) {
      node.garbageBytes += Math.max(0, residentBytes - bytes);
      residentBytes = bytes;
    }

    @Override
    public long bytes() {
      return loaded ? residentBytes : 0;
    }

    @Override
    public boolean isLeader() {
      return heapPerFileByte == 1;
    }

    @Override
    public long appliedIndex() {
      return index;
    }

    @Override
    public long committedIndex() {
      return starting || node.nanos < electedNanos ? -1 : sizes.size() - 1;
    }

    @Override
    public void unload() {
      node.unloads++;
      snapshotStepsLeft = 1 + node.random.nextInt(100);
    }

    @Override
    public String toString() {
      return "replica[index=%d/%d size=%d final=%d resident=%d loaded=%b lacksMemory=%b]"
          .formatted(
              index,
              sizes.size() - 1,
              sizes.get(index),
              sizes.getLast(),
              residentBytes,
              loaded,
              ticket.lacksMemory());
    }

    @Override
    public boolean isUnloading() {
      return snapshotStepsLeft > 0;
    }
  }
}
