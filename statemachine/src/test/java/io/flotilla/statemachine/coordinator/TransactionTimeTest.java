package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

/**
 * A transaction has one time, however long it waits between its shards, and whatever their clocks
 * say.
 */
final class TransactionTimeTest extends ClusterScenarios {
  /** Runs a request that locks b, and then waits five seconds for a. */
  private String afterWaiting(BatchItem item, ShardId... watchShards) {
    SimulatedClient holder = hold("DEL a c");
    SimulatedClient waiter =
        cluster.start(CoordinatedRequest.Kind.ORDINARY, List.of(watchShards), item);
    deliverUntilDecision(holder);
    assertThat(cluster.ownerOf("b").run("GET b")).isEqualTo(Reply.DEFERRED);
    cluster.advance(5000);
    cluster.deliverAll();
    cluster.members.forEach(SimulatedShard::assertReplicasAgree);
    return shown(waiter.reply());
  }

  @Test
  void ttlsStartWhenAllLocksAreHeld() {
    assertThat(afterWaiting(single("MSETEX 2 b 1 a 2 PX 3000"))).isEqualTo("1");
    assertThat(exec("PTTL b", "PTTL a")).isEqualTo("3000 3000");
  }

  @Test
  void belowLevel5EachShardKeepsItsOwnTime() {
    cluster.featureLevel = 4;
    assertThat(afterWaiting(single("MSETEX 2 b 1 a 2 PX 3000"))).isEqualTo("1");
    assertThat(exec("PTTL b", "PTTL a")).isEqualTo("-2 3000");
  }

  @Test
  void aLeaseThatEndsDuringTheWaitIsGone() {
    run("SET b lease PX 2000");
    assertThat(afterWaiting(single("EVAL \"return redis.call('GET', KEYS[1])\" 2 b a")))
        .isEqualTo("nil");
  }

  @Test
  void aWatchedKeyThatExpiresDuringTheWaitAborts() {
    run("SET b lease PX 2000");
    SimulatedShard owner = cluster.ownerOf("b");
    BatchItem.Watched watched =
        new BatchItem.Watched(Ascii.bytes("b"), Long.parseLong(shown(owner.read("WATCH b"))));
    BatchItem item =
        new BatchItem.Transaction(
            List.of(watched), List.<byte[][]>of(Notation.arguments("SET a 1")));
    assertThat(afterWaiting(item, owner.id)).isEqualTo("nil");
  }

  @Test
  void streamIdsAndTimeComeFromTheFastestClock() {
    cluster.ownerOf("c").nowMillis += 7000;
    assertThat(exec("XADD b * f 1", "XADD c * f 1", "EVAL \"return redis.call('TIME')[1]\" 0"))
        .isEqualTo("1700000007000-0 1700000007000-0 1700000007");
    assertThat(run("XRANGE b - +")).isEqualTo("1700000007000-0 f 1");
  }

  @Test
  void aReadWithoutLocksHasOneTimeToo() {
    run("MSETEX 2 b 1 a 2 PX 3000");
    cluster.ownerOf("a").nowMillis += 1000;
    cluster.sent.clear();
    assertThat(exec("PTTL b", "PTTL a")).isEqualTo("2000 2000");
    assertThat(cluster.sent).containsOnly(TransactionStep.Kind.EVALUATE);
  }

  @Test
  void whatAFastClockHasExpiredStaysExpiredOnTheSlowShardAndAfterASlotMove() {
    run("MSETEX 2 b 1 a 2 PX 3000");
    cluster.ownerOf("a").nowMillis += 4000;
    cluster.ownerOf("a").sweep("a");
    BooleanSupplier move = cluster.beginMove("b", cluster.ownerOf("c"));
    assertThat(run("MGET a b")).isEqualTo("nil nil");
    assertThat(move.getAsBoolean()).isTrue();
    assertThat(cluster.ownerOf("b")).isSameAs(cluster.ownerOf("c"));
    assertThat(cluster.ownerOf("b").read("GET b")).isEqualTo(Reply.NIL);
  }

  @Test
  void aScriptThatNamesAKeyAfterTheTimeFinishesWhileTheClocksRun() {
    SimulatedClient client =
        cluster.start(
            "EVAL \"local id = redis.call('XADD', KEYS[1], '*', 'f', 1) redis.call('SET', '{b}' .. id, 1) return id\" 1 b");
    for (int i = 0; i < 100 && !client.ended; i++) {
      cluster.advance(3);
      cluster.ownerOf("b").run(0, transaction("SET {b}other 1", "DEL {b}other"));
      cluster.deliver(cluster.inFlight.getFirst(), SimulatedCluster.Fate.DELIVERED);
    }
    assertThat(client.retries).isZero();
    assertThat(run("GET {b}" + shown(client.reply()))).isEqualTo("1");
  }

  @Test
  void theTimeIsNotBeforeTheLastWriteToAnUndeclaredKey() {
    SimulatedClient client = cluster.start("EVAL \"return redis.call('PTTL', '{b}x')\" 1 b");
    cluster.deliver(cluster.inFlight.getFirst(), SimulatedCluster.Fate.DELIVERED);
    cluster.advance(500);
    cluster.ownerOf("b").run("SET {b}x 1 PX 100");
    cluster.deliverAll();
    assertThat(shown(client.reply())).isEqualTo("100");
  }

  /** A move that passed on its source's clock would expire the destination's other keys too. */
  @Test
  void aKeyThatLeavesAShardWithAFastClockStaysExpiredAlone() {
    run("MSETEX 2 b 1 a 2 PX 3000");
    cluster.ownerOf("a").nowMillis += 4000;
    assertThat(cluster.beginMove("a", cluster.ownerOf("c")).getAsBoolean()).isTrue();
    assertThat(run("MGET a b")).isEqualTo("nil 1");
  }
}
