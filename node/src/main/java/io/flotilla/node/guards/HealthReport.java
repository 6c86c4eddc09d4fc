package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import java.util.Set;

/**
 * A node's judgement of itself, sent to the other nodes so that leaders can choose a successor.
 *
 * @param outOfDisk whether its disk is almost full, which a drain would hide in {@code fitness}
 * @param plainPortClosed whether it has a plain port that accepts no clients; false below feature
 *     level 3
 * @param unhealthy the groups whose replica has a {@link ReplicaReadiness.Problem}
 * @param hasBeenReady whether it has been ready since it started; false from older versions
 * @param restoresIndexes whether searches would wait if it became a leader
 */
public record HealthReport(
    LeaderFitness fitness,
    boolean outOfDisk,
    boolean plainPortClosed,
    Set<GroupId> unhealthy,
    boolean hasBeenReady,
    boolean restoresIndexes) {
  public HealthReport {
    unhealthy = Set.copyOf(unhealthy);
  }

  /** Creates the report of a node that is not known to have been ready. */
  public HealthReport(
      LeaderFitness fitness, boolean outOfDisk, boolean plainPortClosed, Set<GroupId> unhealthy) {
    this(fitness, outOfDisk, plainPortClosed, unhealthy, false, false);
  }

  /** Returns this report with the given fitness, if that is worse. */
  public HealthReport withFitnessAtMost(LeaderFitness limit) {
    return new HealthReport(
        fitness.worst(limit), outOfDisk, plainPortClosed, unhealthy, hasBeenReady, restoresIndexes);
  }

  /** The assumed report of a node that sends none, as older versions do. */
  public static HealthReport assumed(boolean draining) {
    return new HealthReport(
        draining ? LeaderFitness.DRAINED : LeaderFitness.FIT, false, false, Set.of());
  }

  /** Whether it reports no problem of any kind. */
  public boolean isHealthy() {
    return fitness == LeaderFitness.FIT && !plainPortClosed && unhealthy.isEmpty();
  }
}
