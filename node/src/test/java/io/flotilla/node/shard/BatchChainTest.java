package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.shard.DistantShard.Client;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One connection's requests overlap in several entries, and take effect once and in order. */
final class BatchChainTest {
  private final DistantShard world = new DistantShard(10);
  private final Client client = world.clients.getFirst();

  @Test
  void sharedConnectionWaitsForOneRoundTrip() {
    Random random = new Random(1);
    world.offer(
        500,
        any -> {
          client.send("SET", "key", "value");
          if (random.nextBoolean()) {
            client.send("GET", "key");
          }
        });

    assertThat(world.latencyMillis(0.99)).isLessThan(13);
  }

  @Test
  void previousFeatureLevelHasNoOrderedBatches() {
    DistantShard old =
        new DistantShard(10, ProposalSettings.AUTOMATIC, FeatureLevel.CHAINED_WRITES - 1);
    old.afterStep = () -> assertThat(old.inFlight()).allMatch(batch -> batch.order.isNone());
    old.offer(50, any -> old.clients.getFirst().send("INCR", "counter"));

    assertThat(old.maxInFlight).isOne();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3, 20})
  void deferralKeepsEachConnectionInOrder(int connections) {
    Random random = new Random(connections);
    world.offer(
        2000,
        any -> {
          int id = random.nextInt(connections);
          if (random.nextInt(40) == 0) {
            world.clients.getLast().send("SETRANGE", "large" + world.node.nanos, "20000", "x");
          }
          world.clients.get(id).send("INCR", "counter" + id);
        });
    world.drain();

    world.clients.subList(0, connections).forEach(each -> assertCountsUp(each.outcomes));
    assertThat(world.shard.replica.queuedBytes()).isZero();
  }

  @Test
  void failoverRunsExactlyTheAcknowledgedCommands() {
    for (int i = 0; i < 5; i++) {
      world.offer(30, any -> client.send("INCR", "counter"));
      world.failOverAndBack();
    }
    world.drain();

    assertThat(client.outcomes.removeIf(Failure.NotLeader.class::isInstance)).isTrue();
    assertCountsUp(client.outcomes);
  }

  @Test
  void batchesAfterARejectedOneFailWithoutEffect() {
    world.offer(8, any -> client.send("INCR", "counter"));
    world.offer(2, any -> {});
    assertThat(world.inFlight()).hasSizeGreaterThan(2);

    world.rejectOldest(Proposal.Rejection.OVERLOADED);
    client.send("INCR", "counter");
    world.drain();

    assertThat(client.outcomes.removeLast()).isEqualTo(Reply.ONE);
    assertThat(client.outcomes).hasOnlyElementsOfType(Failure.Overloaded.class);
    assertThat(world.shard.replica.queuedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"GET large", "GETRANGE large 0 -1"})
  void writeDoesNotOvertakeADeferredRead(String read) {
    client.send("SET", "large", "x".repeat(20_000));
    world.drain();
    client.send("SET", "key", "value");
    client.send(read.split(" "));
    client.send(read.split(" "));
    world.offer(3, any -> {});
    client.send("SET", "large", "y");
    world.drain();

    assertThat(client.outcomes)
        .filteredOn(reply -> reply instanceof Reply.Bulk bulk && bulk.bytes().length > 1)
        .as("reads")
        .hasSize(2);
  }

  @Test
  void loggedReadDoesNotOvertakeADeferredRead() {
    client.send("SET", "large", "x".repeat(20_000));
    world.drain();
    client.send("SET", "key", "old");
    client.send("GETRANGE", "large", "0", "-1");
    client.send("GETRANGE", "key", "0", "-1");
    client.send("GET", "key");
    world.clients.getLast().send("SET", "key", "new");
    world.drain();

    assertThat(client.outcomes.subList(3, 5))
        .extracting(reply -> Ascii.text(((Reply.Bulk) reply).bytes()))
        .containsExactly("new", "new");
  }

  @Test
  void overlapWithADeferrableReadIsDetected() {
    world.afterStep = () -> world.inFlight().forEach(batch -> batch.deferrableReaders = Set.of());

    assertThatThrownBy(() -> writeDoesNotOvertakeADeferredRead("GETRANGE large 0 -1"))
        .hasMessageContaining("reads");
  }

  @Test
  void connectionThatStopsWritingLeavesTheLog() {
    client.send("SET", "key", "value");
    world.offer(150, any -> client.send("GET", "key"));

    assertThat(world.inFlight()).isEmpty();
  }

  private static void assertCountsUp(List<Object> outcomes) {
    assertThat(outcomes)
        .isNotEmpty()
        .isEqualTo(LongStream.rangeClosed(1, outcomes.size()).mapToObj(Reply.Int::new).toList());
  }
}
