package io.flotilla.statemachine.modules.sketch;

import static io.flotilla.statemachine.apply.BudgetedShard.PLENTY;
import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A command that exceeds its budget partway through its items changes nothing. */
final class SketchBudgetTest {
  private static final EntryBudget TIGHT = new EntryBudget(PLENTY, 16 << 10, 16 << 10, PLENTY);

  private final SketchShard shard = new SketchShard();

  static Stream<List<String>> rejectedCommands() {
    String items = tokens(300, i -> "item" + i);
    String growth = "OOM command not allowed: one command, script or transaction may store";
    String scratch = "OOM command not allowed: the replies and temporary results";
    String work = "ERR one command, script or transaction may run";
    return Stream.of(
        List.of("BF.RESERVE k 0.01 10 EXPANSION 10000", "BF.MADD k " + items, growth),
        List.of(
            "CF.RESERVE k 16 EXPANSION 64",
            "CF.INSERT k ITEMS " + items + " x x x x x x x x x",
            growth),
        List.of("CF.RESERVE k 64 MAXITERATIONS 65535", "CF.INSERT k ITEMS " + items, scratch),
        List.of(
            "TOPK.RESERVE k 5 8 70 0.9", "TOPK.INCRBY k " + tokens(300, i -> i + " 100000"), work),
        List.of("CMS.INITBYDIM k 1 1000000", "CMS.INCRBY k " + tokens(300, i -> i + " 1"), work),
        List.of("TDIGEST.CREATE k", "TDIGEST.ADD k " + tokens(611, i -> "" + i), scratch));
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("rejectedCommands")
  void rejectedCommandChangesNothing(List<String> setupCommandAndError) {
    shard.run(setupCommandAndError.getFirst());
    final byte[] before = shard.dump("k");
    shard.shard.events.clear();

    Reply reply = shard.shard.run(TIGHT, BudgetedShard.argv(setupCommandAndError.get(1)));

    assertThat(reply)
        .isInstanceOfSatisfying(
            Reply.Error.class,
            error -> assertThat(error.text()).startsWith(setupCommandAndError.getLast()));
    assertThat(shard.shard.events).isEmpty();
    assertThat(shard.dump("k")).isEqualTo(before);
  }

  @Test
  void fullBloomFilterNeedsNoMemoryForKnownItems() {
    shard.run("BF.RESERVE k 0.01 2 EXPANSION 32768; BF.MADD k a b");

    Reply reply = shard.shard.run(TIGHT, BudgetedShard.argv("BF.ADD k a"));

    assertThat(reply).isEqualTo(new Reply.Bool(false));
  }

  @Test
  void cuckooFilterStopsAtThirtyTwoLayers() {
    shard.run("CF.RESERVE k 4");

    long inserted = shard.countTrue("CF.INSERT k ITEMS " + tokens(200, i -> "copy"));

    assertThat(inserted).isIn(32L * 2, 32L * 4);
    assertThat(shard.shard.run("CF.ADD k copy"))
        .isEqualTo(Reply.error("Maximum expansions reached"));
    assertThat(shard.elements("CF.INSERT k ITEMS copy").getFirst())
        .isEqualTo(new Reply.ByProtocol(Reply.integer(-1), new Reply.Bool(false)));
  }

  /** Runs a transaction whose commands have about 75,000 of the default 250 million steps. */
  private void runWithFewSteps(String... lines) {
    shard.run("TOPK.RESERVE {k}costly 1 1 2498 0.9");
    shard.shard.transaction(
        EntryBudget.UNLIMITED,
        Stream.concat(Stream.of("TOPK.INCRBY {k}costly a 100000"), Stream.of(lines)).toList());
  }

  // A transaction across shards is evaluated within the limits, and then applied without them.

  @Test
  void automaticCompactionDoesNotDependOnTheStepsLeft() {
    shard.run("CF.RESERVE k 1048576; CF.INSERT k ITEMS x x x x x; COPY k {k}2; CF.DEL {k}2 x");

    runWithFewSteps("CF.DEL k x");

    assertThat(Arrays.mismatch(shard.dump("k"), shard.dump("{k}2"))).isNegative();
  }

  @Test
  void compactionIsCompleteOrRejected() {
    shard.run("CF.RESERVE k 1048576; CF.INSERT k ITEMS x x x x x " + tokens(100, i -> "i" + i));
    shard.run("CF.DEL k x");
    byte[] before = shard.dump("k");

    runWithFewSteps("CF.COMPACT k");

    assertThat(Arrays.mismatch(shard.dump("k"), before)).isNegative();
    shard.run("CF.COMPACT k");
    assertThat(shard.dump("k").length).isLessThan(before.length * 2 / 3);
  }

  @Test
  void filterIsChargedEvenIfItsFirstItemsAreRejected() {
    runWithFewSteps(
        "BF.INSERT k CAPACITY 40000 ERROR 1e-300 ITEMS " + tokens(50, i -> "i" + i), "SET {k}2 1");

    assertThat(shard.run("EXISTS k {k}2")).isEqualTo(Reply.ZERO);
  }

  @Test
  void largestFilterCanBeRestoredWithinTheDefaultSteps() {
    int scale = 256;
    shard.run("CF.RESERVE k " + Sketch.MAX_BYTES / scale);
    String payload = "{k}payload";
    shard.shard.run(
        EntryBudget.UNLIMITED,
        new byte[][] {Ascii.bytes("SET"), Ascii.bytes(payload), shard.dump("k")});

    assertThat(shard.shard.takesMoreThan(250_000_000 / scale, "RESTORE " + payload + " 0  STAGED"))
        .isFalse();
    assertThat(shard.run("TYPE " + payload)).isEqualTo(shard.run("TYPE k"));
  }

  @Test
  void footprintOfLargeFilterIsCloseToItsTable() {
    long before = shard.shard.machine.bytes();

    shard.run("CF.RESERVE k " + (4 << 20));

    assertThat(shard.shard.machine.bytes() - before).isBetween(4L << 20, (4L << 20) * 101 / 100);
  }
}
