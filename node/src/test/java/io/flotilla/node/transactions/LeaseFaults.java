package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static io.flotilla.node.transactions.SimulatedNetwork.LOST;

import io.flotilla.statemachine.settings.LocalReads;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The faults that endanger the leases of one shard with its current leader. All stay within the
 * assumption: clocks are at most 10% wrong, and a node's two clocks never stop together.
 */
final class LeaseFaults {
  /** Outlasts a lease and the wait for it. */
  static final long DURATION_NANOS = millis(90);

  private static final double SLOW = 0.9;
  private static final double FAST = 1.1;

  private final ClusterSimulation cluster;
  private final EventQueue events;
  private final SimulatedGroup group;
  private final SimulatedNode leader;
  private final SimulatedNode follower;
  private final SimulatedNode successor;

  /** Waits for a leader, and chooses the targets. */
  LeaseFaults(ClusterSimulation cluster) {
    this.cluster = cluster;
    events = cluster.events;
    group = events.anyOf(cluster.groups);
    leader = cluster.awaitLeader(group).node;
    List<SimulatedNode> others = new ArrayList<>(cluster.othersThan(leader));
    Collections.shuffle(others, events.random);
    follower = others.getFirst();
    successor = others.getLast();
  }

  /** Elects a leader at once. Of five voters, a follower stays with the isolated old one. */
  void replaceLeader() {
    electWithout(cluster.nodes.size() > 3 ? List.of(leader, follower) : List.of(leader));
  }

  /** Transfers leadership, or reelects the leader, without the knowledge of a follower. */
  void transferWithoutFollower() {
    isolateFollower();
    group.failOver(events.anyOf(List.of(leader, successor)), 0, follower::equals);
  }

  private void electWithout(List<SimulatedNode> minority) {
    cluster.network.partition(minority, DURATION_NANOS);
    group.failOver(successor, 0, minority::contains);
  }

  void replaceSlowLeaderWithFastOne() {
    setRate(leader, SLOW);
    setRate(follower, SLOW);
    setRate(successor, FAST);
    replaceLeader();
  }

  void isolateFollower() {
    cluster.network.partition(List.of(follower), DURATION_NANOS);
  }

  void isolateSlowFollowerOfFastLeader() {
    setRate(leader, FAST);
    setRate(follower, SLOW);
    isolateFollower();
  }

  private static void setRate(SimulatedNode node, double rate) {
    node.process.monotonic.setRate(rate);
    node.process.wall.setRate(rate);
  }

  /** The responses that are in flight arrive after the isolation has begun. */
  void isolateWithLateResponses() {
    long delayNanos = events.random.nextLong(millis(25), millis(70));
    boolean atLeader = events.random.nextBoolean();
    SimulatedNode holder = atLeader ? leader : follower;
    cluster.network.inject(
        millis(12),
        (from, to, port) ->
            to.equals(holder) && port == SimulatedNetwork.Port.PEER ? delayNanos : 0);
    events.after(millis(12), atLeader ? this::replaceLeader : this::isolateFollower);
  }

  void pauseHolder() {
    cluster.freeze(isolateHolder(), millis(70));
  }

  void suspendHolder() {
    SimulatedNode holder = isolateHolder();
    cluster.freeze(holder, millis(70));
    stopOneClock(holder.process, holder.process.monotonic);
  }

  /** Stands for a wall clock that is set back repeatedly. */
  void stopWallClockOfHolder() {
    SimulatedNode holder = isolateHolder();
    stopOneClock(holder.process, holder.process.wall);
  }

  /** One clock's stop must not fall into the same lease as the other's. */
  private static void stopOneClock(SimulatedProcess process, SimulatedClock clock) {
    if (!process.wall.hasStoppedWithin(DURATION_NANOS)
        && !process.monotonic.hasStoppedWithin(DURATION_NANOS)) {
      clock.stopFor(millis(70));
    }
  }

  private SimulatedNode isolateHolder() {
    if (events.random.nextBoolean()) {
      replaceLeader();
      return leader;
    }
    isolateFollower();
    return follower;
  }

  /** Entries reach a follower later than grants do, and it loses its lease for a while. */
  void delayEntries() {
    cluster.network.inject(
        millis(55),
        (from, to, port) -> from.equals(follower) && port == SimulatedNetwork.Port.PEER ? LOST : 0);
    events.after(
        millis(45),
        () ->
            cluster.network.inject(
                millis(30),
                (from, to, port) ->
                    to.equals(follower) && port == SimulatedNetwork.Port.RAFT ? millis(30) : 0));
  }

  /** A transaction then ends later on this shard than on the others. */
  void slowDisks() {
    group.members.forEach(member -> member.diskDelayNanos = millis(6));
  }

  void stallApply() {
    group.members.get(cluster.anyNode().number).stallApply(millis(40));
  }

  /** The successor is elected before it has applied the setting. */
  void enableAndReplaceLeader() {
    group.members.get(successor.number).stallApply(millis(23));
    cluster.setLocalReads(LocalReads.REPLICAS);
    events.after(millis(20), this::replaceLeader);
  }

  void changeMode() {
    cluster.setLocalReads(events.anyOf(List.of(LocalReads.values())));
  }

  void loseAndDelayMessages() {
    cluster.breakLink(follower, leader, millis(20));
    cluster.network.inject(
        DURATION_NANOS,
        (from, to, port) ->
            switch (events.random.nextInt(5)) {
              case 0 -> LOST;
              case 1 -> events.random.nextLong(DURATION_NANOS);
              default -> 0;
            });
  }

  void injectAny() {
    events
        .anyOf(
            List.<Runnable>of(
                this::replaceLeader,
                this::transferWithoutFollower,
                this::replaceSlowLeaderWithFastOne,
                this::isolateFollower,
                this::isolateSlowFollowerOfFastLeader,
                this::isolateWithLateResponses,
                this::pauseHolder,
                this::suspendHolder,
                this::stopWallClockOfHolder,
                this::delayEntries,
                this::stallApply,
                this::enableAndReplaceLeader,
                this::changeMode,
                this::loseAndDelayMessages))
        .run();
  }
}
