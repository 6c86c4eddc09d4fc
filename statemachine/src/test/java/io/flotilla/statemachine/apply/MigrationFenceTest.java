package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.MigrationFence;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** During a live migration, only its current run writes to the copied databases. */
final class MigrationFenceTest {
  private static final int RUN = 7;
  private static final MigrationFence DATABASE_0 = new MigrationFence(RUN, 1);

  private final PlainShard shard = new PlainShard().raised();

  private static void fence(PlainShard shard, MigrationFence fence) {
    Map<String, String> settings = new TreeMap<>();
    fence.addTo(settings);
    shard.apply(
        new LogEntry.Settle(shard.nowMillis, shard.machine.settingsVersion() + 1, settings));
  }

  private static BatchItem copy(String line) {
    return new BatchItem.Single(Lines.argv(line), false, Permissions.ALL, RUN);
  }

  @Test
  void everyWriteCommandIsRejectedAtBothPorts() {
    fence(shard, DATABASE_0);
    List<Command> writes =
        new CommandTable(CommandGroups.ALL)
            .all().stream()
                .filter(each ->
                    each.writes() && !each.runsScript() && !each.fullName().startsWith("script"))
                .toList();

    assertThat(writes).hasSizeGreaterThan(100);
    for (Command command : writes) {
      String line = command.fullName().replace('|', ' ');
      while (!command.acceptsCount(Lines.argv(line).length)) {
        line += " 0";
      }
      assertThat(shard.run(0, line)).as(line).startsWith("-READONLY ");
      assertThat(shard.runAtClusterPort(line)).as(line).contains("flotilla migration abandon");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "FLUSHALL",
        "SWAPDB 0 1",
        "SWAPDB 1 0",
        "MOVE k 0",
        "COPY k k DB 0",
        "EVAL \"redis.call('SELECT', 0) redis.call('SET', 'k', 'v')\" 0"
      })
  void writeFromAnotherDatabaseIsRejected(String line) {
    shard.run(1, "SET k v");
    fence(shard, DATABASE_0);

    assertThat(shard.run(1, line)).startsWith("-READONLY ");
    assertThat(shard.read(0, "DBSIZE")).isEqualTo(Reply.integer(0));
    assertThat(shard.read(1, "DBSIZE")).isEqualTo(Reply.ONE);
  }

  @Test
  void readsAndOtherDatabasesStayAvailable() {
    shard.run(0, "SET k value");
    fence(shard, DATABASE_0);

    assertThat(shard.run(0, "EVAL \"return redis.call('GET', 'k')\" 0")).contains("value");
    assertThat(shard.run(0, "MOVE k 1")).startsWith("-READONLY ");
    assertThat(shard.exec(0, "COPY k k DB 1", "SWAPDB 1 2", "SELECT 2", "GETDEL k", "FLUSHDB"))
        .contains("value")
        .doesNotContain("READONLY");

    fence(shard, new MigrationFence(RUN, 16));
    assertThat(shard.run(15, "SET k v")).startsWith("-READONLY ");
  }

  @Test
  void clusterThatHasBeenLeftSaysSo() {
    fence(shard, new MigrationFence(RUN, 16, true));

    assertThat(shard.run(15, "SET k v")).startsWith("-READONLY ").contains("has been left");
    assertThat(shard.exec(0, "SET k v")).contains("EXECABORT", "has been left");

    fence(shard, MigrationFence.NONE);
    assertThat(shard.run(0, "SETNX k v")).isEqualTo("1");
  }

  @Test
  void transactionIsDiscardedWhole() {
    fence(shard, DATABASE_0);

    assertThat(shard.exec(1, "SET k v", "SELECT 0", "SET k v"))
        .startsWith("-EXECABORT Transaction discarded because of: READONLY ");
    assertThat(shard.machine.keys()).isZero();
  }

  @Test
  void blockedClientDoesNotConsumeCopiedElements() {
    assertThat(shard.run(0, "BLPOP jobs 0")).isEqualTo("blocked");
    fence(shard, DATABASE_0);

    assertThat(shard.batch(copy("RPUSH jobs a"), shard.forwarded(0, "LPOP jobs")))
        .containsExactly(Reply.ONE, MigrationFence.READ_ONLY);
    assertThat(shard.served).singleElement().asString().startsWith("-READONLY ");
    assertThat(shard.read(0, "LLEN jobs")).isEqualTo(Reply.ONE);
  }

  @Test
  void delayedCopyIsRejectedAfterATakeoverAndAfterTheEnd() {
    BatchItem transaction =
        new BatchItem.Transaction(
            List.of(), List.<byte[][]>of(Lines.argv("DEL k")), Permissions.ALL, RUN);
    fence(shard, DATABASE_0);
    shard.batch(copy("MSET k v other v"), transaction);
    assertThat(shard.machine.keys()).isOne();

    fence(shard, new MigrationFence(RUN + 1, 1));
    assertThat(shard.batch(copy("DEL k"), transaction)).containsOnly(MigrationFence.STALE_RUN);

    fence(shard, MigrationFence.NONE);
    shard.run(0, "SET k paid");
    assertThat(shard.batch(copy("DEL k"), transaction)).containsOnly(MigrationFence.STALE_RUN);
    assertThat(shard.run(0, "GET k")).contains("paid");
  }

  @Test
  void copyReadsItsOwnDatabaseBetweenItsWrites() {
    shard.run(1, "SET k v");
    fence(shard, new MigrationFence(RUN, 16));
    BatchItem.LocalRead first = (BatchItem.LocalRead) PlainShard.localRead("EXISTS k");
    BatchItem second =
        new BatchItem.LocalRead(
            first.command(), first.argv(), first.caller(), new Scope(1, Scope.Mode.PLAIN_SPLIT));

    assertThat(shard.batchOnLeader(first, second, copy("SETNX k v")))
        .containsExactly(Reply.ZERO, Reply.ONE, Reply.ONE);
  }

  @Test
  void snapshotKeepsTheFence() throws IOException {
    fence(shard, DATABASE_0);
    byte[] snapshot = shard.snapshot();
    fence(shard, MigrationFence.NONE);

    shard.restore(snapshot);
    assertThat(shard.run(0, "SET k v")).startsWith("-READONLY ");
  }

  @Test
  void slotsMoveOnlyToAShardThatHasTheFence() {
    PlainShard source = new PlainShard(0, 99).raised();
    PlainShard destination = new PlainShard(100, 199).raised();
    fence(source, DATABASE_0);
    SlotMoves moves = source.machine.moves();
    MoveStep open =
        moves
            .beginExport(
                1, EntryCodec.slots(List.of(EntryCodec.range(new LogEntry.SlotRange(0, 9, 0)))))
            .openStep();

    destination.apply(new LogEntry.Move(destination.nowMillis, open));
    assertThat(destination.machine.moves().status(1).getTakesPart()).isFalse();

    fence(destination, DATABASE_0);
    destination.apply(new LogEntry.Move(destination.nowMillis, open));
    assertThat(destination.machine.moves().status(1).getTakesPart()).isTrue();
  }
}
