package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the scenario of {@link RatisOwnReadPathIsStaleTest} on the same Ratis through Flotilla's
 * ReadIndex rounds, and shows that those reads are not stale.
 */
@Tag("cluster")
class ReadIndexReadsAreNotStaleTest {

  @TempDir Path dir;
  private ShardCluster cluster;

  @BeforeEach
  void start() throws Exception {
    cluster = new ShardCluster(dir, 3, RaftCluster.stable());
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void partitionedLeaderServesNoStaleReadsAndRecovers() {
    OwnReads reads = new OwnReads();

    PartitionedLeader.ReadResults results =
        PartitionedLeader.run(reads, cluster.firewall(), cluster.nodes());

    assertThat(results.stale()).as("stale reads: %s", results).isZero();
    assertThat(results.current())
        .as("successful reads on a partitioned node: %s", results)
        .isZero();
    assertThat(reads.locallyStale)
        .as(
            "stale reads that the partitioned node would have served locally; zero means"
                + " nothing was tested")
        .isPositive();
    servesAgain(reads, Objects.requireNonNull(reads.partitioned));
    assertThat(cluster.halts()).isEmpty();
  }

  /** The previously partitioned node leads again and reads the latest value. */
  private void servesAgain(OwnReads reads, NodeId healed) {
    await("the healed node steps down").until(() -> !reads.leads(healed));
    cluster.transferLeadership(healed);
    await("a read at the healed node")
        .until(() -> PartitionedLeader.NEW_VALUE.equals(reads.read(healed)));
  }

  /**
   * Reads before, during and after transfers: each sees at least what was acknowledged before it
   * started.
   */
  @Test
  void readsDuringLeadershipTransfersSeeAcknowledgedWrites() throws Exception {
    AtomicLong acknowledged = new AtomicLong();
    AtomicInteger completed = new AtomicInteger();
    Set<NodeId> servedBy = java.util.concurrent.ConcurrentHashMap.newKeySet();
    List<String> stale = java.util.Collections.synchronizedList(new ArrayList<>());
    var done = new java.util.concurrent.atomic.AtomicBoolean();
    write(1);
    acknowledged.set(1);
    List<Thread> readers = new ArrayList<>();
    for (NodeId node : cluster.nodes()) {
      readers.add(
          Thread.ofPlatform()
              .start(() -> {
                ShardCluster.Client client = cluster.connect(node);
                while (!done.get()) {
                  long before = acknowledged.get();
                  ShardCluster.Outcome outcome =
                      ShardCluster.within(client.call("GET", "x"), 10_000);
                  String value = outcome == null ? null : outcome.text();
                  if (value != null) {
                    completed.incrementAndGet();
                    servedBy.add(node);
                    if (Long.parseLong(value) < before) {
                      stale.add(
                          node.brief()
                              + " returned "
                              + value
                              + " after "
                              + before
                              + " was acknowledged");
                    }
                  }
                }
              }));
    }
    Thread writer =
        Thread.ofPlatform()
            .start(() -> {
              for (long next = 2; !done.get(); next++) {
                write(next);
                acknowledged.set(next);
              }
            });
    try {
      Set<NodeId> led = new HashSet<>();
      for (int transfer = 0; transfer < 4; transfer++) {
        NodeId old = cluster.leaderOtherThan(null);
        led.add(old);
        NodeId target = cluster.nodes().get((cluster.nodes().indexOf(old) + 1) % 3);
        int before = completed.get();
        cluster.transferLeadership(target);
        await("reads at the new leader")
            .until(() -> servedBy.contains(target) && completed.get() > before + 20);
      }
      assertThat(led).hasSizeGreaterThan(1);
    } finally {
      done.set(true);
      for (Thread reader : readers) {
        reader.join();
      }
      writer.join();
    }
    assertThat(stale).isEmpty();
    assertThat(servedBy).hasSizeGreaterThan(1);
  }

  /** Writes the number, retrying at the next leader if it was definitely not written. */
  private void write(long number) {
    while (true) {
      NodeId leader = cluster.leaderOtherThan(null);
      ShardCluster.Outcome outcome =
          ShardCluster.within(
              cluster.connect(leader).call("SET", "x", Long.toString(number)),
              TestTimeouts.WAIT.toMillis());
      if (outcome != null && outcome.isOk()) {
        return;
      }
      assertThat(outcome).as("an outcome of the write of %s", number).isNotNull();
      assertThat(Objects.requireNonNull(outcome).reply()).isNull();
    }
  }

  /** The shard's register, read through ReadIndex rounds. */
  private final class OwnReads implements PartitionedLeader.Register {
    @Nullable NodeId partitioned;
    int locallyStale;
    private @Nullable String newest;

    @Override
    public NodeId leaderOtherThan(@Nullable NodeId not) {
      NodeId leader = cluster.leaderOtherThan(not);
      if (not == null) {
        partitioned = leader;
      }
      return leader;
    }

    @Override
    public boolean leads(NodeId node) {
      return cluster.log(node).isLeader();
    }

    @Override
    public boolean write(NodeId at, String value) {
      ShardCluster.Outcome outcome =
          ShardCluster.within(
              cluster.connect(at).call("SET", "x", value), TestTimeouts.WAIT.toMillis());
      newest = value;
      return outcome != null && outcome.isOk();
    }

    @Override
    public @Nullable String read(NodeId at) {
      String localValue = cluster.localRead(at, "x");
      if (localValue != null && !localValue.equals(newest)) {
        locallyStale++;
      }
      ShardCluster.Outcome outcome =
          ShardCluster.within(cluster.connect(at).call("GET", "x"), TestTimeouts.WAIT.toMillis());
      return outcome == null ? null : outcome.text();
    }
  }
}
