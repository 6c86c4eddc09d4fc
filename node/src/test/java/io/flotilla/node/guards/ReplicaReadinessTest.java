package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.ReplicaReadiness.Observation;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Orchestrators use readiness to route clients and to pace rolling restarts. A node that reports
 * ready without a leader receives clients that it cannot serve, and one that reports unready during
 * every election is removed needlessly.
 */
final class ReplicaReadinessTest {
  private final ReplicaReadiness readiness = new ReplicaReadiness(Duration.ofSeconds(1));

  private static Observation observation(int number, boolean hasLeader, boolean caughtUp) {
    return new Observation(
        new GroupId(new UUID(0, number)), "shard " + number, hasLeader, true, caughtUp, 0, 0, 0);
  }

  private static Observation stalled(int number, long millis) {
    Observation served = served(number);
    return new Observation(served.group(), served.name(), true, true, true, 0, 0, millis);
  }

  private static Observation applied(long applied, long committed) {
    return new Observation(served(1).group(), "shard 1", true, true, true, applied, committed, 0);
  }

  private static Observation served(int number) {
    return observation(number, true, true);
  }

  private static Observation leaderless(int number) {
    return observation(number, false, true);
  }

  private String at(long millis, Observation... observations) {
    return ReplicaReadiness.summarize(
        readiness.update(List.of(observations), Duration.ofMillis(millis).toNanos()));
  }

  @Test
  void electionDoesNotAffectReadiness() {
    assertThat(at(0, served(1), served(2))).isEmpty();
    assertThat(at(100, leaderless(1), served(2))).isEmpty();
    assertThat(at(5_000, leaderless(1), served(2))).isEmpty();
    assertThat(at(5_100, served(1), served(2))).isEmpty();
    assertThat(at(10_000, leaderless(1), served(2))).as("the next election").isEmpty();
  }

  @Test
  void longLeaderlessShardIsReportedUntilLeaderReturns() {
    assertThat(at(0, served(1), served(2))).isEmpty();
    assertThat(at(7_000, leaderless(1), served(2))).isEqualTo("no leader for shard 1 (for 7 s)");
    assertThat(at(9_000, leaderless(1), leaderless(2)))
        .as("missing since it was last known")
        .isEqualTo("no leader for shard 1 (for 9 s)");
    assertThat(at(9_100, served(1), served(2))).isEmpty();
  }

  @Test
  void replicaMustCatchUpAfterStartup() {
    assertThat(at(0, observation(1, false, false), served(2)))
        .isEqualTo("has not caught up with shard 1");
    assertThat(at(1_000, observation(1, true, false), served(2)))
        .isEqualTo("has not caught up with shard 1");
    assertThat(at(1_100, served(1), served(2))).isEmpty();
  }

  @Test
  void replicaThatTrailsABusyLeaderIsHealthy() {
    assertThat(at(0, applied(0, 1_000_000)))
        .isEqualTo("has not caught up with shard 1 (entry 0 of 1000000)");
    for (long second = 1; second < 20; second++) {
      assertThat(at(second * 1000, applied(second * 1_000_000, (second + 1) * 1_000_000)))
          .isEmpty();
    }
  }

  @Test
  void laggingReplicaIsReportedUntilItIsCurrent() {
    assertThat(at(0, applied(4, 4))).isEmpty();
    assertThat(at(1_000, applied(4, 40))).isEmpty();
    assertThat(at(6_000, applied(5, 400))).isEmpty();
    assertThat(at(6_100, applied(5, 400)))
        .isEqualTo("has not caught up with shard 1 (entry 5 of 400)");
    assertThat(at(7_000, applied(40, 500))).as("reached an old index").isNotEmpty();
    assertThat(at(11_000, applied(500, 900))).as("four seconds behind").isNotEmpty();
    assertThat(at(12_000, applied(900, 1000))).isEmpty();
  }

  @Test
  void replicaMustCatchUpAfterAPartition() {
    assertThat(at(0, applied(4, 4))).isEmpty();
    assertThat(at(9_000, leaderless(1))).isNotEmpty();
    assertThat(at(9_100, applied(4, 40)))
        .isEqualTo("has not caught up with shard 1 (entry 4 of 40)");
    assertThat(at(9_200, applied(40, 41))).isEmpty();
  }

  @Test
  void missingLinksAreReportedAlthoughRaftWorks() {
    Observation cutOff = new Observation(served(1).group(), "shard 1", true, false, true, 0, 0, 0);
    assertThat(at(0, served(1))).isEmpty();
    assertThat(at(5_000, cutOff)).isEmpty();
    assertThat(at(6_000, cutOff)).isEqualTo("no links to a quorum of shard 1 (for 6 s)");
    assertThat(at(6_100, served(1))).isEmpty();
  }

  @Test
  void replicaCannotCatchUpWithoutLeader() {
    assertThat(at(0, leaderless(1))).isEqualTo("has not caught up with shard 1");
    assertThat(at(6_000, leaderless(1))).isEqualTo("no leader for shard 1 (for 6 s)");
    assertThat(at(6_100, observation(1, true, false))).isEqualTo("has not caught up with shard 1");
    assertThat(at(6_200, served(1))).isEmpty();
  }

  @Test
  void reportsAllReasonsAndTruncatesReplicaList() {
    Observation[] all =
        IntStream.rangeClosed(1, 5).mapToObj(n -> leaderless(n)).toArray(Observation[]::new);
    assertThat(at(0, all)).isEqualTo("has not caught up with shard 1, shard 2, shard 3 and 2 more");
    all[0] = served(1);
    all[1] = observation(2, true, false);
    assertThat(at(6_000, all))
        .isEqualTo(
            "no leader for shard 3 (for 6 s), shard 4 (for 6 s), shard 5 (for 6 s); has not"
                + " caught up with shard 2");
  }

  /**
   * Seen in a chaos run: a leader accepted writes but committed none, and its node reported ready.
   */
  @Test
  void stalledLeaderIsReportedWhileEntriesArePending() {
    assertThat(at(0, served(1), stalled(2, 5_000))).isEmpty();
    assertThat(at(100, served(1), stalled(2, 5_100)))
        .isEqualTo("no commit progress on shard 2 (for 5 s)");
    assertThat(at(3_000, leaderless(1), stalled(2, 8_000)))
        .isEqualTo("no commit progress on shard 2 (for 8 s)");
    assertThat(at(7_100, leaderless(1), stalled(2, 12_000)))
        .isEqualTo("no leader for shard 1 (for 7 s); no commit progress on shard 2 (for 12 s)");
    assertThat(at(7_200, served(1), served(2))).isEmpty();
  }

  @Test
  void removedReplicaIsForgotten() {
    assertThat(at(0, served(1), served(2))).isEmpty();
    assertThat(at(9_000, leaderless(1), served(2))).isNotEmpty();
    assertThat(at(9_100, served(2))).isEmpty();
    assertThat(at(9_200, leaderless(1), served(2)))
        .as("recreated")
        .isEqualTo("has not caught up with shard 1");
  }

  @Test
  void longElectionTimeoutExtendsGracePeriod() {
    ReplicaReadiness slow = new ReplicaReadiness(Duration.ofSeconds(10));
    assertThat(slow.update(List.of(served(1)), 0)).isEmpty();
    assertThat(slow.update(List.of(leaderless(1)), Duration.ofSeconds(20).toNanos())).isEmpty();
    assertThat(slow.update(List.of(leaderless(1)), Duration.ofSeconds(21).toNanos()))
        .singleElement()
        .hasToString("no leader for shard 1 (for 21 s)");
  }
}
