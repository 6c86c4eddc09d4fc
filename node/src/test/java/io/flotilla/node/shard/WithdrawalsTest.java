package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The entries that withdraw 200 waiters. */
final class WithdrawalsTest {
  private static final List<Waiter.Name> NAMES =
      IntStream.range(0, 200).mapToObj(i -> new Waiter.Name(7, i)).toList();

  private final List<ControlProposal> proposed = new ArrayList<>();
  private int level = FeatureLevel.SHARED_WITHDRAWALS;
  private final Withdrawals withdrawals = new Withdrawals(proposed::add, () -> level);

  private List<List<Waiter.Name>> entries() {
    proposed.forEach(each -> each.seal(1));
    return proposed.stream()
        .map(each -> ((LogEntry.Withdraw) EntryCodec.decode(each.entry())).waiters())
        .toList();
  }

  @Test
  void thoseThatArriveDuringAnEntryShareTheNext() {
    NAMES.forEach(name -> withdrawals.add(name, true));
    proposed.getFirst().applied(new LogPosition(1, 8));

    assertThat(entries()).containsExactly(NAMES.subList(0, 1), NAMES.subList(1, 200));
  }

  @Test
  void aLostEntryIsRetriedWithThoseBehindIt() {
    NAMES.forEach(name -> withdrawals.add(name, true));
    proposed.removeFirst().unknown("lost");
    withdrawals.flush(name -> true);

    assertThat(entries().getFirst()).containsExactlyInAnyOrderElementsOf(NAMES);
  }

  @Test
  void aCommandThatCouldConsumeAnElementDoesNotWait() {
    NAMES.forEach(name -> withdrawals.add(name, false));

    assertThat(proposed).hasSize(200);
  }

  @Test
  void olderReplicasGetOneWaiterPerEntry() {
    level--;
    NAMES.forEach(name -> withdrawals.add(name, true));

    assertThat(entries()).hasSize(200).allMatch(names -> names.size() == 1);
  }
}
