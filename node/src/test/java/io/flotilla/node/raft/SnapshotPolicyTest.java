package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class SnapshotPolicyTest {
  private static final long MIB = 1 << 20;

  @Test
  void smallSnapshotFollowsSettingsExactly() {
    assertThat(entriesUntilDue(MIB, MIB, 2, true)).isEqualTo(64);
    assertThat(entriesUntilDue(MIB, 1, 2, false)).isEqualTo(1000);
  }

  @Test
  void votersTakeLargeSnapshotsAtDifferentEntries() {
    assertThat(entriesUntilDue(2048 * MIB, MIB, 0, false)).isEqualTo(2048);
    assertThat(entriesUntilDue(2048 * MIB, MIB, 1, false)).isEqualTo(1707);
    assertThat(entriesUntilDue(2048 * MIB, MIB, 2, false)).isEqualTo(1366);
  }

  @Test
  void largeSnapshotWaitsForWriterUpToLimit() {
    assertThat(entriesUntilDue(2048 * MIB, MIB, 0, true)).isEqualTo(3072);
  }

  @Test
  void limitOnEntriesGrowsWithSnapshot() {
    assertThat(entriesUntilDue(2048 * MIB, 1, 0, false)).isEqualTo(4000);
  }

  private static int entriesUntilDue(long lastBytes, long entryBytes, int rank, boolean busy) {
    SnapshotPolicy policy = new SnapshotPolicy(RaftSettings.defaults().withSnapshotEntries(1000));
    policy.reset(rank, 3);
    int entries = 0;
    for (; !policy.isDue(lastBytes, busy); entries++) {
      policy.applied(entryBytes, 0);
    }
    return entries;
  }
}
