package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Blocked clients are replicated state: each replica must serve the same clients with the same
 * elements, within the entry that adds those elements. Waiters are identified by log index and
 * position.
 */
final class WaitersTest {
  private final List<String> effects = new ArrayList<>();
  private ShardStateMachine machine = machine();
  private long term = 1;
  private long index;
  private EntryResult last = EntryResult.NONE;

  WaitersTest() {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    apply(new LogEntry.Raise(1, 2));
    index = 9;
  }

  private ShardStateMachine machine() {
    ShardStateMachine fresh =
        new ShardStateMachine(new CommandTable(CommandGroups.ALL), 1, check -> {});
    fresh
        .effects()
        .setListener(effect ->
            effects.add(
                switch (effect) {
                  case Effect.Served served ->
                      name(served.waiter()) + " " + Notation.inline(served.reply());
                  case Effect.Withdrawn withdrawn ->
                      name(withdrawn.waiter()) + " over " + Notation.inline(withdrawn.reply());
                  case Effect.Redirected redirected ->
                      throw new AssertionError("no slot moves here");
                  case Effect.Deferred deferred ->
                      throw new AssertionError("there is no budget here");
                  case Effect.Dropped dropped -> name(dropped.waiter()) + " dropped";
                }));

    return fresh;
  }

  private static String name(Waiter.Name name) {
    return name.index() + ":" + name.position();
  }

  private Reply[] apply(LogEntry entry) {
    last = machine.apply(term, ++index, entry, BatchItemListener.UNTIMED);
    Reply[] replies = last.replies();
    machine.effects().release();
    return replies;
  }

  /** Applies an entry with these commands and returns its replies in readable form. */
  private List<String> run(String... lines) {
    List<BatchItem> items = new ArrayList<>();
    for (String line : lines) {
      items.add(new BatchItem.Single(argv(line)));
    }
    return inline(items);
  }

  private List<String> inline(List<BatchItem> items) {
    List<String> replies = new ArrayList<>();
    for (Reply reply :
        apply(new LogEntry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, 1), 1, items))) {
      replies.add(Notation.inline(reply));
    }
    return replies;
  }

  private List<String> effects() {
    List<String> all = List.copyOf(effects);
    effects.clear();
    return all;
  }

  @Test
  void pushServesOldestWaiterWithinSameEntry() {
    assertThat(run("BLPOP jobs 0", "BLPOP jobs 0")).containsExactly("waits", "waits");
    assertThat(last.newWaiters()).isEqualTo(2);
    assertThat(run("RPUSH jobs a", "LLEN jobs")).containsExactly("1", "0");
    assertThat(effects()).containsExactly("10:0 [\"jobs\", \"a\"]");
    assertThat(run("RPUSH jobs b c")).containsExactly("2");
    assertThat(effects()).containsExactly("10:1 [\"jobs\", \"b\"]");
    assertThat(run("LRANGE jobs 0 -1")).containsExactly("[\"c\"]");
  }

  @Test
  void longArgumentsCountWithTheirPaddingUntilServed() {
    String move = "BLMOVE {q}start {q}" + "x".repeat(100_000) + " LEFT LEFT 0";
    run(move, move);
    assertThat(machine.waiterBytes(length -> length) - machine.waiterBytes(length -> 0))
        .isEqualTo(2 * 100_003);

    run("RPUSH {q}start a b");

    assertThat(machine.waiterBytes(length -> length)).isZero();
  }

  @Test
  void nonEmptyKeyDoesNotBlock() {
    assertThat(run("RPUSH a 1", "BRPOP b a 0", "ZADD z 2 m", "BZPOPMAX z 0"))
        .containsExactly("1", "[\"a\", \"1\"]", "1", "[\"z\", \"m\", 2.0]");
    assertThat(last.newWaiters()).isZero();
  }

  @Test
  void servedMoveUnblocksWaitersOnDestination() {
    run(
        "BLPOP {q}end 0",
        "BLMOVE {q}middle {q}end LEFT RIGHT 0",
        "BRPOPLPUSH {q}start {q}middle 0");
    assertThat(run("RPUSH {q}start x")).containsExactly("1");
    assertThat(effects()).containsExactly("10:2 \"x\"", "10:1 \"x\"", "10:0 [\"{q}end\", \"x\"]");
    assertThat(run("EXISTS {q}start {q}middle {q}end")).containsExactly("0");
  }

  @Test
  void transactionNeverBlocksAndServesWaitersAtEnd() {
    run("BLPOP {t}b {t}a 0");
    List<byte[][]> commands =
        List.of(argv("RPUSH {t}a 1"), argv("BLPOP {t}none 0"), argv("RPUSH {t}b 2"));
    assertThat(inline(List.of(new BatchItem.Transaction(List.of(), commands))))
        .containsExactly("[1, nil[], 1]");
    assertThat(effects()).as("the leftmost key wins").containsExactly("10:0 [\"{t}b\", \"2\"]");
  }

  @Test
  void wrongTypeOrDeletedKeyServesNoWaiter() {
    run("BLPOP k 0");
    run("ZADD k 1 m", "DEL k");
    assertThat(effects()).isEmpty();
    run("RPUSH other 1", "RENAME other k");
    assertThat(effects()).as("a key that was renamed counts").hasSize(1);
  }

  @Test
  void streamReadersBlockForNewEntries() {
    run("XADD s 1-0 f v", "XREAD BLOCK 0 STREAMS s $", "XREAD BLOCK 0 STREAMS s $");
    run("XADD s 2-0 f w");
    assertThat(effects())
        .containsExactly(
            "10:1 {(\"s\", [[\"2-0\", [\"f\", \"w\"]]])}",
            "10:2 {(\"s\", [[\"2-0\", [\"f\", \"w\"]]])}");
  }

  @Test
  void deletingStreamUnblocksConsumerWithNogroup() {
    run("XGROUP CREATE s g $ MKSTREAM", "XREADGROUP GROUP g c1 BLOCK 0 STREAMS s >");
    run("XREADGROUP GROUP g c2 BLOCK 0 STREAMS s >");
    run("XADD s 1-0 f v");
    assertThat(effects()).containsExactly("10:1 {(\"s\", [[\"1-0\", [\"f\", \"v\"]]])}");
    run("DEL s");
    assertThat(effects()).singleElement().asString().startsWith("11:0 ").contains("NOGROUP");
  }

  @Test
  void withdrawnWaiterIsNotifiedOnceAndNeverServed() {
    run("BLPOP a 1", "BLMOVE a b LEFT LEFT 1");
    apply(new LogEntry.Withdraw(1, new Waiter.Name(10, 0)));
    apply(new LogEntry.Withdraw(1, new Waiter.Name(10, 0)));
    apply(new LogEntry.Withdraw(1, new Waiter.Name(10, 1)));
    assertThat(effects()).containsExactly("10:0 over nil[]", "10:1 over nil");
    assertThat(run("RPUSH a 1", "LLEN a")).containsExactly("1", "1");
  }

  @Test
  void newTermDropsWaiters() {
    run("BLPOP a 0");
    term = 2;
    assertThat(run("RPUSH a 1", "LLEN a")).containsExactly("1", "1");
    assertThat(effects()).containsExactly("10:0 dropped");
  }

  @Test
  void restoredReplicaServesSameWaiters() throws IOException {
    run("BLPOP a b 0", "BZMPOP 0 1 z MIN", "XREAD BLOCK 0 STREAMS s $");
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    while (machine.step(1000)) {
      // until it is complete
    }
    machine = machine();
    machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(machine.isBlocked(new Waiter.Name(10, 1))).isTrue();
    run("XADD s 5-0 f v", "ZADD z 1 m", "RPUSH b 1");
    assertThat(effects())
        .containsExactly(
            "10:2 {(\"s\", [[\"5-0\", [\"f\", \"v\"]]])}",
            "10:1 [\"z\", [[\"m\", 1.0]]]",
            "10:0 [\"b\", \"1\"]");
  }

  @Test
  void invalidTimeoutReturnsRedisErrorBeforePopping() {
    run("RPUSH a 1");
    assertThat(run("BLPOP a x", "BLPOP a -1", "BLPOP a 9223372036854775807", "BLMPOP a 1 a LEFT"))
        .containsExactly(
            "-\"ERR timeout is not a float or out of range\"",
            "-\"ERR timeout is negative\"",
            "-\"ERR timeout is out of range\"",
            "-\"ERR timeout is not a float or out of range\"");
    assertThat(run("LLEN a")).containsExactly("1");
  }
}
