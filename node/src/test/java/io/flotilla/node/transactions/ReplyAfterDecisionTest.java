package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.ClusterSimulationTest.simulate;
import static io.flotilla.node.transactions.EventQueue.millis;
import static io.flotilla.node.transactions.Program.command;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.shard.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A write across shards has its reply before its COMMITs, and no request can tell. The simulated
 * clients send listings to the shard of database 0's anchor slot, which is the first.
 */
final class ReplyAfterDecisionTest {
  /** Writes a key on the home, and a new one on the shard that answers listings. */
  private static Program write(ClusterSimulation cluster, String name) {
    return command("MSET", cluster.keyOn(1, "home"), "v", cluster.keyOn(0, name), "v");
  }

  private static Invocation run(ClusterSimulation cluster, SimulatedNode node, Program program) {
    Invocation request = cluster.newUntrackedClient(node).send(program);
    cluster.assertServed(request, 2000);
    return request;
  }

  private static boolean hasLocks(ClusterSimulation cluster) {
    return cluster.awaitLeader(cluster.groups.getFirst()).replica.hasOpenTransactions();
  }

  @Test
  void successiveWritesTakeTwoRoundsAndShareTheEntriesOfTheirCommits() {
    try (ClusterSimulation cluster = newFastCluster()) {
      Program write = write(cluster, "other");
      run(cluster, cluster.nodes.getFirst(), write);

      RequestCost cost = RequestCost.measure(cluster, 1, 100, client -> List.of(List.of(write)));

      assertThat(cost.rounds()).isEqualTo(2);
      assertThat(cost.executions()).isEqualTo(1);
      assertThat(cost.entries()).as("two LOCKs, DECIDE and a few FORGETs").isLessThan(3.4);
      cluster.verify();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void listingOnAnyNodeFindsAnAcknowledgedWrite(boolean followsWrite) {
    simulate(
        10,
        cluster -> {
          int repliesBeforeCommit = 0;
          for (int i = 1; i <= 20; i++) {
            run(cluster, cluster.anyNode(), write(cluster, "key" + i));
            repliesBeforeCommit += hasLocks(cluster) ? 1 : 0;
            SimulatedClient reader = cluster.newClient(cluster.anyNode());
            if (followsWrite) {
              reader.send(command("DEL", cluster.keyOn(0, "absent")));
            }
            Invocation size = reader.send(command("DBSIZE"));
            cluster.assertServed(size, 1000);
            assertThat(size.replyText()).isEqualTo(String.valueOf(i));
          }
          assertThat(repliesBeforeCommit).isEqualTo(20);
          cluster.history.clear(); // The model knows no listings.
        });
  }

  @Test
  void listingWaitsOnlyForEarlierLocksAndHoldsBackNoOthers() {
    simulate(
        3,
        cluster -> {
          Runnable unlockEarlier = cluster.lock(cluster.keyOn(0, "earlier"));
          Invocation size = cluster.send(cluster.anyNode(), command("DBSIZE"));
          cluster.events.runFor(millis(100));
          Runnable unlockLater = cluster.lock(cluster.keyOn(0, "later"));
          assertThat(size.hasEnded()).isFalse();

          unlockEarlier.run();

          cluster.assertServed(size, 300);
          unlockLater.run();
          cluster.history.clear();
        });
  }

  @Test
  void writesWaitForAHotKeyWithoutEntriesOfTheirOwn() {
    try (ClusterSimulation cluster = newFastCluster()) {
      Program transaction = write(cluster, "hot");
      Program single = command("APPEND", cluster.keyOn(0, "hot"), "v");
      run(cluster, cluster.nodes.getFirst(), transaction);
      long before = cluster.groups.getFirst().entries();
      Runnable unlock = cluster.lock(cluster.keyOn(0, "hot"));
      List<Invocation> writes = new ArrayList<>();
      for (int i = 0; i < 10; i++) {
        writes.add(cluster.send(cluster.nodes.getFirst(), single));
        cluster.events.runFor(millis(5));
      }

      unlock.run();

      writes.forEach(each -> cluster.assertServed(each, 200));
      assertThat(cluster.groups.getFirst().entries() - before)
          .as("COMMIT, a sender's registration, LOCK and ABORT")
          .isLessThanOrEqualTo(4);
      cluster.verify();
    }
  }

  /** A follower's read cannot hold back the next LOCK, and runs only between entries. */
  @Test
  void followerServesAReadOfAKeyThatOneClientKeepsLocking() {
    try (ClusterSimulation cluster = newFastCluster()) {
      SimulatedGroup group = cluster.groups.getFirst();
      SimulatedNode follower =
          cluster.nodes.stream().filter(node -> !group.isLedBy(node)).findFirst().orElseThrow();
      SimulatedClient writer = cluster.newUntrackedClient(cluster.anyNode());
      CompletableFuture<Invocation> writes = writer.send(write(cluster, "hot")).ended;
      for (int i = 0; i < 400; i++) {
        writes = writes.thenCompose(previous -> writer.send(write(cluster, "hot")).ended);
      }
      cluster.runUntil("the writer is busy", () -> cluster.history.size() > 10);
      Consumer<Program> reader =
          cluster
              .newClient(follower)
              .readerAt(
                  group.members.get(cluster.nodes.indexOf(follower)).replica,
                  Request.Kind.REPLICA_READ);

      reader.accept(command("GET", cluster.keyOn(0, "hot")));

      cluster.assertServed(cluster.history.getLast(), 120);
      assertThat(writes).isNotDone();
      cluster.await(writes);
    }
  }

  private static ClusterSimulation newFastCluster() {
    return new ClusterSimulation(1, new ClusterSimulation.Layout(3, 3, true, 64 << 20));
  }

  @Test
  void shardThatIsOnlyReadCanRequireItsCommitBeforeTheReply() {
    simulate(
        3,
        cluster -> {
          String queue = cluster.keyOn(0, "queue");
          SimulatedNode node = cluster.anyNode();
          run(cluster, node, command("SET", cluster.keyOn(0, "first"), "v"));
          cluster.send(node, command("BLPOP", queue, queue, "1"));
          cluster.events.runFor(millis(40));

          run(cluster, node, Program.multi("INCR " + cluster.keyOn(1, "n"), "LLEN " + queue));

          assertThat(hasLocks(cluster)).isFalse();
          cluster.events.runFor(millis(1500));
          cluster.history.clear();
        });
  }

  @Test
  void commitReachesTheLogWithoutFurtherRequests() {
    simulate(
        3,
        cluster -> {
          run(cluster, cluster.anyNode(), write(cluster, "other"));
          cluster.events.runFor(millis(30));
          assertThat(hasLocks(cluster)).isFalse();
        });
  }

  @Test
  void acknowledgedWriteOutlivesTheLeaderThatDelaysItsCommit() {
    simulate(
        10,
        cluster -> {
          SimulatedNode origin = cluster.anyNode();
          run(cluster, origin, write(cluster, "other"));
          cluster.events.runFor(cluster.random.nextLong(millis(2)));
          cluster.groups.getFirst().failOver(cluster.anyNode(), millis(50));
          if (cluster.random.nextBoolean()) {
            cluster.freeze(origin, millis(3000));
          }

          Invocation size = cluster.send(cluster.othersThan(origin).getFirst(), command("DBSIZE"));

          cluster.assertServed(size, 4000);
          assertThat(size.replyText()).isEqualTo("1");
          cluster.history.remove(size);
        });
  }

  @Test
  void blockedClientIsServedBeforeTheWriterHasItsReply() {
    simulate(
        3,
        cluster -> {
          String queue = cluster.keyOn(0, "queue");
          SimulatedNode node = cluster.anyNode();
          run(cluster, node, command("SET", cluster.keyOn(0, "first"), "v"));
          Invocation pop = cluster.send(node, command("BLPOP", queue, queue, "0"));
          cluster.events.runFor(millis(40));

          run(
              cluster,
              node,
              Program.multi("INCR " + cluster.keyOn(1, "n"), "RPUSH " + queue + " x"));

          assertThat(hasLocks(cluster)).isFalse();
          cluster.assertServed(pop, 100);
          cluster.history.clear();
        });
  }
}
