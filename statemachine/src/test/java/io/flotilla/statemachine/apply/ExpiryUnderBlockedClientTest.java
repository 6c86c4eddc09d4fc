package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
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
 * Why: when a key expires under a blocked client, every replica must serve that client at the same
 * point in the log. From level 3 that is the sweep; at level 2 it is the next logged command.
 */
final class ExpiryUnderBlockedClientTest {
  private static final CommandTable TABLE = new CommandTable(Families.ALL);
  private static final BatchId ID = new BatchId(new NodeId("a".repeat(40)), 1, 1);
  private static final String CREATE = "XGROUP CREATE jobs group $ MKSTREAM";

  /** At level 2 the stream is back before the reader is served, so it gets the next entry. */
  @ParameterizedTest
  @CsvSource({"2, 1", "3, 0"})
  void aReadOnTheLeaderDoesNotChangeTheOutcome(int level, int pending) {
    Replica leader = afterStreamExpired(level);
    Replica follower = afterStreamExpired(level);
    byte[][] read = argv("EXISTS jobs");

    leader.batch(new Item.LocalRead(requireNonNull(TABLE.find(read)), read), single(CREATE));
    follower.run(CREATE);

    assertThat(follower.pendingAfterXadd()).isEqualTo(Reply.integer(pending));
    assertThat(leader.pendingAfterXadd()).isEqualTo(Reply.integer(pending));
  }

  @ParameterizedTest
  @CsvSource({"2", "3"})
  void aRestoredReplicaReleasesTheReaderLikeOneThatReplayed(int level) throws IOException {
    Replica replayed = afterStreamExpired(level);

    for (Replica each : List.of(replayed, replayed.restored())) {
      each.run("SET other value", CREATE);
      assertThat(each.pendingAfterXadd()).isEqualTo(Reply.ZERO);
    }
  }

  @Test
  void atLevel2ARestoredReplicaKeepsTheReaderIfTheNextCommandRecreatesTheGroup()
      throws IOException {
    Replica restored = afterStreamExpired(2).restored();

    restored.run(CREATE);

    assertThat(restored.pendingAfterXadd()).isEqualTo(Reply.integer(1));
  }

  @Test
  void aRestoreDoesNotTreatAnExpiredButUnsweptStreamAsReady() throws IOException {
    Replica replica = withBlockedReader(2);
    replica.apply(new Entry.Advance(1000));

    assertThat(replica.restored().machine.hasReadyKeys()).isFalse();
  }

  @Test
  void fromLevel3TheSweepRepliesNogroup() {
    assertReleased(afterStreamExpired(3));
  }

  @Test
  void raisingTheLevelServesKeysThatWereLeftReady() throws IOException {
    Replica replayed = afterStreamExpired(2);
    assertThat(replayed.effects).isEmpty();

    for (Replica each : List.of(replayed, replayed.restored())) {
      each.apply(new Entry.Raise(1000, 3));
      assertReleased(each);
    }
  }

  /** This is why no snapshot is taken while a key is ready: its content would not show that. */
  @Test
  void atLevel2AnExpiredKeyIsServedBeforeKeysThatChangeLater() {
    Replica replica = atLevel(2);
    replica.run(
        "BLMOVE {k}first {k}done LEFT RIGHT 0",
        "BLMOVE {k}second {k}done LEFT RIGHT 0",
        "SET {k}second text PX 200");
    replica.apply(new Entry.Sweep(1000, List.of(Ascii.bytes("{k}second"))));
    assertThat(replica.machine.hasReadyKeys()).isTrue();

    replica.batch(
        new Item.Transaction(
            List.of(), List.of(argv("RPUSH {k}first a"), argv("RPUSH {k}second b"))));

    assertThat(replica.run("LPOS {k}done b", "LPOS {k}done a"))
        .containsExactly(Reply.ZERO, Reply.integer(1));
  }

  @Test
  void aReadyKeyWithoutWaitersDoesNotCount() {
    Replica replica = afterStreamExpired(2);

    replica.machine.pass(2, replica.machine.appliedIndex() + 1);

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
    replica.apply(new Entry.Genesis(0, new SipHash(1, 2)));
    replica.apply(new Entry.Raise(0, level));
    replica.apply(new Entry.Own(0, List.of(new Entry.SlotRange(0, 16383, 1))));
    return replica;
  }

  private static Replica withBlockedReader(int level) {
    Replica replica = atLevel(level);
    replica.run(CREATE, "XREADGROUP GROUP group first BLOCK 0 STREAMS jobs >", "PEXPIRE jobs 200");
    return replica;
  }

  private static Replica afterStreamExpired(int level) {
    Replica replica = withBlockedReader(level);
    replica.apply(new Entry.Sweep(1000, List.of(Ascii.bytes("jobs"))));
    return replica;
  }

  private static Item single(String line) {
    return new Item.Single(argv(line));
  }

  private static final class Replica {
    final ShardMachine machine = new ShardMachine(TABLE, 7, check -> {});
    final List<Effect> effects = new ArrayList<>();

    Replica() {
      machine.effects().tell(effects::add);
    }

    Reply[] apply(Entry entry) {
      Reply[] replies = machine.apply(1, machine.appliedIndex() + 1, entry);
      machine.effects().release();
      return replies;
    }

    Reply[] batch(Item... items) {
      return apply(new Entry.Batch(ID, 1, List.of(items)));
    }

    Reply[] run(String... lines) {
      return batch(List.of(lines).stream().map(line -> single(line)).toArray(Item[]::new));
    }

    Reply pendingAfterXadd() {
      Reply summary = run("XADD jobs 1-1 a b", "XPENDING jobs group")[1];
      return ((Reply.Array) summary).elements().getFirst();
    }

    /** Takes the snapshot even if keys are ready, as programs of level 2 do. */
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
