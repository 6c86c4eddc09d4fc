package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.statemachine.metadata.NodeId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Entries that reach a follower more than once, as they do whenever an answer is late or a link
 * breaks: it acknowledges them when they are on its disk, not when it has heard of them before.
 *
 * <p>An acknowledged write was lost here: the follower's disk was slow, one heartbeat was lost, the
 * leader sent the entry again, Ratis found it in its log and said so, and the client was told OK.
 * Then that follower and the leader went down.
 */
@Tag("cluster")
class RepeatedAppendTest {
  /** Runs at a follower before it looks at an append. */
  private static final String APPEND = "RaftServerImpl.appendEntries";

  /** Runs there when the log has taken its entries in. */
  private static final String TAKEN_IN = "RaftServerImpl.appendEntries.logComplete";

  @TempDir Path dir;

  @Test
  void aRepeatedEntryIsAcknowledgedFromTheDisk() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      cluster.write(group, "before");
      NodeId leader = cluster.leader(group);
      survives(
          cluster,
          group,
          leader,
          cluster.others(leader).getFirst(),
          RepeatedAppendTest::loseHeartbeatsBehindEntries);
    }
  }

  /**
   * Where the entry takes the place of others, the log's flushed index is that of the others until
   * they are cut off, and says nothing.
   */
  @Test
  void soIsOneThatTakesThePlaceOfOthers() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long before = cluster.write(group, "before").index();
      NodeId deposed = cluster.leader(group);
      cluster.firewall().isolate(deposed, cluster.nodes());
      for (int i = 0; i < 10; i++) {
        cluster.propose(deposed, group, "never committed");
      }
      await("entries that nobody else has")
          .until(() -> status(cluster, deposed, group).flushed() >= before + 10);
      survives(
          cluster,
          group,
          cluster.leaderOtherThan(group, deposed),
          deposed,
          RepeatedAppendTest::loseHeartbeatsBehindEntries);
    }
  }

  /** Its heartbeats have a stream of their own: here that of the entries breaks. */
  @Test
  void soIsOneOverRatisOwnTransport() throws Exception {
    try (RaftCluster cluster =
        RaftCluster.ofJournals(
            dir, 3, RaftCluster.stable().withTransport(RaftSettings.Transport.GRPC))) {
      GroupId group = cluster.createGroup();
      cluster.write(group, "before");
      NodeId leader = cluster.leader(group);
      survives(
          cluster,
          group,
          leader,
          cluster.others(leader).getFirst(),
          RepeatedAppendTest::breakTheStreamBehindTheEntry);
    }
  }

  /**
   * A write that only the leader and a follower with a slow disk can take, while every other
   * message behind it is lost; then both go down, and the follower comes back with the third.
   */
  private static void survives(
      RaftCluster cluster,
      GroupId group,
      NodeId leader,
      NodeId follower,
      Function<NodeId, CountDownLatch> trouble) {
    NodeId third =
        cluster.nodes().stream()
            .filter(node -> !node.equals(leader) && !node.equals(follower))
            .findFirst()
            .orElseThrow();
    cluster.awaitApplied(third, group, cluster.log(leader, group).lastApplied().index());
    cluster.stop(follower);
    cluster.firewall().heal();
    try (StillDisk disk = new StillDisk(follower)) {
      start(cluster, follower);
      cluster.awaitApplied(follower, group, 1);
      cluster.stop(third);
      CountDownLatch sends = trouble.apply(follower);

      TestProposal write = cluster.propose(leader, group, "acknowledged");
      await("the entry is sent again and again, or acknowledged")
          .pollInterval(Duration.ofMillis(5))
          .until(() -> !write.events().isEmpty() || sends.getCount() == 0);
      await("no word while the follower's disk stands still")
          .during(Duration.ofMillis(500))
          .failFast(() -> !write.events().isEmpty())
          .until(() -> write.events().isEmpty());
      disk.goOn();
      RaftCluster.awaitEvent(write, "applied");
    } finally {
      CodeInjectionForTesting.remove(APPEND);
      CodeInjectionForTesting.remove(TAKEN_IN);
    }
    cluster.stop(follower);
    cluster.stop(leader);
    start(cluster, follower);
    start(cluster, third);
    long after = cluster.write(group, "after").index();
    cluster.awaitApplied(follower, group, after);
    assertThat(cluster.journal(follower, group).entries())
        .containsExactly("before", "acknowledged", "after");
  }

  /** Every other one: were it each, the leader would resign. */
  private static CountDownLatch loseHeartbeatsBehindEntries(NodeId follower) {
    CountDownLatch sends = new CountDownLatch(4);
    AtomicInteger heartbeats = new AtomicInteger();
    onAppend(
        follower,
        request -> {
          if (request.getEntriesCount() > 0) {
            sends.countDown();
          } else if (sends.getCount() < 4 && heartbeats.incrementAndGet() % 2 == 1) {
            throw new IllegalStateException("a heartbeat is lost");
          }
        });
    return sends;
  }

  /** Once, when the log has taken the entry in. */
  private static CountDownLatch breakTheStreamBehindTheEntry(NodeId follower) {
    CountDownLatch sends = new CountDownLatch(2);
    AtomicReference<@Nullable Thread> first = new AtomicReference<>();
    onAppend(
        follower,
        request -> {
          if (request.getEntriesCount() > 0) {
            if (sends.getCount() == 2) {
              first.set(Thread.currentThread());
            }
            sends.countDown();
          }
        });
    CodeInjectionForTesting.put(
        TAKEN_IN,
        (local, remote, args) -> {
          if (first.compareAndSet(Thread.currentThread(), null)) {
            throw new IllegalStateException("the stream breaks");
          }
          return false;
        });
    return sends;
  }

  private static void onAppend(NodeId follower, Consumer<AppendEntriesRequestProto> look) {
    CodeInjectionForTesting.put(
        APPEND,
        (local, remote, args) -> {
          if (follower.hex().equals(String.valueOf(local))) {
            look.accept((AppendEntriesRequestProto) args[1]);
          }
          return false;
        });
  }

  /**
   * A leader whose connection broke sends on the next what is still being read from the last. Ratis
   * throws where two threads append, and then believes for ever that an append is under way: such a
   * replica never stood for election again.
   */
  @Test
  void whoHearsAnAppendTwiceAtOnceStillStandsForElection() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.quick())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      cluster.appendsArriveTwice(true);
      for (int i = 0; i < 500; i++) {
        cluster.propose(leader, group, "entry " + i);
        if (i % 10 == 0) {
          cluster.write(group, "and wait " + i);
        }
      }
      long last = cluster.write(group, "last").index();
      cluster.appendsArriveTwice(false);
      for (NodeId node : cluster.nodes()) {
        cluster.awaitApplied(node, group, last);
      }
      cluster.stop(leader);
      cluster.write(group, "after");
      assertThat(cluster.halts()).isEmpty();
    }
  }

  private static GroupStatus status(RaftCluster cluster, NodeId node, GroupId group) {
    return Objects.requireNonNull(cluster.host(node).status(group));
  }

  private static void start(RaftCluster cluster, NodeId node) {
    try {
      cluster.start(node);
    } catch (java.io.IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
}
