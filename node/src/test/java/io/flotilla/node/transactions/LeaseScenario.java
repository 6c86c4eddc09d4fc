package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.transactions.LeaseWorkload.Write;
import io.flotilla.statemachine.settings.LocalReads;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;

/** The runs of the lease simulation. Odd seeds have three voters, and even ones five. */
enum LeaseScenario implements LongConsumer {
  REPLACED_LEADER,
  TRANSFER,
  SLOW_LEADER_CLOCK,
  ISOLATED_FOLLOWER,
  SLOW_FOLLOWER_CLOCK,
  LATE_RESPONSES,
  PAUSE,
  SUSPEND,
  STOPPED_WALL_CLOCK,
  LATE_ENTRIES,
  UNAPPLIED_SETTING,
  UNAPPLIED_WRITES,
  PIPELINES,
  EXPIRATIONS,
  SCRIPTS,
  LARGE_VALUES,
  BLOCKED_CLIENTS,
  LOCKS,
  OVERLAPPING_FAULTS,
  READS_ARE_LOCAL,
  CLUSTER_PORT,
  STOPPED_HOLDER,
  SLOW_HOLDER,
  NEW_LEADER;

  /** Enough for followers to catch up and get leases. */
  static final long WARM_UP_NANOS = millis(130);

  /** Runs with this seed, and throws an {@link AssertionError} for a violation. */
  @Override
  public void accept(long seed) {
    boolean isMixed = this == OVERLAPPING_FAULTS;
    int shards = this == LOCKS || (isMixed && seed % 3 == 0) ? 2 : 1;
    try (ClusterSimulation cluster =
        new ClusterSimulation(
            seed,
            new ClusterSimulation.Layout(seed % 2 == 0 ? 5 : 3, shards, !isMixed, 64 << 20))) {
      play(cluster);
      cluster.events.runFor(LeaseFaults.DURATION_NANOS);
      cluster.awaitOutcomes();
      cluster.checkHistory();
    }
  }

  private void play(ClusterSimulation cluster) {
    switch (this) {
      case REPLACED_LEADER -> repeat(cluster, LeaseFaults::replaceLeader, Write.SET);
      case TRANSFER -> repeat(cluster, LeaseFaults::transferWithoutFollower, Write.SET);
      case SLOW_LEADER_CLOCK ->
          repeat(cluster, LeaseFaults::replaceSlowLeaderWithFastOne, Write.SET);
      case ISOLATED_FOLLOWER -> repeat(cluster, LeaseFaults::isolateFollower, Write.SET);
      case SLOW_FOLLOWER_CLOCK ->
          repeat(cluster, LeaseFaults::isolateSlowFollowerOfFastLeader, Write.SET);
      case LATE_RESPONSES -> repeat(cluster, LeaseFaults::isolateWithLateResponses, Write.SET);
      case PAUSE -> repeat(cluster, LeaseFaults::pauseHolder, Write.SET);
      case SUSPEND -> repeat(cluster, LeaseFaults::suspendHolder, Write.SET);
      case STOPPED_WALL_CLOCK -> repeat(cluster, LeaseFaults::stopWallClockOfHolder, Write.SET);
      case LATE_ENTRIES -> repeat(cluster, LeaseFaults::delayEntries, Write.SET);
      case UNAPPLIED_SETTING -> repeat(cluster, LeaseFaults::enableAndReplaceLeader, Write.SET);
      case UNAPPLIED_WRITES -> repeat(cluster, LeaseFaults::stallApply, Write.SET);
      case PIPELINES -> repeat(cluster, LeaseFaults::changeMode, Write.PIPELINE);
      case EXPIRATIONS -> repeat(cluster, LeaseFaults::stallApply, Write.SET, Write.TTL);
      case SCRIPTS -> repeat(cluster, LeaseFaults::stallApply, Write.SCRIPT);
      case LARGE_VALUES ->
          repeat(cluster, LeaseFaults::stallApply, Write.SET, Write.SET, Write.SET, Write.LARGE);
      case BLOCKED_CLIENTS -> repeat(cluster, LeaseFaults::stallApply, Write.BLOCKED_MOVE);
      case LOCKS -> repeat(cluster, LeaseFaults::slowDisks, Write.TWO_KEYS);
      case OVERLAPPING_FAULTS ->
          repeat(
              cluster,
              LeaseFaults::injectAny,
              Stream.of(Write.values())
                  .filter(kind ->
                      kind == Write.SET || (kind != Write.LARGE && cluster.random.nextBoolean()))
                  .toArray(Write[]::new));
      case READS_ARE_LOCAL -> LeaseCosts.check(cluster, LeaseCosts::readsAreLocal);
      case CLUSTER_PORT ->
          LeaseCosts.check(cluster, LeaseCosts::pipelineAtClusterPortLeavesTheRounds);
      case STOPPED_HOLDER -> LeaseCosts.check(cluster, LeaseCosts::stoppedHolderDelaysOneWrite);
      case SLOW_HOLDER -> LeaseCosts.check(cluster, LeaseCosts::slowHolderDelaysFewWrites);
      case NEW_LEADER -> LeaseCosts.check(cluster, LeaseCosts::newLeaderWaitsOnceLeasesHaveBeenOn);
    }
  }

  private void repeat(ClusterSimulation cluster, Consumer<LeaseFaults> fault, Write... writes) {
    if (this != UNAPPLIED_SETTING) {
      cluster.setLocalReads(LocalReads.REPLICAS);
    }
    LeaseWorkload workload = new LeaseWorkload(cluster, List.of(writes));
    cluster.events.runFor(WARM_UP_NANOS);
    workload.startWriters();
    boolean overlaps = this == OVERLAPPING_FAULTS;
    for (int i = overlaps ? 10 : 2; i > 0; i--) {
      cluster.events.runFor(cluster.random.nextLong(millis(20), millis(60)));
      fault.accept(new LeaseFaults(cluster));
      cluster.events.runFor(
          overlaps && cluster.random.nextBoolean() ? 0 : LeaseFaults.DURATION_NANOS);
    }
    workload.stop();
    assertThat(cluster.nodes).as("nodes with local reads").anyMatch(node -> node.localReads() > 0);
  }
}
