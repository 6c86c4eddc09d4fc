package io.flotilla.node.raft;

import static io.flotilla.node.raft.FollowerApplyPolicy.BATCH_ENTRIES;
import static io.flotilla.node.raft.FollowerApplyPolicy.BATCH_NANOS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Counts how often a follower's apply thread is woken for a run of commits. */
final class FollowerApplyPolicyTest {
  private static final int COMMITS = 10 * BATCH_ENTRIES;

  private final FollowerApplyPolicy policy = new FollowerApplyPolicy();

  @Test
  void everyCommitIsAppliedImmediatelyByDefault() {
    assertThat(wakeUps(1)).isEqualTo(COMMITS);
  }

  @Test
  void busyFollowerIsWokenOncePerBatch() {
    policy.setBatching(true);
    assertThat(wakeUps(1)).isEqualTo(COMMITS / BATCH_ENTRIES);
  }

  @Test
  void slowerCommitsAreBatchedByTime() {
    policy.setBatching(true);
    assertThat(wakeUps(BATCH_NANOS / 4)).isEqualTo(COMMITS / 4);
  }

  @Test
  void endOfBatchingMakesWaitingEntriesDue() {
    assertThat(policy.setBatching(false)).isFalse();
    assertThat(policy.setBatching(true)).isFalse();
    assertThat(policy.setBatching(false)).isTrue();
    assertThat(wakeUps(1)).isEqualTo(COMMITS);
  }

  private long wakeUps(long nanosPerCommit) {
    return LongStream.rangeClosed(1, COMMITS)
        .filter(index -> !policy.mayWait(index, index * nanosPerCommit))
        .count();
  }
}
