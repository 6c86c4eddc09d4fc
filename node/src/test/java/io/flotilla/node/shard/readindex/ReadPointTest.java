package io.flotilla.node.shard.readindex;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the order of a read point's steps by pausing before each one. During the pause the leader
 * of term 1 (commit index 10) is deposed by a leader of term 2 that has acknowledged index 12. No
 * read point taken around that moment may claim term 2 with read index 11, which every voter would
 * acknowledge.
 */
final class ReadPointTest {
  private static final NodeId SELF = new NodeId("1".repeat(40));
  private static final Voters VOTERS =
      new Voters(Set.of(SELF, new NodeId("2".repeat(40)), new NodeId("3".repeat(40))), Set.of());

  /** A division that is deposed, in Ratis's order, during the pause before its nth getter call. */
  private static final class DeposedLog implements ShardLog {
    private final int deposedBefore;
    private final boolean raisesTerm;
    private int calls;
    private boolean leads = true;
    private long term = 1;
    private long committed = 10;
    private LogPosition applied = new LogPosition(1, 10);

    DeposedLog(int deposedBefore, boolean raisesTerm) {
      this.deposedBefore = deposedBefore;
      this.raisesTerm = raisesTerm;
    }

    private void pause() {
      if (++calls == deposedBefore) {
        leads = false;
        if (raisesTerm) {
          term = 2;
          committed = 11;
          applied = new LogPosition(2, 11);
        }
      }
    }

    @Override
    public GroupId group() {
      return new GroupId(new UUID(0, 1));
    }

    @Override
    public NodeId self() {
      return SELF;
    }

    @Override
    public void propose(Proposal proposal) {
      throw new AssertionError("a read must not propose");
    }

    @Override
    public long currentTerm() {
      pause();
      return term;
    }

    @Override
    public boolean isLeaderReady() {
      pause();
      return leads;
    }

    @Override
    public boolean isLeader() {
      return leads;
    }

    @Override
    public long committedIndex() {
      pause();
      return committed;
    }

    @Override
    public LogPosition lastApplied() {
      pause();
      return applied;
    }

    @Override
    public @Nullable LeaderHint leader() {
      return null;
    }

    @Override
    public Voters voters() {
      pause();
      return VOTERS;
    }

    @Override
    public int followersPersisted(long index) {
      return 0;
    }

    @Override
    public void stepDown(String reason) {
      throw new AssertionError("a read must not cause a step-down");
    }
  }

  /**
   * Every voter would acknowledge a point of term 2; no voter that knows term 2 would acknowledge
   * one of term 1.
   */
  private static boolean wouldServeStale(ReadPoint taken) {
    return taken instanceof ReadPoint.Point p && p.term() == 2 && p.readIndex() < 12;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7})
  void neverPairsNewTermWithOldReadIndex(int deposedBefore) {
    assertThat(wouldServeStale(ReadPoint.take(new DeposedLog(deposedBefore, true)))).isFalse();
    assertThat(wouldServeStale(ReadPoint.take(new DeposedLog(deposedBefore, false)))).isFalse();
  }

  @Test
  void checkingReadinessBeforeTermWouldServeStale() {
    Function<ShardLog, ReadPoint> unsound =
        log -> {
          boolean ready = log.isLeaderReady();
          long term = log.currentTerm();
          boolean ownTerm = log.lastApplied().term() == term;
          long index = log.committedIndex();
          Voters voters = log.voters();
          return ready && ownTerm && log.currentTerm() == term
              ? new ReadPoint.Point(term, index, voters)
              : new ReadPoint.None(new Failure.NotLeader(null));
        };
    assertThat(wouldServeStale(unsound.apply(new DeposedLog(2, true)))).isTrue();
  }

  @Test
  void stableLeaderReturnsTermCommitIndexAndVoters() {
    assertThat(ReadPoint.take(new DeposedLog(0, true)))
        .isEqualTo(new ReadPoint.Point(1, 10, VOTERS));
  }

  @Test
  void deposedLeaderReturnsNotLeader() {
    assertThat(ReadPoint.take(new DeposedLog(1, true)))
        .isEqualTo(new ReadPoint.None(new Failure.NotLeader(null)));
  }
}
