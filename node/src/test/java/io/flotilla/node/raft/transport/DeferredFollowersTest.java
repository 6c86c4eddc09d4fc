package io.flotilla.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.raft.transport.DeferredFollowers.Decision;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Deferring entries for the wrong follower, or for too long, delays every write of the shard
 * without failing any other test.
 */
final class DeferredFollowersTest {
  private static final Duration LAG = Duration.ofMillis(25);
  private static final Duration POLL_INTERVAL = LAG.dividedBy(5);
  private static final List<NodeId> NODES =
      IntStream.range(0, 5).mapToObj(i -> new NodeId(String.format("%040x", i))).toList();
  private static final NodeId LEADER = NODES.get(0);
  private static final NodeId NEAR = NODES.get(1);
  private static final NodeId FAR = NODES.get(2);

  private Voters voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of());

  /** The responding followers, fastest first. */
  private List<NodeId> responding = List.of(NEAR, FAR);

  private long now;
  private long index;
  private DeferredFollowers followers = new DeferredFollowers(LEADER, () -> voters, LAG, () -> now);

  @Test
  void slowerFollowerIsDeferredOnceLeaderIsBusy() {
    write(DeferredFollowers.COMPARED_ENTRIES);
    assertThat(held()).isEmpty();
    write(2);
    assertThat(held()).containsExactly(FAR);
  }

  @Test
  void twoSlowestOfFiveVotersAreDeferredButNoListener() {
    voters = new Voters(Set.copyOf(NODES), Set.of());
    NodeId listener = new NodeId("f".repeat(40));
    responding = List.of(listener, NODES.get(4), FAR, NEAR, NODES.get(3));
    becomeBusy();
    assertThat(held()).containsExactly(NEAR, NODES.get(3));
    assertThat(followers.decide(listener, index)).isEqualTo(Decision.SEND);
  }

  @Test
  void followersNeededForQuorumAreNotDeferred() {
    voters = new Voters(Set.of(LEADER, NEAR), Set.of());
    assertNoneHeldWhileBusy();
    voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of(LEADER, FAR));
    assertNoneHeldWhileBusy();
    voters = new Voters(Set.of(NEAR, FAR), Set.of());
    assertNoneHeldWhileBusy();
    voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of());
    responding = List.of();
    followers.compareAgain();
    assertNoneHeldWhileBusy();
  }

  @Test
  void zeroIntervalDisablesDeferral() {
    followers = new DeferredFollowers(LEADER, () -> voters, Duration.ZERO, () -> now);
    assertNoneHeldWhileBusy();
  }

  @Test
  void catchingUpFollowerDoesNotCountAsFastest() {
    index = 1000;
    responding = List.of(FAR);
    for (int i = 0; i < 2 * DeferredFollowers.COMPARED_ENTRIES; i++) {
      write(1);
      followers.onAcknowledged(NEAR, i, 1);
    }
    assertThat(followers.decide(FAR, index)).isEqualTo(Decision.SEND);
    assertThat(followers.decide(NEAR, 20)).isEqualTo(Decision.SEND);
    assertThat(held()).containsExactly(NEAR);
  }

  @Test
  void nothingIsHeldBeforeAppenderPolls() {
    for (int i = 0; i < 2 * DeferredFollowers.COMPARED_ENTRIES; i++) {
      append(10);
    }
    assertThat(followers.decide(FAR, index)).isEqualTo(Decision.SEND_AND_WAKE);
    assertThat(followers.poll(FAR, index, index)).isTrue();
    assertThat(followers.decide(FAR, index)).isEqualTo(Decision.HOLD);
  }

  @Test
  void batchIsSentAfterInterval() {
    becomeBusy();
    long first = index;
    for (int polls = 1; polls < 5; polls++) {
      now += POLL_INTERVAL.toNanos();
      write(1);
      assertThat(followers.decide(FAR, first)).isEqualTo(Decision.HOLD);
    }
    now += POLL_INTERVAL.toNanos();
    write(1);
    assertThat(followers.decide(FAR, index)).isEqualTo(Decision.SEND);
    write(1);
    assertThat(held()).containsExactly(FAR);
  }

  @Test
  void fullBatchIsSentEarly() {
    becomeBusy();
    long first = index;
    write(DeferredFollowers.MAX_BATCH_ENTRIES);
    assertThat(followers.decide(FAR, first)).isEqualTo(Decision.SEND);
    assertThat(held()).containsExactly(FAR);
    first = index;
    for (int i = 0;
        i < DeferredFollowers.MAX_BATCH_BYTES / DeferredFollowers.SMALL_ENTRY_BYTES;
        i++) {
      append(DeferredFollowers.SMALL_ENTRY_BYTES);
    }
    assertThat(followers.decide(FAR, first)).isEqualTo(Decision.SEND);
  }

  @Test
  void stalledCommitIsDetectedWithinTwoPolls() {
    becomeBusy();
    now += POLL_INTERVAL.toNanos();
    assertThat(followers.poll(FAR, index, index - 1)).isTrue();
    now += POLL_INTERVAL.toNanos();
    assertThat(followers.poll(FAR, index, index - 1)).isFalse();
    assertThat(held()).isEmpty();
  }

  @Test
  void pauseOrLargeEntryEndsDeferral() {
    becomeBusy();
    now += LAG.toNanos();
    assertThat(followers.poll(FAR, index, index)).isFalse();
    becomeBusy();
    append(DeferredFollowers.SMALL_ENTRY_BYTES + 1);
    assertThat(held()).isEmpty();
  }

  @Test
  void needAllSuspendsDeferralForItsDuration() {
    becomeBusy();
    followers.needAll(LAG);
    assertThat(held()).isEmpty();
    assertNoneHeldWhileBusy();
    now += LAG.toNanos();
    becomeBusy();
  }

  @Test
  void shortNeedAllDoesNotEndLongerOne() {
    followers.needAll(LAG.multipliedBy(10));
    followers.needAll(LAG);
    now += LAG.toNanos();
    assertNoneHeldWhileBusy();
  }

  @Test
  void followersSwapRolesWhenLatenciesChange() {
    becomeBusy();
    responding = List.of(FAR, NEAR);
    for (int i = 0; i < 5 * DeferredFollowers.INTERVALS_PER_SELECTION; i++) {
      now += POLL_INTERVAL.toNanos();
      write(1);
    }
    becomeBusy();
    assertThat(held()).containsExactly(NEAR);
  }

  private void becomeBusy() {
    write(DeferredFollowers.COMPARED_ENTRIES + 2);
    assertThat(held()).isNotEmpty();
  }

  private void assertNoneHeldWhileBusy() {
    for (int i = 0; i < 3 * DeferredFollowers.COMPARED_ENTRIES; i++) {
      write(1);
      assertThat(held()).isEmpty();
    }
  }

  /** Appends and commits entries; every appender polls after each one. */
  private void write(int entries) {
    for (int i = 0; i < entries; i++) {
      append(10);
      NODES.forEach(node -> followers.poll(node, index, index));
    }
  }

  private void append(int bytes) {
    followers.appending(++index, bytes);
    responding.forEach(
        node -> followers.onAcknowledged(node, index, 100L + responding.indexOf(node)));
  }

  /** The followers from which the newest entry is held back. */
  private List<NodeId> held() {
    List<NodeId> held = new ArrayList<>(NODES);
    held.removeIf(node -> followers.decide(node, index) != Decision.HOLD);
    return held;
  }
}
