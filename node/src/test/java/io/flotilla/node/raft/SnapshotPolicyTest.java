package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.ids.NodeId;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class SnapshotPolicyTest {
  private static final long MIB = 1 << 20;
  private static final List<NodeId> VOTERS =
      Stream.of("a", "b", "c").map(digit -> new NodeId(digit.repeat(40))).toList();

  @Test
  void smallSnapshotFollowsSettingsExactly() {
    assertThat(entriesUntilDue(MIB, MIB, 2, true)).isEqualTo(64);
    assertThat(entriesUntilDue(MIB, 1, 2, false)).isEqualTo(1000);
  }

  @Test
  void votersTakeLargeSnapshotsAtDifferentEntries() {
    assertThat(entriesUntilDue(2048 * MIB, MIB, 0, false)).isEqualTo(1024);
    assertThat(entriesUntilDue(2048 * MIB, MIB, 1, false)).isEqualTo(854);
    assertThat(entriesUntilDue(2048 * MIB, MIB, 2, false)).isEqualTo(683);
  }

  @Test
  void largeSnapshotWaitsForWriterUpToLimit() {
    assertThat(entriesUntilDue(2048 * MIB, MIB, 0, true)).isEqualTo(1536);
  }

  @Test
  void limitOnEntriesGrowsWithSnapshot() {
    assertThat(entriesUntilDue(2048 * MIB, 1, 0, false)).isEqualTo(2000);
  }

  @Test
  void firstSnapshotAfterRestartIsStaggered() {
    Set<NodeId> known = new HashSet<>();
    SnapshotPolicy policy =
        new SnapshotPolicy(RaftSettings.defaults(), VOTERS.getLast(), () -> known);
    policy.applied(MIB, 0, 0); // Replay can begin before the replica knows its voters.
    assertThat(policy.isDue(2048 * MIB, false)).isFalse();
    known.addAll(VOTERS);

    policy.applied(700 * MIB, 0, 0);

    assertThat(policy.isDue(2048 * MIB, false)).isTrue();
  }

  @Test
  void snapshotIsDueWhenLargeStateHasLostHalfOfItsPeak() {
    SnapshotPolicy policy = new SnapshotPolicy(RaftSettings.defaults(), VOTERS.getLast(), Set::of);
    policy.resized(200 * MIB);
    policy.resized(101 * MIB);
    assertThat(policy.isDue(MIB, false)).isFalse();
    policy.resized(100 * MIB);
    assertThat(policy.isDue(MIB, false)).isTrue();

    policy.reset();
    policy.resized(60 * MIB);
    policy.resized(0);
    assertThat(policy.isDue(MIB, false)).isFalse();
  }

  @Test
  void logPercentScalesTheLimitsOfLargeShards() {
    RaftSettings whole = RaftSettings.defaults().withSnapshotLogPercent(100);
    SnapshotPolicy policy = new SnapshotPolicy(whole, VOTERS.getFirst(), Set::of);
    policy.applied(2047 * MIB, 0, 0);
    assertThat(policy.isDue(2048 * MIB, false)).isFalse();
    policy.applied(MIB, 0, 0);
    assertThat(policy.isDue(2048 * MIB, false)).isTrue();
  }

  @Test
  void dueSnapshotAwaitsOnlyTheEntriesThatWereCommittedThen() {
    SnapshotPolicy policy = new SnapshotPolicy(RaftSettings.defaults(), VOTERS.getLast(), Set::of);
    assertThat(policy.awaitsReplay(10, -1)).as("before the first leader").isTrue();
    assertThat(policy.awaitsReplay(20, 100)).isTrue();
    assertThat(policy.awaitsReplay(99, 150)).isTrue();
    assertThat(policy.awaitsReplay(100, 200)).as("although it still lags").isFalse();

    policy.reset();
    assertThat(policy.awaitsReplay(101, 200)).isTrue();
    policy.resized(200 * MIB);
    policy.resized(0);
    assertThat(policy.awaitsReplay(102, 200)).as("after the state has shrunk").isFalse();
  }

  @Test
  void stopNeedsSnapshotFromAQuarterOfTheLimit() {
    SnapshotPolicy policy = new SnapshotPolicy(RaftSettings.defaults(), VOTERS.getLast(), Set::of);
    policy.applied(255 * MIB, 0, 0);
    assertThat(policy.isDueBeforeStop(2048 * MIB)).isFalse();
    policy.applied(MIB, 0, 0);
    assertThat(policy.isDueBeforeStop(2048 * MIB)).isTrue();
  }

  private static int entriesUntilDue(long lastBytes, long entryBytes, int rank, boolean busy) {
    SnapshotPolicy policy =
        new SnapshotPolicy(
            RaftSettings.defaults().withSnapshotEntries(1000),
            VOTERS.get(rank),
            () -> Set.copyOf(VOTERS));
    policy.reset();
    int entries = 0;
    for (; !policy.isDue(lastBytes, busy); entries++) {
      policy.applied(entryBytes, 0, 0);
    }
    return entries;
  }

  @Test
  void entriesThatLoadNewDataCountAQuarter() {
    RaftSettings settings = RaftSettings.defaults();
    SnapshotPolicy policy = new SnapshotPolicy(settings, VOTERS.getFirst(), Set::of);
    long limit = settings.snapshotLogBytes();

    policy.applied(3 * limit, 0, 3 * limit);
    assertThat(policy.isDue(0, false)).isFalse();

    policy.applied(limit / 4, 0, 0);
    assertThat(policy.isDue(0, false)).isTrue();
  }
}
