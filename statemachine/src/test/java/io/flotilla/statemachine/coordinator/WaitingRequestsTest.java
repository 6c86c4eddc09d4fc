package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a request holds while it waits for a lock. */
final class WaitingRequestsTest extends ClusterScenarios {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "MSET a 2 b 2",
        "MGET a b",
        "EVAL_RO \"return redis.call('GET', 'a')\" 0",
        "FLUSHDB"
      })
  void noMemoryOfRunningRequests(String line) {
    SimulatedClient holder = hold("MSET a 1 c 1");
    SimulatedClient waiter = cluster.start(line);
    deliverUntilDecision(holder);
    assertThat(waiter.ended).isFalse();
    assertThat(waiter.hasMemory).isFalse();
    cluster.deliverAll();
    assertThat(waiter.reply()).isNotInstanceOf(Reply.Error.class);
  }

  @Test
  void aFlushLocksOnlyItsDatabaseEvenAfterASnapshot() {
    hold("FLUSHDB");
    SimulatedShard shard = cluster.shard(cluster.owner(Databases.anchorSlot(1)));
    shard.rebuildFollower();
    shard.failOver();
    assertThat(shard.run(1, single("SET k 1"))).isEqualTo(Reply.OK);
    assertThat(shard.run("SET c 1")).isEqualTo(Reply.DEFERRED);
    shard.assertReplicasAgree();
  }

  @Test
  void aFlushReleasesItsShardsInsteadOfWaitingForAnOldLock() {
    SimulatedClient holder = hold("MSET a 1 c 1");
    cluster.start("FLUSHALL");
    deliverUntilDecision(holder);
    assertThat(cluster.ownerOf("b").run("SET b 1")).isEqualTo(Reply.DEFERRED);
    cluster.advance(TransactionStep.Lock.LONG_HELD_MILLIS);
    deliverUntilDecision(holder);
    assertThat(cluster.ownerOf("b").run("SET b 1")).isEqualTo(Reply.OK);
  }

  @Test
  void noMemoryOfRunningRequestsWhileTheHomeDoesNotDecide() {
    assertThat(hold("MSET a 1 c 1").hasMemory).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"MSET a 2 b 2", "MGET a b"})
  void noMemoryOfRunningRequestsWhileAShardHasNoLeader(String line) {
    SimulatedClient client = cluster.start(line);
    List.copyOf(cluster.inFlight)
        .forEach(each -> cluster.deliver(each, SimulatedCluster.Fate.REJECTED));
    assertThat(client.ended).isFalse();
    assertThat(client.hasMemory).isFalse();
  }

  @Test
  void aReadHoldsNoLockEvenIfItsRepliesDoNotFitTheMemoryForWaiting() {
    cluster.waitingMemoryBytes = 4096;
    SimulatedClient holder = hold("MSET a 1 c 1");
    SimulatedClient reader = cluster.start("MGET b a");
    deliverUntilDecision(holder);
    assertThat(reader.hasMemory).isFalse();
    assertThat(cluster.ownerOf("b").run("SET b 2")).isEqualTo(Reply.OK);
    cluster.deliverAll();
    assertThat(shown(reader.reply())).isEqualTo("2 1");
  }
}
