package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A stream entry that unblocks many readers must not be copied for each of them on every replica.
 */
final class SharedStreamRepliesTest {
  private static final int MEGABYTE = 1_000_000;

  /**
   * One megabyte exceeds an entry's share of this budget, and so do the steps of 10,000 readers.
   */
  private static final EntryBudget BUDGET =
      new EntryBudget(100 * MEGABYTE, 4 * MEGABYTE, 4 * MEGABYTE, 100_000);

  private static String reader(int i) {
    return switch (i % 4) {
      case 0 -> "XREAD BLOCK 0 STREAMS s $";
      case 1 -> "XREAD COUNT " + i + " BLOCK 0 STREAMS other" + i + " s $ 0-" + i;
      case 2 -> "XREADGROUP GROUP g" + i + " c BLOCK 0 STREAMS s >";
      default -> "XREADGROUP GROUP g" + i + " c COUNT " + i + " NOACK BLOCK 0 STREAMS s >";
    };
  }

  private static BudgetedShard withReaders(int level, int readers) {
    BudgetedShard shard = BudgetedShard.atLevel(level);
    for (int i = 0; i < readers; i++) {
      shard.run("XGROUP CREATE s g" + i + " $ MKSTREAM");
    }
    for (int i = 0; i < readers; i++) {
      assertThat(shard.run(reader(i))).isInstanceOf(Reply.Waits.class);
    }
    return shard;
  }

  private static List<Reply> served(BudgetedShard shard) {
    return shard.effects.stream()
        .filter(Effect.Served.class::isInstance)
        .map(effect -> ((Effect.Served) effect).reply())
        .toList();
  }

  private static List<? extends Reply> entries(Reply reply) {
    return ((Reply.Array) ((Reply.MapOfPairs) reply).keysAndValues().get(1)).elements();
  }

  private static Set<Reply> identitySet() {
    return Collections.newSetFromMap(new IdentityHashMap<>());
  }

  private static int copiesOfEntries(List<Reply> replies) {
    Set<Reply> copies = identitySet();
    replies.forEach(reply -> copies.addAll(entries(reply)));
    return copies.size();
  }

  private static List<String> kinds(BudgetedShard shard) {
    return shard.effects.stream().map(effect -> effect.getClass().getSimpleName()).toList();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void tenThousandReadersShareOneReplyAndAreServedInOneEntry(int level) {
    BudgetedShard shard = withReaders(level, 10_000);

    shard.run(BUDGET, "XADD s 1-1 f " + "x".repeat(MEGABYTE));

    assertThat(served(shard).size()).isEqualTo(10_000);
    assertThat(served(shard).stream().filter(identitySet()::add).count()).isOne();
  }

  @Test
  void readersGetOwnRangesOfSharedEntries() {
    BudgetedShard shard = BudgetedShard.atLevel(3);
    shard.run("XGROUP CREATE s g $ MKSTREAM");
    List<String> readers =
        List.of(
            "XREAD COUNT 1 BLOCK 0 STREAMS s 0",
            "XREAD BLOCK 0 STREAMS s 0",
            "XREAD COUNT 2 BLOCK 0 STREAMS s 0-5",
            "XREAD COUNT 2 BLOCK 0 STREAMS s 2",
            "XREADGROUP GROUP g a COUNT 3 BLOCK 0 STREAMS s >",
            "XREADGROUP GROUP g b COUNT 3 BLOCK 0 STREAMS s >",
            "XREAD COUNT 1 BLOCK 0 STREAMS s t 0 0",
            "XREAD COUNT 1 BLOCK 0 STREAMS t s 0 0",
            "XREAD COUNT 1 BLOCK 0 STREAMS t 0");
    readers.forEach(shard::run);
    List<String> writes =
        List.of("XADD s 1 f a", "XADD s 2 f b", "XADD s 3 g c", "XADD s 4 f d", "XADD t 1 f e");
    BudgetedShard unblocked = BudgetedShard.atLevel(3);
    unblocked.run("XGROUP CREATE s g $ MKSTREAM");
    unblocked.transaction(BUDGET, writes);

    shard.transaction(BUDGET, writes);

    assertThat(served(shard).stream().map(Notation::inline))
        .containsExactlyElementsOf(
            readers.stream().map(unblocked::run).map(Notation::inline).toList());
    assertThat(copiesOfEntries(served(shard))).isEqualTo(5);
  }

  @Test
  void entryOverReplyLimitFailsEveryReader() {
    BudgetedShard shard = withReaders(3, 4);

    // A rejection is charged as work, which must not cause any reader to be deferred here.
    EntryBudget budget =
        new EntryBudget(
            BUDGET.freeBytes(), BUDGET.growthBytes(), BUDGET.replyBytes(), Long.MAX_VALUE);

    shard.run(budget, "XADD s 1-1 f " + "x".repeat(5 * MEGABYTE));

    assertThat(served(shard))
        .hasSize(4)
        .allMatch(reply -> reply instanceof Reply.Error error && error.code().equals("OOM"));
  }

  @Test
  void rejectedReadersDoNotAccumulateEntriesOverReplyLimit() {
    BudgetedShard shard = withReaders(3, 1);
    shard.run(reader(0));

    shard.transaction(BUDGET, Collections.nCopies(6, "XADD s * f " + "x".repeat(MEGABYTE)));

    assertThat(served(shard)).isNotEmpty().allMatch(Reply.Error.class::isInstance);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onlyReadersSharingReplyAreServedOverBudget(boolean repliesNeeded) {
    BudgetedShard shard = BudgetedShard.atLevel(3);
    shard.machine.repliesNeeded(repliesNeeded);
    shard.run("XREAD COUNT 1 BLOCK 0 STREAMS s 0");
    shard.run("XREAD COUNT 2 BLOCK 0 STREAMS s 0");
    shard.run("XREAD COUNT 1 BLOCK 0 STREAMS s 0");

    shard.transaction(BUDGET, Collections.nCopies(2, "XADD s * f " + "x".repeat(MEGABYTE)));

    assertThat(kinds(shard)).containsExactly("Served", "Deferred", "Served");
  }

  @Test
  void groupWithManyNewPendingEntriesIsDeferredOverBudget() {
    BudgetedShard shard = withReaders(3, 3);

    shard.transaction(BUDGET, Collections.nCopies(20, "XADD s 1-* f " + "x".repeat(50_000)));

    assertThat(kinds(shard)).containsExactly("Served", "Served", "Deferred");
    assertThat(((Reply.Array) shard.run("XPENDING s g2")).elements()).first().isEqualTo(Reply.ZERO);
  }
}
