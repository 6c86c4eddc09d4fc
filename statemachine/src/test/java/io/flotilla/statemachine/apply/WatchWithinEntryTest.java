package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A key version is a log index, and one entry holds the commands of many clients. A WATCH between
 * two commands that change the same key must not mistake the second change for the first.
 */
class WatchWithinEntryTest {
  private static final NodeId NODE = new NodeId("ab".repeat(20));
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final Command WATCH = requireNonNull(TABLE.find(Ascii.bytes("watch")));

  private final ShardStateMachine machine = new ShardStateMachine(TABLE, 1, check -> {});
  private long index;

  @BeforeEach
  void begin() {
    apply(new LogEntry.Genesis(1000, new SipHash(1, 2)));
    apply(new LogEntry.Own(1000, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
  }

  private Reply[] apply(LogEntry entry) {
    return machine.apply(1, ++index, entry);
  }

  private Reply[] batch(BatchItem... items) {
    return apply(new LogEntry.Batch(new BatchId(NODE, 1, index), 1000, List.of(items)));
  }

  private static byte[][] argv(String... args) {
    byte[][] argv = new byte[args.length][];
    for (int i = 0; i < args.length; i++) {
      argv[i] = Ascii.bytes(args[i]);
    }
    return argv;
  }

  private static BatchItem single(String... args) {
    return new BatchItem.Single(argv(args));
  }

  private static BatchItem watch(String... keys) {
    byte[][] argv = new byte[keys.length + 1][];
    argv[0] = Ascii.bytes("WATCH");
    System.arraycopy(argv(keys), 0, argv, 1, keys.length);
    return new BatchItem.LocalRead(WATCH, argv);
  }

  private boolean transactionCommits(String key, Reply watched) {
    if (!(watched instanceof Reply.Array versions)
        || !(versions.elements().getFirst() instanceof Reply.Int version)) {
      throw new AssertionError("unexpected WATCH reply: " + watched);
    }
    Reply reply =
        batch(
            new BatchItem.Transaction(
                List.of(new BatchItem.Watched(Ascii.bytes(key), version.value())),
                List.<byte[][]>of(argv("SET", key, "mine"))))[0];
    return !reply.equals(Reply.NIL_ARRAY);
  }

  @Test
  void changeAfterWatchInSameEntryAborts() {
    Reply[] replies = batch(single("SET", "k", "1"), watch("k"), single("SET", "k", "2"));
    assertThat(transactionCommits("k", replies[1])).isFalse();
  }

  @Test
  void transactionChangeAfterWatchAborts() {
    Reply[] replies =
        batch(
            single("SET", "k", "1"),
            watch("k"),
            new BatchItem.Transaction(List.of(), List.of(argv("PING"), argv("APPEND", "k", "2"))));
    assertThat(transactionCommits("k", replies[1])).isFalse();
  }

  @Test
  void keyCreatedAfterSlotDeletionInSameEntryAborts() {
    batch(single("SET", "{s}a", "1"));
    Reply[] replies = batch(single("DEL", "{s}a"), watch("{s}k"), single("SET", "{s}k", "1"));
    assertThat(transactionCommits("{s}k", replies[1])).isFalse();
  }

  /** Comparing each watched key with each later one would take many minutes. */
  @Test
  void manyWatchedKeysAreCheckedAgainstManyLaterOnesInOnePass() {
    String[] watched = IntStream.range(0, 200_000).mapToObj(i -> "{s}" + i).toArray(String[]::new);
    String[] delete =
        IntStream.range(0, 200_000).mapToObj(i -> "{s}other" + i).toArray(String[]::new);
    delete[0] = "DEL";
    delete[1] = watched[7];
    batch(single("SET", "{s}a", "1"));
    Reply[] replies = batch(single("DEL", "{s}a"), watch(watched), single(delete));
    assertThat(((Reply.Array) replies[1]).elements().stream().filter(Reply.integer(-1)::equals))
        .hasSize(1);
  }

  @Test
  void flushAfterWatchAborts() {
    Reply[] replies = batch(single("SET", "k", "1"), watch("k"), single("FLUSHALL"));
    assertThat(transactionCommits("k", replies[1])).isFalse();
  }

  @Test
  void changeToOtherKeyDoesNotAbort() {
    Reply[] replies = batch(single("SET", "k", "1"), watch("k"), single("SET", "other", "2"));
    assertThat(transactionCommits("k", replies[1])).isTrue();
  }
}
