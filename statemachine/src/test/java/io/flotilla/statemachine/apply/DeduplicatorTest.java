package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A forwarded command runs at most once and in its run's order, on every replica. */
final class DeduplicatorTest {
  private static final NodeId ORIGIN = new NodeId("ab".repeat(20));
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final Scope PLAIN = new Scope(0, Scope.Mode.PLAIN);

  private final List<Effect> effects = new ArrayList<>();
  private ShardStateMachine machine = newFollower();
  private long term = 1;
  private long index;
  private long sender;
  private long floor = 1;
  private long released;
  private EntryBudget budget = EntryBudget.UNLIMITED;

  DeduplicatorTest() {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    // The key "foo" is in slot 12182, which this shard does not own.
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, 12_000, 1))));
    apply(new LogEntry.Raise(1, FeatureLevel.PLAIN_CLIENTS));
    sender = open(ORIGIN, 1);
  }

  @Test
  void copyGetsTheFirstReply() {
    assertThat(run(1, "INCR n", "GET n", "INCR n")).containsExactly("1", "\"1\"", "2");
    assertThat(run(1, "INCR n", "GET n", "INCR n")).containsExactly("1", "\"1\"", "2");
    assertThat(run(4, "GET n")).containsExactly("\"2\"");
  }

  @Test
  void followerKeepsCompleteReplies() {
    run(1, "RPUSH b x y");
    BatchItem exec = new BatchItem.Transaction(List.of(), List.<byte[][]>of(argv("LRANGE b 0 -1")));

    inline(List.of(forwarded(2, false, exec)));

    assertThat(inline(List.of(forwarded(2, false, exec)))).containsExactly("[[\"x\", \"y\"]]");
  }

  @Test
  void commandWaitsForItsPredecessor() {
    BatchItem second = forwarded(2, true, new BatchItem.Single(argv("APPEND n 2")));

    assertThat(inline(List.of(second))).containsExactly("OUT_OF_ORDER");
    assertThat(run(1, "APPEND n 1", "APPEND n 2", "GET n")).containsExactly("1", "2", "\"12\"");
  }

  @Test
  void runsOfDifferentConnectionsAreIndependent() {
    assertThat(run(500, "INCR n")).containsExactly("1");
    assertThat(run(1, "INCR n")).containsExactly("2");
    assertThat(run(500, "INCR n")).containsExactly("1");
  }

  @Test
  void skippedCommandsStaySkippedWhenTheSlotArrives() {
    assertThat(run(1, "INCR n", "INCR foo", "INCR n")).containsExactly("1", "SKIPPED", "SKIPPED");
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(12_001, HashSlot.COUNT - 1, 2))));

    assertThat(run(1, "INCR n", "INCR foo", "INCR n")).containsExactly("1", "SKIPPED", "SKIPPED");
    assertThat(run(4, "INCR foo", "INCR n")).containsExactly("1", "2");
  }

  @Test
  void largeReplyEndsItsRun() {
    run(1, "SETRANGE b 100000 x");

    assertThat(run(2, "GET b", "INCR n").getLast()).isEqualTo("SKIPPED");
  }

  @Test
  void manySmallerRepliesEndTheirRun() {
    run(1, "SETRANGE b 60000 x");
    String[] reads = new String[8];
    Arrays.fill(reads, "GETRANGE b 1 60000");

    assertThat(run(2, reads).indexOf("SKIPPED")).isEqualTo(5);
    assertThat(run(10, reads).indexOf("SKIPPED")).isEqualTo(5);
  }

  /** The leader holds a run's replies until every command has an outcome. */
  @Test
  void runThatExhaustsTheBudgetEndsInThatEntry() throws IOException {
    run(1, "SETRANGE b 60000 x");
    budget = new EntryBudget(1 << 20, 1 << 20, 100_000, EntryBudget.DEFAULT_STEPS);
    List<BatchItem> items =
        List.of(
            forwarded(2, false, single("GET b")),
            forwarded(3, true, single("INCR n")),
            forwarded(4, true, single("INCR n")),
            forwarded(5, false, single("INCR n")),
            forwarded(6, true, single("INCR n")));

    assertThat(inline(items).subList(1, 5))
        .containsExactly("SKIPPED", "SKIPPED", "deferred", "deferred");
    restore();
    assertThat(inline(items)).containsExactly("LOST", "SKIPPED", "SKIPPED", "1", "2");
  }

  /** Only the leader's copy of an entry contains the read. */
  @Test
  void deferredReadDoesNotChangeWhatIsSkipped() {
    run(1, "SETRANGE b 60000 x");
    byte[][] get = {Ascii.bytes("GET"), Ascii.bytes("n")};
    List<BatchItem> items =
        List.of(
            forwarded(2, false, single("GET b")),
            new BatchItem.LocalRead(requireNonNull(TABLE.find(get)), get),
            forwarded(3, true, single("INCR n")));
    budget = new EntryBudget(1 << 20, 1 << 20, 100_000, EntryBudget.DEFAULT_STEPS);

    Reply[] replies =
        machine.apply(
            term, ++index, new LogEntry.Batch(new BatchId(ORIGIN, 1, 1), 1, items, budget));

    assertThat(replies).endsWith(Reply.DEFERRED, Reply.NoReply.SKIPPED);
  }

  /** A replica that restores a snapshot between two entries must reach the same decision. */
  @Test
  void repliesOfAnEarlierEntryDoNotEndARun() {
    run(1, "SETRANGE b 60000 x");
    for (int number = 2; number < 10; number++) {
      assertThat(replies(List.of(forwarded(number, true, single("GETRANGE b 1 60000")))))
          .doesNotContain(Reply.NoReply.SKIPPED);
    }
  }

  @Test
  void abandonedCommandNeverRunsBehindTheFloor() {
    BatchItem late = forwarded(1, false, new BatchItem.Single(argv("SET n old")));
    floor = 2;
    run(2, "SET n new");

    assertThat(inline(List.of(late))).containsExactly("LOST");
    assertThat(run(3, "GET n")).containsExactly("\"new\"");
  }

  @Test
  void numberBeyondTheWindowDoesNotRun() {
    assertThat(run(1L + ShardStateMachine.SENDER_WINDOW, "INCR n")).containsExactly("OUT_OF_ORDER");
    assertThat(run(ShardStateMachine.SENDER_WINDOW, "INCR n")).containsExactly("1");
    assertThat(run(ShardStateMachine.SENDER_WINDOW, "INCR n")).containsExactly("1");
  }

  @Test
  void enlargedWindowIsCountedUntilItsSenderIsReplaced() {
    run(1, "INCR n");
    assertThat(machine.senderBytes()).isZero();

    run(ShardStateMachine.SENDER_WINDOW, "INCR n");
    assertThat(machine.senderBytes()).isEqualTo(ShardStateMachine.SENDER_WINDOW);

    open(ORIGIN, 2);
    assertThat(machine.senderBytes()).isZero();
  }

  @Test
  void newProcessReplacesTheSenderOfItsNode() {
    assertThat(open(ORIGIN, 1)).isEqualTo(sender);
    assertThat(open(ORIGIN, 2)).isGreaterThan(sender);

    assertThat(run(1, "INCR n")).containsExactly("UNKNOWN_SENDER");
  }

  @Test
  void leastRecentlyUsedSenderMakesRoom() {
    NodeId idle = new NodeId("cd".repeat(20));
    open(idle, 1);
    run(1, "INCR n");
    for (int i = 1; i < Senders.MAX_SENDERS; i++) {
      open(new NodeId("%040x".formatted(i)), 1);
    }

    assertThat(machine.senderId(idle, 1)).isZero();
    assertThat(machine.senderId(ORIGIN, 1)).isEqualTo(sender);
  }

  @Test
  void restoredReplicaReportsALostReplyInsteadOfRunningAgain() throws IOException {
    run(1, "INCR n", "INCR foo");

    restore();

    assertThat(run(1, "INCR n", "INCR foo")).containsExactly("LOST", "SKIPPED");
    assertThat(run(3, "GET n")).containsExactly("\"1\"");
  }

  @Test
  void servedElementSurvivesTheLeader() {
    assertThat(run(1, "BLPOP b 0")).containsExactly("waits");
    floor = 2;
    run(2, "RPUSH b job");
    floor = 3;
    term++;

    assertThat(run(1, "BLPOP b 0")).containsExactly("[\"b\", \"job\"]");
  }

  @Test
  void followerKeepsAStreamReplyThatIsSharedWithAClusterClient() {
    inline(List.of(single("XREAD BLOCK 0 STREAMS b 0")));
    run(1, "XREAD BLOCK 0 STREAMS b 0");
    run(2, "XADD b 5-1 field value");

    assertThat(run(1, "XREAD BLOCK 0 STREAMS b 0").getFirst()).contains("5-1", "value");
  }

  @Test
  void streamReadersOfTwoDatabasesShareNoEntries() {
    for (int database = 1; database <= 2; database++) {
      Scope scope = PLAIN.withDatabase(database);
      BatchItem read = single("XREAD BLOCK 0 STREAMS b 0");
      inline(List.of(new BatchItem.Forwarded(sender, database, floor, false, 0, scope, read)));
    }
    List<byte[][]> commands =
        Stream.of("SELECT 1", "XADD b 5-1 f one", "SELECT 2", "XADD b 5-1 f two")
            .map(DeduplicatorTest::argv)
            .toList();

    inline(List.of(forwarded(3, false, new BatchItem.Transaction(List.of(), commands))));

    assertThat(run(1, "XREAD BLOCK 0 STREAMS b 0").getFirst()).contains("one");
    assertThat(run(2, "XREAD BLOCK 0 STREAMS b 0").getFirst()).contains("two");
  }

  @Test
  void newTermReturnsAWaitWithItsResolvedArguments() throws IOException {
    run(1, "XADD b 5-1 f v");
    run(2, "XREAD BLOCK 0 STREAMS b $");
    restore();
    term++;

    Reply reply = replies(List.of(forwarded(2, false, single("XREAD BLOCK 0 STREAMS b $"))))[0];

    assertThat(reply)
        .isInstanceOfSatisfying(
            Reply.Unblocked.class,
            unblocked ->
                assertThat(Arrays.stream(unblocked.retryArgv()).map(Ascii::text)).endsWith("5-1"));
  }

  @Test
  void copyOfABlockedCommandEndsTheEarlierWait() {
    run(1, "BLPOP b 0");

    Reply reply = replies(List.of(forwarded(1, false, single("BLPOP b 0"))))[0];

    assertThat(reply).isInstanceOf(Reply.Unblocked.class);
    assertThat(effects).singleElement().isInstanceOf(Effect.Served.class);
    assertThat(run(2, "RPUSH b job", "LLEN b")).containsExactly("1", "1");
  }

  @Test
  void repliesAreReleasedByTheSender() {
    run(1, "BLPOP b 0");
    run(2, "RPUSH b job", "INCR n");
    floor = 4;
    released = 1;

    run(4, "INCR foo");

    assertThat(machine.keptReplies().bytes()).isZero();
  }

  @Test
  void repliesExpireAndAreBounded() {
    machine.keptReplies().limit(200);
    assertThat(run(1, "INCR n", "INCR n")).containsExactly("1", "2");
    assertThat(run(1, "INCR n", "INCR n")).containsExactly("1", "LOST");

    machine.keptReplies().age(KeptReplies.RETENTION_MILLIS + 1);

    assertThat(run(1, "INCR n")).containsExactly("LOST");
    assertThat(machine.keptReplies().bytes()).isZero();
  }

  @Test
  void runWaitsForThePreviousRunOfItsConnection() {
    apply(new LogEntry.Raise(1, FeatureLevel.CHAINED_WRITES));
    run(2, "GET n");

    assertThat(replies(incrementAfter(1, 3))).containsExactly(Reply.NoReply.OUT_OF_ORDER);
    run(1, "INCR n");
    assertThat(inline(incrementAfter(1, 3))).containsExactly("2");
  }

  @Test
  void unservedSlotSkipsTheFollowingRuns() {
    apply(new LogEntry.Raise(1, FeatureLevel.CHAINED_WRITES));
    run(1, "INCR foo");

    assertThat(replies(incrementAfter(1, 5))).containsExactly(Reply.NoReply.SKIPPED);
    assertThat(replies(incrementAfter(5, 9))).containsExactly(Reply.NoReply.SKIPPED);
  }

  private List<BatchItem> incrementAfter(long predecessor, long number) {
    return List.of(
        new BatchItem.Forwarded(
            sender, number, floor, false, 0, PLAIN, single("INCR n"), 0, predecessor));
  }

  @Test
  void formatIsStable() {
    BatchItem exec =
        new BatchItem.Transaction(
            List.of(new BatchItem.Watched(Ascii.bytes("k"), 7, 3)),
            List.<byte[][]>of(argv("DEL k")));
    BatchItem item =
        new BatchItem.Forwarded(4, 300, 298, true, 9, new Scope(2, Scope.Mode.PLAIN_SPLIT), exec);
    String golden = "0000" + "0302" + "04ac020409" + "0301016b0e020344454c016b" + "03";

    assertThat(HexFormat.of().formatHex(EntryCodec.pack(item).toByteArray())).isEqualTo(golden);
    assertThat(EntryCodec.unpack(ByteString.fromHex(golden)))
        .usingRecursiveComparison()
        .isEqualTo(item);
  }

  private ShardStateMachine newFollower() {
    ShardStateMachine fresh = new ShardStateMachine(TABLE, 1, check -> {});
    fresh.repliesNeeded(false);
    fresh.effects().setListener(effects::add);
    return fresh;
  }

  private void restore() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    ShardSnapshot snapshot = machine.beginSnapshot(bytes::writeBytes);
    while (snapshot.step(1 << 20)) {
      assertThat(snapshot.isComplete()).isFalse();
    }
    machine = newFollower();
    machine.restore(new ByteArrayInputStream(bytes.toByteArray()));
  }

  private long open(NodeId node, long incarnation) {
    apply(new LogEntry.OpenSender(1, node, incarnation));
    return machine.senderId(node, incarnation);
  }

  /** Applies an entry as a follower does, from its bytes. */
  private Reply[] apply(LogEntry entry) {
    Reply[] replies =
        machine.apply(term, ++index, EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry))));
    machine.effects().release();
    return replies;
  }

  /** Applies a run whose first command has this number. */
  private List<String> run(long first, String... lines) {
    List<BatchItem> items = new ArrayList<>();
    for (String line : lines) {
      items.add(forwarded(first + items.size(), !items.isEmpty(), single(line)));
    }
    return inline(items);
  }

  private BatchItem forwarded(long number, boolean continuesRun, BatchItem item) {
    return new BatchItem.Forwarded(sender, number, floor, continuesRun, released, PLAIN, item);
  }

  private List<String> inline(List<BatchItem> items) {
    return Arrays.stream(replies(items)).map(Notation::inline).toList();
  }

  private Reply[] replies(List<BatchItem> items) {
    return apply(new LogEntry.Batch(new BatchId(ORIGIN, 1, 1), 1, items, budget));
  }

  private static BatchItem single(String line) {
    return new BatchItem.Single(argv(line));
  }

  private static byte[][] argv(String line) {
    return Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
  }
}
