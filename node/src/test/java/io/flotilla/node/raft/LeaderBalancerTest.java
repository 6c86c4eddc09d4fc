package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.LeaderBalancer.LedGroup;
import io.flotilla.node.raft.LeaderBalancer.Plan;
import io.flotilla.node.raft.LeaderBalancer.Transfer;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * Leadership moves to the preferred leaders rarely, one group at a time, and only to nodes that can
 * take over immediately.
 */
class LeaderBalancerTest {
  private static final long LONG_SETTLED = LeaderBalancer.SETTLED.toMillis();

  private static final NodeId A = node(1);
  private static final NodeId B = node(2);
  private static final NodeId C = node(3);

  /** The preferred leader of group 0 is A, of group 1 B, and of group 2 C. */
  private static final Map<GroupId, NodeId> PREFERRED =
      Map.of(group(0), A, group(1), B, group(2), C);

  private final Plan plan = new Plan(A, 0);

  private static NodeId node(int i) {
    return new NodeId(String.format("%040x", i));
  }

  private static GroupId group(int i) {
    return new GroupId(new UUID(7, i));
  }

  private static LedGroup led(int group, long ledMillis, NodeId... eligible) {
    return new LedGroup(group(group), List.of(eligible), ledMillis);
  }

  @Test
  void misplacedLeadersTransferOneByOne() {
    LedGroup own = led(0, LONG_SETTLED, B, C);
    LedGroup first = led(1, LONG_SETTLED, B, C);
    LedGroup second = led(2, LONG_SETTLED, B, C);
    assertThat(plan.next(PREFERRED, List.of(own, first, second), 0))
        .contains(new Transfer(group(1), B));
    assertThat(plan.next(PREFERRED, List.of(own, second), 1)).as("within the pause").isEmpty();
    long later = LeaderBalancer.PAUSE.toMillis();
    assertThat(plan.next(PREFERRED, List.of(own, second), later))
        .contains(new Transfer(group(2), C));
    assertThat(plan.next(PREFERRED, List.of(own), 3 * later)).isEmpty();
  }

  @Test
  void groupWithoutPreferenceStays() {
    assertThat(plan.next(Map.of(), List.of(led(1, LONG_SETTLED, B)), 0)).isEmpty();
  }

  @Test
  void newLeaderIsNotMoved() {
    assertThat(plan.next(PREFERRED, List.of(led(1, LONG_SETTLED - 1, B, C)), 0)).isEmpty();
  }

  @Test
  void ineligibleNodeIsSkipped() {
    assertThat(plan.next(PREFERRED, List.of(led(1, LONG_SETTLED, C)), 0)).isEmpty();
  }

  @Test
  void failedTransferBacksOff() {
    List<LedGroup> one = List.of(led(1, LONG_SETTLED, B, C));
    assertThat(plan.next(PREFERRED, one, 0)).isPresent();
    plan.failed(group(1), 100);
    assertThat(plan.next(PREFERRED, one, 100 + LeaderBalancer.FAILURE_BACKOFF.toMillis() - 1))
        .isEmpty();
    assertThat(plan.next(PREFERRED, one, 100 + LeaderBalancer.FAILURE_BACKOFF.toMillis()))
        .isPresent();
  }

  @Test
  void balancingIsFasterDuringStartup() {
    Plan starting = new Plan(A, LeaderBalancer.START.toMillis());
    LedGroup fresh = led(1, LeaderBalancer.START_SETTLED.toMillis(), B);
    assertThat(plan.next(PREFERRED, List.of(fresh), 1)).as("after startup").isEmpty();
    assertThat(starting.next(PREFERRED, List.of(fresh), 1)).contains(new Transfer(group(1), B));
    assertThat(starting.next(PREFERRED, List.of(fresh), 2)).as("within the pause").isEmpty();
    long later = 1 + LeaderBalancer.START_PAUSE.toMillis();
    assertThat(later).isLessThan(LeaderBalancer.PAUSE.toMillis());
    assertThat(starting.next(PREFERRED, List.of(fresh), later)).isPresent();
  }
}
