package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * When a key expires while a client is blocked on it, every replica must serve that client at the
 * same point in the log. From level 3 that is the sweep; at level 2 it is the next logged command.
 */
final class ExpiryUnderBlockedClientTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final BatchId ID = new BatchId(new NodeId("a".repeat(40)), 1, 1);
  private static final String CREATE = "XGROUP CREATE jobs group $ MKSTREAM";

  /** At level 2 the stream is back before the reader is served, so it gets the next entry. */
  @ParameterizedTest
  @CsvSource({"2, 1", "3, 0"})
  void leaderReadDoesNotChangeOutcome(int level, int pending) {
    Replica leader = afterStreamExpired(level);
    Replica follower = afterStreamExpired(level);
    byte[][] read = argv("EXISTS jobs");

    leader.batch(new BatchItem.LocalRead(requireNonNull(TABLE.find(read)), read), single(CREATE));
    follower.run(CREATE);

    assertThat(follower.pendingAfterXadd()).isEqualTo(Reply.integer(pending));
    assertThat(leader.pendingAfterXadd()).isEqualTo(Reply.integer(pending));
  }

  @ParameterizedTest
  @CsvSource({"2", "3"})
  void restoredReplicaReleasesReaderLikeReplayedReplica(int level) throws IOException {
    Replica replayed = afterStreamExpired(level);

    for (Replica each : List.of(replayed, replayed.restored())) {
      each.run("SET other value", CREATE);
      assertThat(each.pendingAfterXadd()).isEqualTo(Reply.ZERO);
    }
  }

  @Test
  void restoredReplicaKeepsReaderIfNextCommandRecreatesGroupAtLevel2() throws IOException {
    Replica restored = afterStreamExpired(2).restored();

    restored.run(CREATE);

    assertThat(restored.pendingAfterXadd()).isEqualTo(Reply.integer(1));
  }

  @Test
  void restoreDoesNotTreatUnsweptExpiredStreamAsReady() throws IOException {
    Replica replica = withBlockedReader(2);
    replica.apply(new LogEntry.Advance(1000));

    assertThat(replica.restored().machine.hasReadyKeys()).isFalse();
  }

  @Test
  void sweepRepliesNogroupFromLevel3() {
    assertReleased(afterStreamExpired(3));
  }

  @Test
  void raisingLevelServesPendingReadyKeys() throws IOException {
    Replica replayed = afterStreamExpired(2);
    assertThat(replayed.effects).isEmpty();

    for (Replica each : List.of(replayed, replayed.restored())) {
      each.apply(new LogEntry.Raise(1000, 3));
      assertReleased(each);
    }
  }

  /** This is why no snapshot is taken while a key is ready: its content would not show that. */
  @Test
  void expiredKeyIsServedBeforeLaterChangesAtLevel2() {
    Replica replica = atLevel(2);
    replica.run(
        "BLMOVE {k}first {k}done LEFT RIGHT 0",
        "BLMOVE {k}second {k}done LEFT RIGHT 0",
        "SET {k}second text PX 200");
    replica.apply(new LogEntry.Sweep(1000, List.of(new DatabaseKey(Ascii.bytes("{k}second")))));
    assertThat(replica.machine.hasReadyKeys()).isTrue();

    replica.batch(
        new BatchItem.Transaction(
            List.of(), List.of(argv("RPUSH {k}first a"), argv("RPUSH {k}second b"))));

    assertThat(replica.run("LPOS {k}done b", "LPOS {k}done a"))
        .containsExactly(Reply.ZERO, Reply.integer(1));
  }

  @Test
  void readyKeyWithoutWaitersIsIgnored() {
    Replica replica = afterStreamExpired(2);

    replica.machine.skip(2, replica.machine.appliedIndex() + 1);

    assertThat(replica.machine.hasReadyKeys()).isFalse();
  }

  private static void assertReleased(Replica replica) {
    assertThat(replica.effects)
        .singleElement()
        .isInstanceOfSatisfying(
            Effect.Served.class,
            served -> assertThat(served.reply().toString()).contains("NOGROUP"));
    assertThat(replica.machine.hasReadyKeys()).isFalse();
  }

  private static Replica atLevel(int level) {
    Replica replica = new Replica();
    replica.apply(new LogEntry.Genesis(0, new SipHash(1, 2)));
    replica.apply(new LogEntry.Raise(0, level));
    replica.apply(new LogEntry.Own(0, List.of(new LogEntry.SlotRange(0, 16383, 1))));
    return replica;
  }

  private static Replica withBlockedReader(int level) {
    Replica replica = atLevel(level);
    replica.run(CREATE, "XREADGROUP GROUP group first BLOCK 0 STREAMS jobs >", "PEXPIRE jobs 200");
    return replica;
  }

  private static Replica afterStreamExpired(int level) {
    Replica replica = withBlockedReader(level);
    replica.apply(new LogEntry.Sweep(1000, List.of(new DatabaseKey(Ascii.bytes("jobs")))));
    return replica;
  }

  private static BatchItem single(String line) {
    return new BatchItem.Single(argv(line));
  }

  private static final class Replica {
    final ShardStateMachine machine = new ShardStateMachine(TABLE, 7, check -> {});
    final List<Effect> effects = new ArrayList<>();

    Replica() {
      machine.effects().setListener(effects::add);
    }

    Reply[] apply(LogEntry entry) {
      Reply[] replies = machine.apply(1, machine.appliedIndex() + 1, entry);
      machine.effects().release();
      return replies;
    }

    Reply[] batch(BatchItem... items) {
      return apply(new LogEntry.Batch(ID, 1, List.of(items)));
    }

    Reply[] run(String... lines) {
      return batch(List.of(lines).stream().map(line -> single(line)).toArray(BatchItem[]::new));
    }

    Reply pendingAfterXadd() {
      Reply summary = run("XADD jobs 1-1 a b", "XPENDING jobs group")[1];
      return ((Reply.Array) summary).elements().getFirst();
    }

    /** Takes the snapshot even if keys are ready, as level 2 versions do. */
    Replica restored() throws IOException {
      ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
      machine.beginSnapshot(snapshot::writeBytes);
      while (machine.hasWork()) {
        machine.step(1 << 20);
      }
      Replica restored = new Replica();
      restored.machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
      return restored;
    }
  }
}
