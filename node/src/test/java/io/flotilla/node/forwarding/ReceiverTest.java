package io.flotilla.node.forwarding;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A leader bounds the requests and replies that it holds for its origins. */
final class ReceiverTest {
  private static final int CLIENTS = 30;

  private final SimulatedOrigins origins =
      new SimulatedOrigins(1, new Random(1), message -> message);
  private final GroupId group = origins.replicas.group();
  private final SlowLink link = new SlowLink();
  private final SimulatedOrigins.Node leader;
  private final Receiver.Origin origin;

  ReceiverTest() {
    origins.replicas.budget(new EntryBudget(1 << 20, 1 << 20, 64 << 10, EntryBudget.DEFAULT_STEPS));
    origins.stepUntil(() -> findLeader().isPresent());
    origins.step(5_000);
    leader = findLeader().orElseThrow();
    origin = leader.receiver().open(leader.host().id(), link);
    for (int attempt = 0; link.sender == 0; attempt++) { // until the shard has its feature level
      assertThat(attempt).as("attempts to register").isLessThan(200);
      origins.replicas.campaignIfLeaderless();
      send(new Message.OpenSender(group, 1));
      origins.step(1_000);
    }
    execute(numbers(1), 1, "SETRANGE b 15000 x");
    origins.stepUntil(() -> !link.results.isEmpty());
    link.results.clear();
  }

  @Test
  void loggedRunsThatHaveStartedWaitForTheLink() {
    link.capacity = 1;
    for (int client = 0; client < CLIENTS; client++) {
      execute(numbers(2 + client), 1, "GETEX b");
    }
    origins.step(20_000);
    assertThat(link.results.size()).isBetween(1, CLIENTS / 3);

    link.capacity = Integer.MAX_VALUE;
    origins.stepUntil(() -> link.results.size() == CLIENTS);
  }

  @Test
  void loggedRunEndsWhenItsRepliesUseUpTheBudget() {
    execute(numbers(2), 100, "GETEX b");
    origins.stepUntil(() -> !link.results.isEmpty());

    assertThat(link.results.getFirst().end()).isEqualTo(Message.End.SKIPPED);
    assertThat(link.results.getFirst().outcomes().size()).isBetween(1, 5);
  }

  @Test
  void runOfReadsEndsEarlyWhileTheLinkIsCongested() {
    link.capacity = 0;
    execute(null, 20, "GET b");
    origins.stepUntil(() -> link.results.size() == 1);
    link.capacity = Integer.MAX_VALUE;
    execute(null, 20, "GET b");
    origins.stepUntil(() -> link.results.size() == 2);

    assertThat(link.results).map(result -> result.outcomes().size()).containsExactly(1, 20);
    assertThat(link.results.getFirst().end()).isEqualTo(Message.End.SKIPPED);
  }

  @Test
  void writeWhoseReplyExceedsTheOriginsLimitHasNoEffect() {
    origins.replicas.budget(EntryBudget.UNLIMITED);
    execute(numbers(2), 1, "SETRANGE b 2500000 x");
    origins.stepUntil(() -> link.results.size() == 1);
    execute(numbers(3), 1, "GETDEL b");
    origins.stepUntil(() -> link.results.size() == 2);
    execute(numbers(4), 1, "STRLEN b");
    origins.stepUntil(() -> link.results.size() == 3);

    assertThat(link.results)
        .map(result -> result.outcomes().getFirst().reply())
        .endsWith(Meter.replyTooLarge(1 << 20), Reply.integer(2_500_001));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void largeRunsShareOneLimitAndDoNotStopSmallOnes(boolean resent) {
    link.capacity = 0;
    for (int number = 2; number < 10; number++) {
      execute(
          new Message.Numbers(link.sender, number, 1, 0, resent), 1, "DEL " + "k".repeat(600_000));
    }
    execute(numbers(10), 1, "INCR n");
    origins.step(5_000);
    assertThat(link.results).hasSize(3).allMatch(MemoryRejection.OVERLOADED::matches);
    assertThat(origins.requests.heldBytes()).isBetween(3_000_000L, 3_010_000L);

    link.capacity = Integer.MAX_VALUE;
    origins.stepUntil(() -> link.results.size() == 9);
    assertThat(origins.requests.heldBytes()).isZero();
  }

  @Test
  void blockedRunHoldsNoRequestMemory() {
    execute(numbers(2), 1, "BLPOP list 0");
    origins.step(20_000);

    assertThat(link.results).isEmpty();
    assertThat(origins.requests.heldBytes()).isZero();
  }

  @Test
  void stepThatUnlocksDoesNotWaitForTheLink() {
    link.capacity = 0;
    TransactionId id = new TransactionId(new ShardId("1".repeat(40)), link.sender, 1);

    execute(numbers(2), 1, "INCR n");
    execute(
        new Message.Numbers(0, 1, 0, 0, true), 1, StepCodec.encode(new TransactionStep.Abort(id)));
    origins.step(20_000);

    assertThat(link.results)
        .map(result -> result.outcomes().getFirst().reply())
        .containsExactly(Reply.OK);
  }

  /** Its coordinator may hold locks on other shards, which all nodes' clients wait for. */
  @Test
  void stepThatLocksDoesNotWaitForTheLink() {
    link.capacity = 0;
    TransactionId id = new TransactionId(new ShardId("1".repeat(40)), link.sender, 1);
    List<DatabaseKey> keys = List.of(new DatabaseKey(0, Ascii.bytes("k")));

    execute(
        numbers(2),
        1,
        StepCodec.encode(
            new TransactionStep.Lock(id, keys, List.of(), 0, false, false, false, false)));
    origins.step(20_000);

    assertThat(link.results)
        .map(result -> StepResult.of(result.outcomes().getFirst().reply()))
        .singleElement()
        .isInstanceOf(StepResult.Locked.class);
  }

  private Optional<SimulatedOrigins.Node> findLeader() {
    return origins.nodes.stream().filter(node -> node.host().shard().isLeading()).findFirst();
  }

  private Message.Numbers numbers(long first) {
    return new Message.Numbers(link.sender, first, 1, 0, false);
  }

  private void execute(Message.@Nullable Numbers numbers, int count, String line) {
    execute(
        numbers,
        count,
        Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new));
  }

  private void execute(Message.@Nullable Numbers numbers, int count, byte[][] argv) {
    Call call =
        new Call(
            new BatchItem.Single(argv), new Scope(0, Scope.Mode.PLAIN), true, false, false, null);
    send(
        new Message.Execute(
            group, 1, 1, numbers, 0, false, 1 << 20, Collections.nCopies(count, call)));
  }

  private void send(Message.ToLeader message) {
    leader.host().home().execute(() -> origin.onMessage(message));
  }

  /** A link that has a backlog once it holds {@link #capacity} results. */
  private static final class SlowLink implements Link {
    final List<Message.Result> results = new ArrayList<>();
    int capacity = Integer.MAX_VALUE;
    long sender;

    @Override
    public void send(Message message) {
      if (message instanceof Message.Result result) {
        results.add(result);
      } else if (message instanceof Message.SenderOpened opened) {
        sender = opened.sender();
      }
    }

    @Override
    public boolean isOpen() {
      return true;
    }

    @Override
    public boolean isCongested() {
      return hasBacklog();
    }

    @Override
    public boolean hasBacklog() {
      return results.size() >= capacity;
    }
  }
}
