package io.flotilla.node.raft.transport;

import static io.flotilla.node.raft.transport.FollowerSelector.COMPARED_ENTRIES;
import static io.flotilla.node.raft.transport.FollowerSelector.INTERVALS_PER_SELECTION;
import static io.flotilla.node.raft.transport.FollowerSelector.TICKS_PER_INTERVAL;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Deferring entries for the wrong follower, or for too long, delays every write of the shard
 * without failing any other test.
 */
final class DeferredFollowersTest {
  private static final Duration INTERVAL = Duration.ofMillis(25);
  private static final Duration TICK = INTERVAL.dividedBy(TICKS_PER_INTERVAL);
  private static final List<NodeId> NODES =
      IntStream.range(0, 5).mapToObj(i -> new NodeId(String.format("%040x", i))).toList();
  private static final NodeId LEADER = NODES.get(0);
  private static final NodeId NEAR = NODES.get(1);
  private static final NodeId FAR = NODES.get(2);

  private record Timer(long dueNanos, Runnable task) {}

  private final PriorityQueue<Timer> timers =
      new PriorityQueue<>(Comparator.comparingLong(Timer::dueNanos));
  private long now;
  private FollowerSelector selector = selector(INTERVAL);
  private final Group group = new Group();

  @Test
  void slowerFollowerIsDeferredOnceLeaderIsBusy() {
    group.write(COMPARED_ENTRIES);
    assertThat(group.held()).isEmpty();
    group.write(1);
    assertThat(group.held()).containsExactly(FAR);
  }

  @Test
  void twoSlowestOfFiveVotersAreDeferredButNoListener() {
    group.voters = new Voters(Set.copyOf(NODES), Set.of());
    NodeId listener = new NodeId("f".repeat(40));
    group.responding = List.of(listener, NODES.get(4), FAR, NEAR, NODES.get(3));
    group.becomeBusy();
    assertThat(group.held()).containsExactly(NEAR, NODES.get(3));
    assertThat(group.followers.holdsBack(listener, group.index)).isFalse();
  }

  @Test
  void followersNeededForQuorumAreNotDeferred() {
    group.voters = new Voters(Set.of(LEADER, NEAR), Set.of());
    group.assertNoneHeldWhileBusy();
    group.voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of(LEADER, FAR));
    group.assertNoneHeldWhileBusy();
    group.voters = new Voters(Set.of(NEAR, FAR), Set.of());
    group.assertNoneHeldWhileBusy();
    group.voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of());
    group.responding = List.of();
    group.assertNoneHeldWhileBusy();
  }

  @Test
  void zeroIntervalDisablesDeferral() {
    selector = selector(Duration.ZERO);
    new Group().assertNoneHeldWhileBusy();
    assertThat(timers).isEmpty();
  }

  @Test
  void catchingUpFollowerDoesNotCountAsFastest() {
    group.index = 1000;
    group.responding = List.of(FAR);
    for (int i = 0; i < 2 * COMPARED_ENTRIES; i++) {
      group.write(1);
      group.followers.onAcknowledged(NEAR, i, 1);
    }
    assertThat(group.followers.holdsBack(NEAR, 20)).isFalse();
    assertThat(group.held()).containsExactly(NEAR);
  }

  @Test
  void groupsWithSameVotersShareSelection() {
    group.becomeBusy();
    Group quiet = new Group();
    quiet.responding = List.of(FAR, NEAR);
    quiet.write(1);
    assertThat(quiet.held()).containsExactly(FAR);
  }

  @Test
  void groupsWithOtherVotersHaveOwnSelection() {
    group.becomeBusy();
    Group other = new Group();
    other.voters = new Voters(Set.of(LEADER, FAR, NODES.get(3)), Set.of());
    other.responding = List.of(FAR, NODES.get(3));
    other.becomeBusy();
    assertThat(other.held()).containsExactly(NODES.get(3));
    assertThat(group.held()).containsExactly(FAR);
  }

  @Test
  void oneTimerSendsBatchesOfAllGroupsAfterInterval() {
    group.becomeBusy();
    List<Group> all = Stream.generate(Group::new).limit(16).toList();
    for (int ticks = 0; ticks < TICKS_PER_INTERVAL; ticks++) {
      all.forEach(each -> each.write(1));
      assertThat(all).allMatch(each -> each.followers.holdsBack(FAR, 1) && each.notified == 0);
      assertThat(timers).hasSize(1);
      advance(TICK);
    }
    assertThat(all).allMatch(each -> each.held().isEmpty() && each.notified == 1);
    group.write(1);
    assertThat(group.held()).containsExactly(FAR);
  }

  @Test
  void fullBatchIsSentEarly() {
    group.becomeBusy();
    long first = group.index;
    group.write(DeferredFollowers.MAX_BATCH_ENTRIES);
    assertThat(group.followers.holdsBack(FAR, first)).isFalse();
    assertThat(group.held()).containsExactly(FAR);
    for (int i = 0;
        i < FollowerSelector.MAX_BATCH_BYTES / DeferredFollowers.SMALL_ENTRY_BYTES;
        i++) {
      new Group().append(DeferredFollowers.SMALL_ENTRY_BYTES);
    }
    assertThat(group.held()).as("the bytes of all groups add up").isEmpty();
  }

  @Test
  void pausedFollowerIsBypassedWithinTwoTicksUntilItResponds() {
    group.becomeBusy();
    group.responding = List.of(FAR);
    group.write(1);
    advance(TICK);
    assertThat(group.held()).containsExactly(FAR);
    advance(TICK);
    assertThat(group.held()).isEmpty();
    assertThat(group.notified).isEqualTo(1);
    group.assertNoneHeldWhileBusy();

    group.responding = List.of(NEAR, FAR);
    group.write(1);
    advance(TICK);
    group.write(1);
    assertThat(group.held()).containsExactly(FAR);
  }

  @Test
  void groupThatNeedsAllFollowersDoesNotAffectOthers() {
    group.becomeBusy();
    Group withoutQuorum = new Group();
    withoutQuorum.responding = List.of();
    Group read = new Group();
    read.followers.needAll(Duration.ofHours(1));
    Group large = new Group();
    for (int ticks = 0; ticks < 4 * TICKS_PER_INTERVAL; ticks++) {
      advance(TICK);
      group.write(1);
      withoutQuorum.write(1);
      read.write(1);
      large.append(DeferredFollowers.SMALL_ENTRY_BYTES + 1);
      assertThat(group.held()).containsExactly(FAR);
      assertThat(read.held()).isEmpty();
      assertThat(large.held()).isEmpty();
    }
    assertThat(withoutQuorum.held()).isEmpty();
  }

  @Test
  void pauseEndsDeferralAndStopsTimer() {
    group.becomeBusy();
    for (int ticks = 0; ticks < TICKS_PER_INTERVAL; ticks++) {
      advance(TICK);
    }
    assertThat(group.notified).isEqualTo(1);
    assertThat(timers).isEmpty();
    group.write(1);
    assertThat(group.held()).isEmpty();
  }

  @Test
  void failureOfNeededFollowerEndsDeferralInAllGroups() {
    group.becomeBusy();
    Group other = new Group();
    other.write(1);
    other.followers.onFailed(FAR);
    assertThat(group.held()).containsExactly(FAR);
    other.followers.onFailed(NEAR);
    advance(Duration.ZERO);
    assertThat(List.of(group, other)).allMatch(each -> each.held().isEmpty() && each.notified == 1);
  }

  @Test
  void needAllSuspendsDeferralForItsDuration() {
    group.becomeBusy();
    group.followers.needAll(INTERVAL);
    advance(Duration.ZERO);
    assertThat(group.held()).isEmpty();
    assertThat(group.notified).isEqualTo(1);
    group.assertNoneHeldWhileBusy();
    advance(INTERVAL);
    group.becomeBusy();
  }

  @Test
  void shortNeedAllDoesNotEndLongerOne() {
    group.followers.needAll(INTERVAL.multipliedBy(10));
    group.followers.needAll(INTERVAL);
    advance(INTERVAL);
    group.assertNoneHeldWhileBusy();
  }

  @Test
  void followersSwapRolesWhenLatenciesChange() {
    group.becomeBusy();
    group.responding = List.of(FAR, NEAR);
    for (int i = 0; i < TICKS_PER_INTERVAL * INTERVALS_PER_SELECTION; i++) {
      advance(TICK);
      group.write(1);
    }
    group.becomeBusy();
    assertThat(group.held()).containsExactly(NEAR);
  }

  @Test
  void newLeadershipHoldsNothingBackFromShorterLog() {
    group.index = 1000;
    group.becomeBusy();
    group.followers.reset();
    assertThat(group.held()).isEmpty();
    group.index = 10;
    group.becomeBusy();
  }

  private FollowerSelector selector(Duration interval) {
    return new FollowerSelector(
        LEADER, interval, () -> now, (task, delay) -> timers.add(new Timer(now + delay, task)));
  }

  private void advance(Duration time) {
    now += time.toNanos();
    while (!timers.isEmpty() && timers.element().dueNanos() <= now) {
      timers.remove().task().run();
    }
  }

  private final class Group {
    Voters voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of());

    /** The responding followers, fastest first. */
    List<NodeId> responding = List.of(NEAR, FAR);

    long index;
    int notified;
    final DeferredFollowers followers =
        new DeferredFollowers(selector, () -> voters, () -> notified++);

    void becomeBusy() {
      write(COMPARED_ENTRIES + 1);
      assertThat(held()).isNotEmpty();
    }

    void assertNoneHeldWhileBusy() {
      for (int i = 0; i < 3 * COMPARED_ENTRIES; i++) {
        write(1);
        assertThat(held()).isEmpty();
      }
    }

    void write(int entries) {
      for (int i = 0; i < entries; i++) {
        append(10);
      }
    }

    void append(int bytes) {
      followers.appending(++index, bytes);
      responding.forEach(
          node -> followers.onAcknowledged(node, index, 100L + responding.indexOf(node)));
    }

    /** The followers from which the newest entry is held back. */
    List<NodeId> held() {
      List<NodeId> held = new ArrayList<>(NODES);
      held.removeIf(node -> !followers.holdsBack(node, index));
      return held;
    }
  }
}
