package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.shard.ScriptedNode.Client;
import io.flotilla.node.shard.ScriptedNode.Shard;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The shards of a node propose together, but a slow shard does not hold back the others. */
final class WriteGateTest {
  private static final long MICRO = 1000;
  private static final long MILLI = 1000 * MICRO;
  private static final long LINGER = ProposalSettings.defaults().lingerNanos();

  private final ScriptedNode node = new ScriptedNode(ProposalSettings.defaults());
  private final Shard first = node.lead();
  private final Shard second = node.lead();
  private final Client one = node.connect();
  private final Client two = node.connect();

  @Test
  void singleConnectionNeverWaits() {
    for (Shard shard : List.of(first, second, second, first)) {
      one.set(shard);
      node.advance(0);
      assertThat(shard.hasProposed()).isTrue();
      node.advance(MILLI);
      shard.apply();
      node.advance(0);
    }
    assertThat(one.replies).isEqualTo(4);
  }

  @Test
  void pipelineAcrossShardsLeavesInOneRound() {
    one.set(first);
    one.set(second);
    node.advance(0);
    assertThat(List.of(first, second)).allMatch(Shard::hasProposed);
  }

  @Test
  void shardWaitsForRoundInFlight() {
    one.set(first);
    node.advance(0);
    two.set(second);
    node.advance(MILLI);
    assertThat(second.hasProposed()).isFalse();
    first.apply();
    node.advance(0);
    one.set(first);
    node.advance(0);
    assertThat(List.of(first, second)).allMatch(Shard::hasProposed);
  }

  @Test
  void lingerCountsConnectionsThatMoveToAnotherShard() {
    completeRoundOfBoth();
    one.set(second);
    node.advance(0);
    assertThat(second.hasProposed()).isFalse();
    two.set(second);
    node.advance(0);
    assertThat(second.log.proposed)
        .singleElement()
        .matches(batch -> ((WriteBatch) batch).count == 2);
  }

  @Test
  void lingerEndsIfConnectionStaysAway() {
    completeRoundOfBoth();
    one.set(first);
    node.advance(LINGER - 1);
    assertThat(first.hasProposed()).isFalse();
    node.advance(LINGER);
    assertThat(first.hasProposed()).isTrue();
  }

  @Test
  void connectionThatWasServedEarlyStillCountsAsBusy() {
    one.set(first);
    two.set(second);
    node.advance(0);
    node.advance(MILLI);
    first.apply();
    node.advance(0);
    one.set(first);
    node.advance(0);
    second.apply();
    node.advance(0);
    two.set(second);
    node.advance(0);
    first.apply();
    second.apply();
    node.advance(0);

    two.set(second);
    node.advance(0);
    assertThat(second.hasProposed()).isFalse();
  }

  @Test
  void scriptNeitherWaitsNorIsWaitedFor() {
    Shard third = node.lead();
    script(one, first);
    node.advance(0);
    two.set(second);
    node.advance(0);
    script(node.connect(), third);
    node.advance(0);
    assertThat(List.of(first, second, third)).allMatch(Shard::hasProposed);
  }

  @Test
  void largeBatchIsNotWaitedFor() {
    for (int i = 0; i <= WriteBatch.SMALL_COMMANDS; i++) {
      one.set(first);
    }
    node.advance(0);
    two.set(second);
    node.advance(0);
    assertThat(List.of(first, second)).allMatch(Shard::hasProposed);
  }

  @Test
  void connectionsBehindScriptCauseNoLinger() {
    script(node.connect(), first);
    node.advance(0);
    for (int i = 0; i < 3; i++) {
      node.connect().set(first);
      writeAlone(two, second, MILLI, 1);
    }
  }

  @Test
  void connectionsInLargeBatchCauseNoLinger() {
    for (int i = 0; i <= WriteBatch.SMALL_COMMANDS; i++) {
      node.connect().set(first);
    }
    node.advance(0);
    writeAlone(two, second, MILLI, 3);
  }

  @Test
  void repliesToScriptDoNotExtendLinger() {
    Shard third = node.lead();
    script(node.connect(), third);
    completeRoundOfBoth();
    one.set(first);
    node.advance(0);
    node.advance(LINGER - 1);
    third.apply();
    node.advance(0);
    assertThat(first.hasProposed()).isFalse();
    node.advance(1);
    assertThat(first.hasProposed()).isTrue();
  }

  @Test
  void occasionalWriteDoesNotWaitForRoundsOfSlowShard() {
    writeAlone(one, first, 800 * MICRO, 30);
    writeAlone(two, second, 8 * MILLI, 30);
    two.set(second);
    node.advance(0);
    one.set(first);
    node.advance(0);
    assertThat(List.of(first, second)).allMatch(Shard::hasProposed);
  }

  @Test
  void waitForStalledRoundIsLimitedByOwnUsualDuration() {
    writeAlone(one, first, 500 * MICRO, 40);
    writeAlone(two, second, 1500 * MICRO, 40);
    two.set(second);
    node.advance(0);
    one.set(first);
    node.advance(1900 * MICRO);
    assertThat(first.hasProposed()).isFalse();
    node.advance(200 * MICRO);
    assertThat(first.hasProposed()).isTrue();
  }

  @Test
  void singleConnectionProposesOnItsOwnLoop() {
    ManualLoop loop = new ManualLoop(() -> node.nanos);
    for (int i = 0; i < 4; i++) {
      Client pooled = node.connect(loop);
      List<Shard> used = i % 2 == 0 ? List.of(first, second) : List.of(second);
      used.forEach(pooled::set);
      loop.pass();
      assertThat(used).allMatch(Shard::hasProposed);
      used.forEach(Shard::apply);
      loop.pass();
    }
  }

  @Test
  void secondConnectionOnAnotherLoopWaitsForRound() {
    ManualLoop loop = new ManualLoop(() -> node.nanos);
    node.connect(loop).set(first);
    node.connect(loop).set(second);
    loop.pass();
    node.advance(0);
    assertThat(List.of(first, second)).filteredOn(Shard::hasProposed).hasSize(1);
  }

  @Test
  void failingShardDoesNotStopRound() {
    WriteGate gate = new WriteGate(node.home, ProposalSettings.defaults(), () -> node.nanos);
    int[] calls = {0};
    Runnable failing =
        () -> {
          calls[0]++;
          throw new IllegalStateException("expected by the test");
        };
    for (int i = 0; i < 2; i++) {
      node.home.now(() -> assertThat(gate.newMember(failing).mayPropose()).isFalse());
    }
    node.advance(0);
    assertThat(calls[0]).isEqualTo(2);
  }

  @Test
  void lostLeadershipEndsWaitForItsBatch() {
    Shard third = node.lead();
    one.set(first);
    node.advance(0);
    two.set(third);
    node.advance(0);
    first.log.loseLeadership();
    first.loop.runNow(() -> first.replica.leaderChanged(null, false));
    first.log.proposed.removeFirst().unknown("leadership was lost");
    node.advance(0);
    node.advance(LINGER);
    assertThat(third.hasProposed()).isTrue();
  }

  @Test
  void shardsWithDistantFollowersDoNotWaitForEachOther() {
    one.set(first);
    two.set(second);
    node.advance(0);
    node.advance(30 * MILLI);
    first.apply();
    second.apply();
    node.advance(0);

    one.set(first);
    node.advance(0);
    assertThat(first.hasProposed()).isTrue();
    two.set(second);
    node.advance(0);
    assertThat(second.hasProposed()).isTrue();
  }

  @Test
  void severalEntriesInFlightDisableGate() {
    ScriptedNode distant =
        new ScriptedNode(ProposalSettings.defaults().withBatching(2, Duration.ofNanos(LINGER)));
    for (Shard shard : List.of(distant.lead(), distant.lead())) {
      distant.connect().set(shard);
      distant.advance(0);
      assertThat(shard.hasProposed()).isTrue();
    }
  }

  @Test
  void fiftyClientsOnFiveShardsFillOneRoundAtATime() {
    Load load = new Load();
    load.run(() -> MILLI, client -> {});
    assertThat(load.replies() / load.rounds).isGreaterThanOrEqualTo(Load.CLIENTS - 1);
  }

  /** The last value stands for a shard without a quorum. */
  @ParameterizedTest
  @ValueSource(longs = {2, 3, 5, 8, 20, 100, 1_000_000})
  void slowShardCostsOthersAtMostOneTenth(long millisPerEntry) {
    Load load = new Load();
    load.run(() -> millisPerEntry * MILLI, client -> client.set(load.extra));
    assertThat(load.replies()).isGreaterThan(undisturbedReplies() * 9 / 10);
  }

  @Test
  void occasionallySlowShardCostsOthersAtMostOneTenth() {
    Load load = new Load();
    int[] entries = {0};
    load.run(() -> entries[0]++ % 2 == 0 ? MILLI : 6 * MILLI, client -> client.set(load.extra));
    assertThat(load.replies()).isGreaterThan(undisturbedReplies() * 9 / 10);
  }

  @ParameterizedTest
  @ValueSource(longs = {2, 3, 50})
  void scriptsCostOtherShardsNothing(long millisPerEntry) {
    Load load = new Load();
    load.run(() -> millisPerEntry * MILLI, client -> script(client, load.extra));
    assertThat(load.replies()).isEqualTo(undisturbedReplies());
  }

  private static int undisturbedReplies() {
    Load load = new Load();
    load.run(() -> MILLI, client -> {});
    return load.replies();
  }

  private static void script(Client client, Shard shard) {
    client.send(shard, Request.Kind.WRITE, "EVAL", "return 1", "1", "key");
  }

  /** Writes one command at a time, and checks that each is proposed immediately. */
  private void writeAlone(Client client, Shard shard, long entryNanos, int count) {
    for (int i = 0; i < count; i++) {
      client.set(shard);
      node.advance(0);
      assertThat(shard.hasProposed()).isTrue();
      node.advance(entryNanos);
      shard.apply();
      node.advance(0);
    }
  }

  private void completeRoundOfBoth() {
    one.set(first);
    two.set(second);
    node.advance(0);
    node.advance(MILLI);
    first.apply();
    second.apply();
    node.advance(0);
  }

  /**
   * Half a second of simulated time, in which clients write to random shards that take 1 ms per
   * entry. One more client uses an extra shard.
   */
  private static final class Load {
    static final int CLIENTS = 50;
    private static final long STEP = 50 * MICRO;

    final ScriptedNode node = new ScriptedNode(ProposalSettings.defaults());
    final List<Shard> shards = Stream.generate(node::lead).limit(5).toList();
    final Shard extra = node.lead();
    final List<Client> clients = Stream.generate(node::connect).limit(CLIENTS).toList();
    final Map<Shard, Long> commitNanos = new HashMap<>();
    int rounds;

    void run(LongSupplier extraEntryNanos, Consumer<Client> extraCommand) {
      Random random = new Random(1);
      Client extraClient = node.connect();
      for (long step = 0; step < 500 * MILLI / STEP; step++) {
        for (Client client : clients) {
          // Clients take different times to send their next command.
          if (client.pending == 0 && random.nextBoolean()) {
            client.set(shards.get(random.nextInt(shards.size())));
          }
        }
        if (extraClient.pending == 0) {
          extraCommand.accept(extraClient);
        }
        node.advance(STEP);
        boolean anyProposed = false;
        for (Shard shard : shards) {
          anyProposed |= replicate(shard, () -> MILLI);
        }
        rounds += anyProposed ? 1 : 0;
        replicate(extra, extraEntryNanos);
        node.advance(0);
      }
    }

    /** Applies the shard's entry once it is due; returns whether a new one was proposed. */
    private boolean replicate(Shard shard, LongSupplier entryNanos) {
      Long due = commitNanos.get(shard);
      if (due == null && shard.hasProposed()) {
        commitNanos.put(shard, node.nanos + entryNanos.getAsLong());
        return true;
      }
      if (due != null && node.nanos >= due) {
        commitNanos.remove(shard);
        shard.apply();
      }
      return false;
    }

    int replies() {
      return clients.stream().mapToInt(client -> client.replies).sum();
    }
  }
}
