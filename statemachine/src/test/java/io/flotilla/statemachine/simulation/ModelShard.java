package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A replicated shard on a model of Raft with one committed log. Replicas apply it at their own
 * pace, crash, restart from their last durable snapshot, and install snapshots; leaders have skewed
 * clocks.
 *
 * <p>Checked at every step: all replicas give the same replies to entry <i>i</i> and the same
 * digest for CHECK <i>c</i>; a waiter has the same outcome on all of them; the replicated clock
 * never goes backward.
 */
final class ModelShard {
  /** A committed entry. Empty bytes represent an internal Raft entry. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Committed(long term, byte[] bytes) {}

  private final CommandTable table;
  private final List<Committed> log = new ArrayList<>();
  private final Map<Long, List<String>> repliesByIndex = new HashMap<>();
  private final Map<Waiter.Name, String> outcomes = new HashMap<>();
  private final Map<Long, String> digests = new HashMap<>();
  private final List<Replica> replicas = new ArrayList<>();
  private long term;
  private int leader;

  ModelShard(CommandTable table, int size) {
    this.table = table;
    for (int i = 0; i < size; i++) {
      replicas.add(new Replica());
    }
    elect(0);
  }

  /** One replica, with its in-memory and durable state. */
  final class Replica {
    private ShardStateMachine machine = newMachine();
    private @Nullable ByteArrayOutputStream writing;
    private long writingIndex;
    private byte @Nullable [] durable;
    private long durableIndex = -1;

    /** The offset of this node's wall clock. */
    long skewMillis;

    ShardStateMachine machine() {
      return machine;
    }

    boolean maybeApply() {
      long index = machine.appliedIndex() + 1;
      if (index >= log.size()) {
        return false;
      }
      Committed committed = log.get((int) index);
      long before = machine.replicatedTimeMillis();
      if (committed.bytes.length == 0) {
        machine.skip(committed.term, index);
      } else {
        List<String> replies =
            Shown.replies(
                machine.apply(
                    committed.term, index, EntryCodec.decode(ByteBuffer.wrap(committed.bytes))));
        List<String> known = repliesByIndex.putIfAbsent(index, replies);
        if (known != null) {
          assertThat(replies).as("replies to entry %s", index).isEqualTo(known);
        }
      }
      machine.effects().release();
      assertThat(machine.replicatedTimeMillis()).isGreaterThanOrEqualTo(before);
      return true;
    }

    void catchUp() {
      while (maybeApply()) {
        assertThat(machine.appliedIndex()).isLessThan(log.size());
      }
    }

    void step(int keys) {
      machine.step(keys);
    }

    void beginSnapshot() {
      if (writing == null && machine.appliedIndex() > durableIndex) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        writing = out;
        writingIndex = machine.beginSnapshot(out::writeBytes).index();
      }
    }

    void finishSnapshot() {
      ByteArrayOutputStream out = writing;
      if (out != null) {
        while (machine.step(50)) {
          assertThat(machine.hasWork()).isTrue();
        }
        durable = out.toByteArray();
        durableIndex = writingIndex;
        writing = null;
      }
    }

    /** Loses all in-memory state, including an unfinished snapshot. */
    void crash() {
      machine = newMachine();
      writing = null;
      if (durable != null) {
        restore(durable);
      }
    }

    /** Installs another replica's snapshot, like a follower that lags behind the purged log. */
    void install(Replica from) {
      if (from.durable != null && from.durableIndex > machine.appliedIndex()) {
        restore(from.durable);
        durable = from.durable;
        durableIndex = from.durableIndex;
        writing = null;
      }
    }

    private void restore(byte[] snapshot) {
      try {
        machine.restore(new ByteArrayInputStream(snapshot));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private ShardStateMachine newMachine() {
      ShardStateMachine fresh = new ShardStateMachine(table, 42, this::checked);
      fresh.effects().setListener(ModelShard.this::ended);
      return fresh;
    }

    private void checked(ConsistencyCheckResult check) {
      String known = digests.putIfAbsent(check.checkId(), check.digest());
      if (known != null) {
        assertThat(check.digest())
            .as("digest of check %s at %s", check.checkId(), check.index())
            .isEqualTo(known);
      }
    }
  }

  int size() {
    return replicas.size();
  }

  Replica replica(int number) {
    return replicas.get(number);
  }

  Replica leader() {
    return replicas.get(leader);
  }

  int leaderNumber() {
    return leader;
  }

  long checksAgreed() {
    return digests.size();
  }

  /** Elects a replica, starting a new term with an internal Raft entry. */
  void elect(int number) {
    leader = number;
    term++;
    log.add(new Committed(term, new byte[0]));
  }

  /** Commits an entry in the current term and returns its index. */
  long commit(LogEntry entry) {
    log.add(new Committed(term, EntryCodec.encode(entry)));
    return log.size() - 1L;
  }

  /** The replies from the first replica that applied this entry. */
  List<String> repliesTo(long index) {
    return Objects.requireNonNull(repliesByIndex.get(index), "no replica has applied it");
  }

  private void ended(Effect effect) {
    switch (effect) {
      case Effect.Served served -> ended(served.waiter(), Shown.reply(served.reply()));
      case Effect.Withdrawn withdrawn -> ended(withdrawn.waiter(), "withdrawn");
      case Effect.Redirected redirected -> throw new AssertionError("no slot moves here");
      case Effect.Deferred deferred -> throw new AssertionError("there is no budget here");
      case Effect.Dropped dropped -> ended(dropped.waiter(), "dropped");
    }
  }

  private void ended(Waiter.Name waiter, String outcome) {
    assertThat(outcome)
        .as("the outcome of %s", waiter)
        .isEqualTo(outcomes.computeIfAbsent(waiter, any -> outcome));
  }

  /** A waiter's reply, "withdrawn" or "dropped"; null while it is blocked. */
  @Nullable String outcomeOf(Waiter.Name waiter) {
    return outcomes.get(waiter);
  }
}
