package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** A hint that regresses to an older term causes redirect loops. */
final class LeaderHintsTest {
  private static final GroupId GROUP = new GroupId(new UUID(1, 1));
  private static final NodeId A = new NodeId("a".repeat(40));
  private static final NodeId B = new NodeId("b".repeat(40));

  private final LeaderHints hints = new LeaderHints();
  private final List<LeaderHint> notified = new ArrayList<>();

  LeaderHintsTest() {
    hints.subscribe((group, hint) -> notified.add(hint));
  }

  @Test
  void highestTermWins() {
    hints.offer(GROUP, new LeaderHint(2, A));
    hints.offer(GROUP, new LeaderHint(1, B));
    assertThat(hints.leader(GROUP)).isEqualTo(new LeaderHint(2, A));
    hints.offer(GROUP, new LeaderHint(3, B));
    assertThat(hints.leader(GROUP)).isEqualTo(new LeaderHint(3, B));
    assertThat(notified).containsExactly(new LeaderHint(2, A), new LeaderHint(3, B));
  }

  @Test
  void secondHandHintIsIgnoredAfterRejectionInSameTerm() {
    hints.offer(GROUP, new LeaderHint(2, A));
    hints.rejected(GROUP, new LeaderHint(2, A));
    assertThat(hints.leader(GROUP)).isNull();
    hints.offer(GROUP, new LeaderHint(2, A));
    assertThat(hints.leader(GROUP)).isNull();
    hints.offer(GROUP, new LeaderHint(3, A));
    assertThat(hints.leader(GROUP)).isEqualTo(new LeaderHint(3, A));
  }

  @Test
  void confirmationOverridesEarlyRejection() {
    hints.rejected(GROUP, new LeaderHint(2, A));
    hints.confirmed(GROUP, new LeaderHint(2, A));
    assertThat(hints.leader(GROUP)).isEqualTo(new LeaderHint(2, A));
  }

  @Test
  void rejectionFromOlderTermOrOtherNodeIsIgnored() {
    hints.offer(GROUP, new LeaderHint(3, B));
    hints.rejected(GROUP, new LeaderHint(2, B));
    hints.rejected(GROUP, new LeaderHint(3, A));
    assertThat(hints.leader(GROUP)).isEqualTo(new LeaderHint(3, B));
    assertThat(hints.term(GROUP)).isEqualTo(3);
  }
}
