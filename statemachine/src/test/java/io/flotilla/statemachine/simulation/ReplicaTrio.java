package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Three replicas of a shard that reach each state by different routes: a leader whose batches also
 * hold reads, a follower that only replays the log, and one that restarts from snapshots. Their
 * replies, effects and digests are compared after every entry. A second follower builds no replies,
 * and must still defer, reject and serve the same commands.
 */
final class ReplicaTrio {
  private final CommandTable table;
  private final Replica leader;
  private final Replica follower;
  private final Replica withoutReplies;
  private Replica restarting;
  private byte[] snapshot;
  private final List<Logged> sinceSnapshot = new ArrayList<>();
  private long term = 1;
  private long index;

  /** The client-visible results of an entry: the replies to its logged items, and its effects. */
  record Outcome(List<Reply> replies, List<Effect> effects) {
    private List<String> shown() {
      List<String> shown = new ArrayList<>(replies.stream().map(Shown::reply).toList());
      for (Effect effect : effects) {
        shown.add(
            switch (effect) {
              case Effect.Served served -> served.waiter() + " " + Shown.reply(served.reply());
              case Effect.Redirected redirected -> redirected.waiter().name() + " redirected";
              case Effect.Deferred deferred -> deferred.waiter().name() + " deferred";
              default -> effect.toString();
            });
      }
      return shown;
    }

    /** The outcome without the content of successful replies. */
    private List<String> decisions() {
      return new Outcome(
              replies.stream().map(Outcome::decision).toList(),
              effects.stream().map(Outcome::decision).toList())
          .shown();
    }

    private static Reply decision(Reply reply) {
      return reply instanceof Reply.Error
              || reply instanceof Reply.Deferred
              || reply instanceof Reply.Waits
          ? reply
          : Reply.OK;
    }

    private static Effect decision(Effect effect) {
      return effect instanceof Effect.Served served
          ? new Effect.Served(served.waiter(), decision(served.reply()))
          : effect;
    }
  }

  private record Logged(long term, long index, ByteBuffer bytes) {
    LogEntry entry() {
      return EntryCodec.decode(bytes.duplicate());
    }
  }

  ReplicaTrio(CommandTable table) {
    this.table = table;
    leader = new Replica(table);
    follower = new Replica(table);
    withoutReplies = new Replica(table);
    withoutReplies.machine.repliesNeeded(false);
    restarting = new Replica(table);
    snapshot = restarting.snapshot();
  }

  /** The leader's state machine, for reads and leader decisions. */
  ShardStateMachine leader() {
    return leader.machine;
  }

  /** Applies the leader's in-memory entry to all replicas and compares them. */
  Outcome commit(LogEntry entry) {
    Outcome outcome = applyEverywhere(entry);
    for (Replica each : List.of(leader, follower, withoutReplies, restarting)) {
      if (each.machine.featureLevel() >= FeatureLevel.SERVE_AFTER_EVERY_ENTRY) {
        assertThat(each.machine.hasReadyKeys()).as("a key is ready after %s", entry).isFalse();
      }
      assertThat(each.machine.bytes()).as("bytes after %s", entry).isEqualTo(leader().bytes());
    }
    applyEverywhere(new LogEntry.Check(0, index));
    String digest = follower.digest();
    assertThat(leader.digest()).as("the leader's digest after %s", entry).isEqualTo(digest);
    assertThat(withoutReplies.digest())
        .as("the digest without replies after %s", entry)
        .isEqualTo(digest);
    assertThat(restarting.digest())
        .as("the restarted replica's digest after %s", entry)
        .isEqualTo(digest);
    return outcome;
  }

  private Outcome applyEverywhere(LogEntry entry) {
    Logged logged = new Logged(term, ++index, ByteBuffer.wrap(EntryCodec.encode(entry)));
    sinceSnapshot.add(logged);
    Outcome expected = follower.apply(term, index, logged.entry());
    assertThat(leader.apply(term, index, entry).shown())
        .as("the leader's results of entry %s", index)
        .isEqualTo(expected.shown());
    assertThat(restarting.apply(term, index, logged.entry()).shown())
        .as("the restarted replica's results of entry %s", index)
        .isEqualTo(expected.shown());
    assertThat(withoutReplies.apply(term, index, logged.entry()).decisions())
        .as("the decisions on entry %s without replies", index)
        .isEqualTo(expected.decisions());
    return expected;
  }

  /** The next entry is the first of a new term. */
  void newTerm() {
    term++;
  }

  /** The third replica takes a snapshot, unless a node would postpone it. */
  void takeSnapshot() {
    if (!restarting.machine.hasReadyKeys()) {
      snapshot = restarting.snapshot();
      sinceSnapshot.clear();
    }
  }

  /** Restarts the third replica from its last snapshot and replays the log after it. */
  void restart() throws IOException {
    restarting = new Replica(table);
    restarting.machine.restore(new ByteArrayInputStream(snapshot));
    sinceSnapshot.forEach(logged -> restarting.apply(logged.term, logged.index, logged.entry()));
  }

  private static final class Replica {
    private final List<ConsistencyCheckResult> checks = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();
    final ShardStateMachine machine;

    Replica(CommandTable table) {
      machine = new ShardStateMachine(table, 42, checks::add);
      machine.effects().setListener(effects::add);
    }

    Outcome apply(long term, long index, LogEntry entry) {
      effects.clear();
      Reply[] replies = machine.apply(term, index, entry);
      machine.effects().release();
      List<Reply> logged =
          entry instanceof LogEntry.Batch batch
              ? IntStream.range(0, replies.length)
                  .filter(i -> !(batch.items().get(i) instanceof BatchItem.LocalRead))
                  .mapToObj(i -> replies[i])
                  .toList()
              : List.of();
      return new Outcome(logged, List.copyOf(effects));
    }

    /** The digest of the CHECK entry that was applied last. */
    String digest() {
      finishWork();
      ConsistencyCheckResult check = checks.removeLast();
      assertThat(check.index()).isEqualTo(machine.appliedIndex());
      return check.digest();
    }

    byte[] snapshot() {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      machine.beginSnapshot(bytes::writeBytes);
      finishWork();
      return bytes.toByteArray();
    }

    private void finishWork() {
      while (machine.hasWork()) {
        machine.step(1 << 20);
      }
    }
  }
}
