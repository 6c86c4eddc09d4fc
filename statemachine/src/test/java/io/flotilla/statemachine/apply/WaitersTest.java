package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Waiting clients are replicated state: each replica must serve the same ones with the same
 * elements, within the entry that brings them. Waiters are named by entry and place.
 */
final class WaitersTest {
  private final List<String> heard = new ArrayList<>();
  private ShardMachine machine = machine();
  private long term = 1;
  private long index;

  WaitersTest() {
    apply(new Entry.Genesis(1, new SipHash(1, 2)));
    apply(new Entry.Own(1, List.of(new Entry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    apply(new Entry.Raise(1, 2));
    index = 9;
  }

  private ShardMachine machine() {
    ShardMachine fresh = new ShardMachine(new CommandTable(Families.ALL), 1, check -> {});
    fresh
        .effects()
        .tell(effect ->
            heard.add(
                switch (effect) {
                  case Effect.Served served ->
                      name(served.waiter()) + " " + Notation.inline(served.reply());
                  case Effect.Withdrawn withdrawn ->
                      name(withdrawn.waiter()) + " over " + Notation.inline(withdrawn.reply());
                  case Effect.SentAway away -> throw new AssertionError("no slot moves here");
                  case Effect.Deferred deferred ->
                      throw new AssertionError("there is no budget here");
                  case Effect.Dropped dropped -> name(dropped.waiter()) + " dropped";
                }));

    return fresh;
  }

  private static String name(Waiter.Name name) {
    return name.index() + ":" + name.place();
  }

  private Reply[] apply(Entry entry) {
    Reply[] replies = machine.apply(term, ++index, entry);
    machine.effects().release();
    return replies;
  }

  /** Applies an entry of these commands; its replies, as people read them. */
  private List<String> run(String... lines) {
    List<Item> items = new ArrayList<>();
    for (String line : lines) {
      items.add(new Item.Single(argv(line)));
    }
    return inline(items);
  }

  private List<String> inline(List<Item> items) {
    List<String> replies = new ArrayList<>();
    for (Reply reply :
        apply(new Entry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, 1), 1, items))) {
      replies.add(Notation.inline(reply));
    }
    return replies;
  }

  private List<String> heard() {
    List<String> all = List.copyOf(heard);
    heard.clear();
    return all;
  }

  @Test
  void thePushServesTheOldestWaiterWithinItsOwnEntry() {
    assertThat(run("BLPOP jobs 0", "BLPOP jobs 0")).containsExactly("waits", "waits");
    assertThat(machine.newWaiters()).isEqualTo(2);
    assertThat(run("RPUSH jobs a", "LLEN jobs")).containsExactly("1", "0");
    assertThat(heard()).containsExactly("10:0 [\"jobs\", \"a\"]");
    assertThat(run("RPUSH jobs b c")).containsExactly("2");
    assertThat(heard()).containsExactly("10:1 [\"jobs\", \"b\"]");
    assertThat(run("LRANGE jobs 0 -1")).containsExactly("[\"c\"]");
  }

  @Test
  void whoFindsSomethingDoesNotWait() {
    assertThat(run("RPUSH a 1", "BRPOP b a 0", "ZADD z 2 m", "BZPOPMAX z 0"))
        .containsExactly("1", "[\"a\", \"1\"]", "1", "[\"z\", \"m\", 2.0]");
    assertThat(machine.newWaiters()).isZero();
  }

  @Test
  void aServedMoveServesWhoeverWaitsForItsTarget() {
    run(
        "BLPOP {q}end 0",
        "BLMOVE {q}middle {q}end LEFT RIGHT 0",
        "BRPOPLPUSH {q}start {q}middle 0");
    assertThat(run("RPUSH {q}start x")).containsExactly("1");
    assertThat(heard()).containsExactly("10:2 \"x\"", "10:1 \"x\"", "10:0 [\"{q}end\", \"x\"]");
    assertThat(run("EXISTS {q}start {q}middle {q}end")).containsExactly("0");
  }

  @Test
  void aTransactionServesWhenItHasEndedAndNothingWaitsInIt() {
    run("BLPOP {t}b {t}a 0");
    List<byte[][]> commands =
        List.of(argv("RPUSH {t}a 1"), argv("BLPOP {t}none 0"), argv("RPUSH {t}b 2"));
    assertThat(inline(List.of(new Item.Transaction(List.of(), commands))))
        .containsExactly("[1, nil[], 1]");
    assertThat(heard()).as("the leftmost key counts").containsExactly("10:0 [\"{t}b\", \"2\"]");
  }

  @Test
  void anotherTypeAndAnEmptiedListServeNobody() {
    run("BLPOP k 0");
    run("ZADD k 1 m", "DEL k");
    assertThat(heard()).isEmpty();
    run("RPUSH other 1", "RENAME other k");
    assertThat(heard()).as("a key that was renamed counts").hasSize(1);
  }

  @Test
  void readersOfStreamsWaitForWhatComesFromNowOn() {
    run("XADD s 1-0 f v", "XREAD BLOCK 0 STREAMS s $", "XREAD BLOCK 0 STREAMS s $");
    run("XADD s 2-0 f w");
    assertThat(heard())
        .containsExactly(
            "10:1 {(\"s\", [[\"2-0\", [\"f\", \"w\"]]])}",
            "10:2 {(\"s\", [[\"2-0\", [\"f\", \"w\"]]])}");
  }

  @Test
  void aConsumerThatWaitsHearsThatItsGroupHasGone() {
    run("XGROUP CREATE s g $ MKSTREAM", "XREADGROUP GROUP g c1 BLOCK 0 STREAMS s >");
    run("XREADGROUP GROUP g c2 BLOCK 0 STREAMS s >");
    run("XADD s 1-0 f v");
    assertThat(heard()).containsExactly("10:1 {(\"s\", [[\"1-0\", [\"f\", \"v\"]]])}");
    run("DEL s");
    assertThat(heard()).singleElement().asString().startsWith("11:0 ").contains("NOGROUP");
  }

  @Test
  void whoIsWithdrawnIsToldSoOnceAndIsServedNoMore() {
    run("BLPOP a 1", "BLMOVE a b LEFT LEFT 1");
    apply(new Entry.Withdraw(1, new Waiter.Name(10, 0)));
    apply(new Entry.Withdraw(1, new Waiter.Name(10, 0)));
    apply(new Entry.Withdraw(1, new Waiter.Name(10, 1)));
    assertThat(heard()).containsExactly("10:0 over nil[]", "10:1 over nil");
    assertThat(run("RPUSH a 1", "LLEN a")).containsExactly("1", "1");
  }

  @Test
  void anotherTermBeginsWithoutWaiters() {
    run("BLPOP a 0");
    term = 2;
    assertThat(run("RPUSH a 1", "LLEN a")).containsExactly("1", "1");
    assertThat(heard()).containsExactly("10:0 dropped");
  }

  @Test
  void aRestoredReplicaServesAsTheOthersDo() throws IOException {
    run("BLPOP a b 0", "BZMPOP 0 1 z MIN", "XREAD BLOCK 0 STREAMS s $");
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    while (machine.step(1000)) {
      // until it is whole
    }
    machine = machine();
    machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(machine.isWaiting(new Waiter.Name(10, 1))).isTrue();
    run("XADD s 5-0 f v", "ZADD z 1 m", "RPUSH b 1");
    assertThat(heard())
        .containsExactly(
            "10:2 {(\"s\", [[\"5-0\", [\"f\", \"v\"]]])}",
            "10:1 [\"z\", [[\"m\", 1.0]]]",
            "10:0 [\"b\", \"1\"]");
  }

  @Test
  void badTimeoutsAreToldInRedisWordsBeforeAnythingIsTaken() {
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
