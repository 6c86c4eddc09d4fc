package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static io.flotilla.node.transactions.Program.command;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.settings.LocalReads;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Checks what leases save reads and cost writes, in simulated time, on one shard with a fast
 * network.
 */
final class LeaseCosts {
  static final String WRITE_DELAY = "write delay";
  static final String LOCAL_READS = "local reads";

  /** A write that waits for no lease takes less. */
  private static final long USUAL_NANOS = millis(10);

  private final ClusterSimulation cluster;
  private final EventQueue events;
  private final SimulatedGroup group;
  private final SimulatedNode leader;
  private final SimulatedNode follower;

  private LeaseCosts(ClusterSimulation cluster) {
    this.cluster = cluster;
    events = cluster.events;
    group = cluster.groups.getFirst();
    leader = cluster.awaitLeader(group).node;
    follower = events.anyOf(cluster.othersThan(leader));
  }

  static void check(ClusterSimulation cluster, Consumer<LeaseCosts> check) {
    check.accept(new LeaseCosts(cluster));
  }

  void readsAreLocal() {
    for (LocalReads mode : List.of(LocalReads.LEADER, LocalReads.REPLICAS, LocalReads.OFF)) {
      setMode(mode);
      // An unapplied write of another key is no obstacle.
      group.members.get(follower.number).stallApply(millis(100));
      write(leader);
      for (SimulatedNode node : cluster.nodes) {
        assertThat(readsLocally(node))
            .as("%s at node %d with %s", LOCAL_READS, node.number, mode)
            .isEqualTo(
                mode == LocalReads.REPLICAS || (mode == LocalReads.LEADER && node.equals(leader)));
      }
    }
  }

  /** Rounds are slow, so the connection has reads in one when the first lease begins. */
  void pipelineAtClusterPortLeavesTheRounds() {
    cluster.network.inject(
        millis(200), (from, to, port) -> port == SimulatedNetwork.Port.PEER ? millis(4) : 0);
    Consumer<Program> reader =
        cluster.newClient(leader).readerAt(group.members.get(leader.number).replica);
    cluster.setLocalReads(LocalReads.LEADER);
    for (int i = 0; i < 80; i++) {
      reader.accept(command("GET written"));
      cluster.await(cluster.send(leader, command("SET written v" + i)).ended);
      events.runFor(millis(1));
    }
    assertThat(leader.localReads()).as(LOCAL_READS).isGreaterThan(40);
  }

  void stoppedHolderDelaysOneWrite() {
    setMode(LocalReads.REPLICAS);
    if (events.random.nextBoolean()) {
      cluster.freeze(follower, millis(290));
    } else { // It keeps requesting leases.
      cluster.network.inject(
          millis(290),
          (from, to, port) ->
              to.equals(follower) && port == SimulatedNetwork.Port.RAFT
                  ? SimulatedNetwork.LOST
                  : 0);
    }
    assertThat(delayedWrites(millis(280)))
        .as(WRITE_DELAY)
        .hasSize(1)
        .allMatch(nanos -> nanos <= millis(70));
    events.runFor(millis(200));
    assertThat(readsLocally(follower)).as(LOCAL_READS + " after the holder resumed").isTrue();

    follower.shards.leases().setFit(false);
    events.runFor(millis(60));
    assertThat(readsLocally(follower)).as(LOCAL_READS + " at an unfit node").isFalse();
  }

  /** It is refused for 50 ms, then for 500 ms, and then for five seconds. */
  void slowHolderDelaysFewWrites() {
    setMode(LocalReads.REPLICAS);
    group.members.get(follower.number).diskDelayNanos =
        events.random.nextLong(millis(12), millis(40));
    List<Long> delays = delayedWrites(millis(2000));
    assertThat(delays).as(WRITE_DELAY).isNotEmpty().allMatch(nanos -> nanos <= millis(70));
    assertThat(delays.stream().mapToLong(Long::longValue).sum())
        .as("total " + WRITE_DELAY)
        .isLessThan(3 * millis(70));
  }

  void newLeaderWaitsOnceLeasesHaveBeenOn() {
    setMode(LocalReads.OFF);
    assertThat(failOver()).as(WRITE_DELAY + " without leases").isLessThan(USUAL_NANOS);
    for (LocalReads mode : List.of(LocalReads.LEADER, LocalReads.REPLICAS, LocalReads.OFF)) {
      setMode(mode);
      assertThat(failOver()).as(WRITE_DELAY + " with " + mode).isBetween(millis(50), millis(51));
    }
  }

  /** Returns the time until the first commit. A waiting client's write must follow soon. */
  private long failOver() {
    SimulatedNode next = cluster.anyNode();
    long startNanos = events.nanos();
    group.failOver(next, 0);
    Invocation write = cluster.send(next, command("SET written v"));
    cluster.awaitLeader(group);
    long nanos = events.nanos() - startNanos;
    cluster.await(write.ended);
    assertThat(write.endedNanos - startNanos - nanos)
        .as(WRITE_DELAY + " after the wait")
        .isLessThan(millis(20));
    return nanos;
  }

  /** Changes the setting, and makes every node ask for a lease. */
  private void setMode(LocalReads mode) {
    cluster.setLocalReads(mode);
    events.runFor(LeaseScenario.WARM_UP_NANOS);
    cluster.nodes.forEach(this::readsLocally);
    events.runFor(events.random.nextLong(millis(50), millis(60)));
  }

  /** Whether the node counts a read as local, and replies sooner than a round could end. */
  private boolean readsLocally(SimulatedNode node) {
    long before = node.localReads();
    cluster.network.inject(millis(2), (from, to, port) -> millis(2));
    Invocation read = cluster.await(Readers.connect(cluster, node).send(command("GET read")).ended);
    return node.localReads() > before && read.endedNanos - read.sentNanos < millis(2);
  }

  /** Writes for this long, and returns the durations that are unusual. */
  private List<Long> delayedWrites(long durationNanos) {
    List<Long> delays = new ArrayList<>();
    long endNanos = events.nanos() + durationNanos;
    while (events.nanos() < endNanos) {
      delays.add(write(leader));
      events.runFor(events.random.nextLong(millis(30)));
    }
    return delays.stream().filter(nanos -> nanos > USUAL_NANOS).toList();
  }

  private long write(SimulatedNode node) {
    Invocation write = cluster.await(cluster.send(node, command("SET written v")).ended);
    assertThat(write.hasRun()).as("%s has run", write).isTrue();
    return write.endedNanos - write.sentNanos;
  }
}
