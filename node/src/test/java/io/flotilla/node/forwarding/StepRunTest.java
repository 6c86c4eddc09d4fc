package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.forwarding.Message.End;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.shard.hooks.NoListeners;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transactions.TransactionStep.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** How a transaction's steps are sent to a leader whose responses the test gives. */
final class StepRunTest {
  private static final GroupId GROUP = new GroupId(new UUID(0, 1));
  private static final NodeId LEADER = new NodeId("a".repeat(40));
  private static final TransactionId ID = new TransactionId(new ShardId("1".repeat(40)), 7, 1);
  private static final Duration DEADLINE = Duration.ofSeconds(5);

  private final ManualLoop loop = new ManualLoop();
  private final List<Message.Execute> sent = new ArrayList<>();
  private final Link link = new RecordingLink();
  private final Forwarder forwarder;
  private long nanos;

  StepRunTest() {
    LeaderHints hints = new LeaderHints();
    hints.confirmed(GROUP, new LeaderHint(1, LEADER));
    forwarder =
        new Forwarder(
            loop,
            1,
            () -> List.of(GROUP),
            hints,
            NoListeners.INSTANCE,
            () -> 0,
            DEADLINE,
            () -> nanos,
            HeapPlan.ofProcess());
    forwarder.linkUp(LEADER, link);
  }

  @Test
  void idempotentStepNeedsNoRegistration() {
    send(lock(0));
    send(new TransactionStep.Abort(ID));

    assertThat(sentKinds()).containsExactly(Kind.ABORT);
    register();
    assertThat(sentKinds()).containsExactly(Kind.ABORT, Kind.LOCK);
  }

  @Test
  void stepsThatEndATransactionOvertakeAFullWindow() {
    register();
    for (int i = 0; i < 30; i++) {
      send(lock(400_000));
    }
    assertThat(sent).hasSizeBetween(1, 29).allMatch(run -> run.numbers() != null);
    sent.clear();

    send(new TransactionStep.Decide(ID, new Effects(new byte[400_000]), new TreeMap<>()));
    send(new TransactionStep.Commit(ID, new Effects(new byte[400_000])));
    send(lock(0));

    assertThat(sentKinds()).containsExactly(Kind.DECIDE, Kind.COMMIT);
  }

  @Test
  void rejectedStepIsSentAgainUntilItsDeadline() {
    StepRun run = send(new TransactionStep.Abort(ID));

    respond(End.REJECTED);
    assertThat(sent).hasSize(2);
    nanos += DEADLINE.toNanos();
    respond(End.REJECTED);

    assertThat(sent).hasSize(2);
    assertThat(run.result().resultNow().failure()).isInstanceOf(Failure.NotReady.class);
  }

  @Test
  void lockWithoutALeaderReturnsLongBeforeItsDeadline() {
    register();
    StepRun run = send(lock(0));

    respond(End.REJECTED);
    assertThat(sent).hasSize(2);
    nanos += DEADLINE.toNanos() / 10;
    respond(End.REJECTED);

    assertThat(sent).hasSize(2);
    assertThat(run.result().resultNow().failure()).isInstanceOf(Failure.NotReady.class);
  }

  @Test
  void lockForKeysThatHaveMovedReturnsAtOnce() {
    register();
    StepRun run = send(lock(0));

    respond(End.SKIPPED);

    assertThat(sent).hasSize(1);
    assertThat(run.result().resultNow().failure()).isInstanceOf(Failure.NotReady.class);
  }

  @Test
  void decideKeepsItsNumberAndIsUnknownIfItsReplyIsLost() {
    register();
    StepRun run = send(new TransactionStep.Decide(ID, Effects.NONE, new TreeMap<>()));

    respond(End.UNKNOWN);
    respond(End.COMPLETE, Reply.NoReply.LOST);

    assertThat(sent).map(each -> requireNonNull(each.numbers()).first()).containsExactly(1L, 1L);
    assertThat(run.result().resultNow().replies()).isEmpty();
    assertThat(run.result().resultNow().failure()).isInstanceOf(Failure.Unknown.class);
  }

  private static TransactionStep lock(int keyBytes) {
    List<BatchItem.Watched> watched = List.of(new BatchItem.Watched(new byte[keyBytes], 1));
    return new TransactionStep.Lock(ID, List.of(), watched, false, false, false, false);
  }

  private StepRun send(TransactionStep step) {
    StepRun run =
        StepRun.send(
            forwarder, GROUP, List.of(step), StepRun.Caller.NODE, nanos + DEADLINE.toNanos());
    runPendingTasks();
    return run;
  }

  private void register() {
    forwarder.onMessage(new Message.SenderOpened(GROUP, ID.sender()), link);
  }

  /** Responds to the last attempt, and lets any pause before the next one pass. */
  private void respond(End end, Reply... replies) {
    List<Message.Outcome> outcomes = Arrays.stream(replies).map(Message.Outcome::of).toList();
    forwarder.onMessage(
        new Message.Result(GROUP, sent.getLast().attempt(), 1, outcomes, end, ""), link);
    nanos += Duration.ofMillis(100).toNanos();
    runPendingTasks();
  }

  private void runPendingTasks() {
    for (int left = loop.tasks.size(); left > 0; left--) {
      loop.tasks.remove().run();
    }
  }

  private List<Kind> sentKinds() {
    return sent.stream().map(run -> StepCodec.kindOf(run.calls().getFirst().item())).toList();
  }

  private final class RecordingLink implements Link {
    @Override
    public void send(Message message) {
      if (message instanceof Message.Execute execute) {
        sent.add(execute);
      }
    }

    @Override
    public boolean isOpen() {
      return true;
    }

    @Override
    public boolean isCongested() {
      return false;
    }
  }
}
