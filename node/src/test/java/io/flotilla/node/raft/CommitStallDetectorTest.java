package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

/**
 * These durations make a leader step down and alert operators that a shard accepts no writes. A
 * leader under load always has pending entries; only the absence of commits indicates a problem.
 */
final class CommitStallDetectorTest {
  private final CommitStallDetector detector = new CommitStallDetector();

  private void at(long millis, long committed, long quorumIndex, long last) {
    detector.update(committed, quorumIndex, last, Duration.ofMillis(millis).toNanos());
  }

  private long pendingMillis(long millis) {
    return detector.pendingMillis(Duration.ofMillis(millis).toNanos());
  }

  private long stalledMillis(long millis) {
    return detector.stalledMillis(Duration.ofMillis(millis).toNanos());
  }

  @Test
  void nothingIsPendingWhenAllIsCommitted() {
    at(0, 7, 7, 7);
    at(9_000, 7, 7, 7);
    assertThat(pendingMillis(9_000)).isZero();
    assertThat(stalledMillis(9_000)).isZero();
  }

  @Test
  void committingLeaderUnderLoadNeverStalls() {
    for (int i = 0; i < 100; i++) {
      at(100L * i, 10 + i, 11 + i, 12 + i);
      assertThat(pendingMillis(100L * i)).isZero();
      assertThat(stalledMillis(100L * i)).isZero();
    }
  }

  @Test
  void entriesWithoutQuorumArePendingButNotStalled() {
    at(0, 7, 7, 7);
    at(1_000, 7, 7, 8);
    at(4_000, 7, 7, 9);
    assertThat(pendingMillis(4_500)).as("since the first of them").isEqualTo(3_500);
    assertThat(stalledMillis(4_500)).isZero();
    at(5_000, 9, 9, 10);
    assertThat(pendingMillis(5_100)).as("some were committed").isEqualTo(100);
  }

  @Test
  void stallStartsWhenQuorumIsFirstObserved() {
    at(0, 7, 7, 8);
    at(1_000, 7, 8, 8);
    at(3_100, 7, 8, 8);
    assertThat(stalledMillis(3_100)).isEqualTo(2_100);
    assertThat(pendingMillis(3_100)).isEqualTo(3_100);
    at(3_200, 8, 8, 8);
    assertThat(stalledMillis(3_200)).isZero();
  }

  /** An earlier leader's entries commit only with this leader's first entry, which follows them. */
  @Test
  void followerCatchUpResetsStallTimer() {
    for (int i = 0; i < 100; i++) {
      at(1_000L * i, 7, 8 + i, 500);
      assertThat(stalledMillis(1_000L * i)).isZero();
    }
  }

  @Property
  void quorumMatchIndexIsHighestIndexOnMajority(
      @ForAll @Size(min = 1, max = 7) List<@LongRange(min = -1, max = 9) Long> indexes,
      @ForAll @IntRange(max = 3) int nonVoters) {
    Map<NodeId, Long> all = new HashMap<>();
    for (int i = 0; i < indexes.size(); i++) {
      all.put(node(i), indexes.get(i));
    }
    Set<NodeId> voters = Set.copyOf(all.keySet());
    for (int i = 0; i < nonVoters; i++) {
      all.put(node(100 + i), 1_000L);
    }
    long quorumIndex = CommitStallDetector.quorumMatchIndex(voters, all);
    assertThat(2 * holding(voters, all, quorumIndex)).isGreaterThan(voters.size());
    assertThat(2 * holding(voters, all, quorumIndex + 1)).isLessThanOrEqualTo(voters.size());
  }

  @Test
  void voterWithoutMatchIndexCountsAsEmpty() {
    Set<NodeId> voters = Set.of(node(1), node(2), node(3));
    assertThat(CommitStallDetector.quorumMatchIndex(voters, Map.of(node(1), 5L))).isEqualTo(-1);
    assertThat(CommitStallDetector.quorumMatchIndex(voters, Map.of(node(1), 5L, node(3), 4L)))
        .isEqualTo(4);
    assertThat(CommitStallDetector.quorumMatchIndex(Set.of(), Map.of(node(1), 5L))).isEqualTo(-1);
  }

  private static long holding(Set<NodeId> voters, Map<NodeId, Long> indexes, long index) {
    return voters.stream().filter(v -> indexes.getOrDefault(v, -1L) >= index).count();
  }

  private static NodeId node(int number) {
    return new NodeId(String.format("%040x", number));
  }
}
