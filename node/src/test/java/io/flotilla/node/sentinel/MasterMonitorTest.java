package io.flotilla.node.sentinel;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The named master changes when clients must leave it, and only then. */
final class MasterMonitorTest {
  private final MonitoredCluster cluster = new MonitoredCluster(FeatureLevel.PLAIN_CLIENTS);

  @BeforeEach
  void nameFirstMaster() {
    cluster.advance(1_000);
    assertThat(cluster.masters()).containsExactly(1, 1, 1);
  }

  @Test
  void masterDoesNotFollowLeadersOrLackOfSpace() {
    cluster.shardLeader = 3;
    cluster.metadataLeader = 3;
    cluster.fitness.put(1, LeaderFitness.LOW_ON_DISK);
    cluster.advance(10_000);

    assertThat(cluster.epoch()).isEqualTo(1);
  }

  @Test
  void masterThatIsSilentForASecondIsReplacedByTheShardLeader() {
    cluster.isolated.add(1);
    cluster.shardLeader = 3;
    cluster.advance(900);
    assertThat(cluster.epoch()).isEqualTo(1);

    cluster.advance(200);
    assertThat(cluster.masters()).containsExactly(1, 3, 3);

    cluster.isolated.clear();
    cluster.shardLeader = 1;
    cluster.advance(10_000);
    assertThat(cluster.masters())
        .as("the old master does not take over again")
        .containsExactly(3, 3, 3);
  }

  @Test
  void silenceCountsWhileIdleNodesDoNotTick() {
    cluster.isolated.add(1);
    cluster.skip(600);
    cluster.advance(300);
    assertThat(cluster.epoch()).isEqualTo(1);

    cluster.advance(100);

    assertThat(cluster.epoch()).isEqualTo(2);
  }

  @Test
  void newMetadataLeaderDoesNotWaitAnotherSecond() {
    cluster.isolated.add(1);
    cluster.metadataLeader = 0;
    cluster.advance(1_200);

    cluster.metadataLeader = 3;
    cluster.advance(200);

    assertThat(cluster.masters()).containsExactly(1, 2, 2);
  }

  @Test
  void pauseOfTheObserverIsNotSilenceOfTheMaster() {
    cluster.isolated.add(1);
    cluster.skip(60_000);
    cluster.advance(100);
    cluster.isolated.clear();
    cluster.advance(2_000);

    assertThat(cluster.epoch()).isEqualTo(1);
  }

  @Test
  void stoppingMasterIsReplacedAtOnce() {
    cluster.fitness.put(1, LeaderFitness.STOPPING);
    assertThat(cluster.monitor(1).awaitsSuccessor()).isTrue();
    cluster.advance(200);

    assertThat(cluster.masters()).containsExactly(2, 2, 2);
    assertThat(cluster.monitor(1).awaitsSuccessor()).isFalse();
  }

  @Test
  void masterWithAClosedPlainPortIsReplacedOnceAnotherIsOpen() {
    cluster.closedPorts.addAll(List.of(1, 2, 3));
    cluster.advance(10_000);
    assertThat(cluster.epoch()).isEqualTo(1);

    cluster.closedPorts.remove(3);
    cluster.advance(200);
    assertThat(cluster.masters()).containsExactly(3, 3, 3);
  }

  @Test
  void drainedNodeIsMasterOnlyIfNoOtherCanBe() {
    cluster.fitness.put(1, LeaderFitness.DRAINED);
    cluster.fitness.put(2, LeaderFitness.DRAINED);
    cluster.advance(200);
    assertThat(cluster.masters()).containsExactly(3, 3, 3);

    cluster.fitness.put(3, LeaderFitness.DRAINED);
    cluster.advance(2_000);
    assertThat(cluster.epoch()).isEqualTo(2);
    assertThat(cluster.monitor(1).failOver()).isEqualTo(MasterMonitor.Failover.NO_SUCCESSOR);

    cluster.fitness.put(3, LeaderFitness.STOPPING);
    cluster.advance(200);
    assertThat(cluster.masters()).containsExactly(1, 1, 1);
  }

  @Test
  void nodesWithoutMetadataLeaderNameASubstituteForADeadMaster() {
    cluster.metadataLeader = 0;
    cluster.isolated.add(1);
    cluster.shardLeader = 3;
    cluster.advance(3_000);
    assertThat(cluster.masters()).containsExactly(1, 3, 3);

    cluster.shardLeader = 2;
    cluster.advance(1_000);
    assertThat(cluster.masters()).containsExactly(1, 3, 3);
    assertThat(cluster.epoch()).isEqualTo(1);
  }

  @Test
  void isolatedNodeNamesNoSubstituteAndKnowsThatItIsCutOff() {
    cluster.isolated.add(3);
    cluster.advance(2_900);
    assertThat(cluster.monitor(3).view().isCutOff()).isFalse();
    assertThat(cluster.monitor(3).failOver()).isEqualTo(MasterMonitor.Failover.NO_SUCCESSOR);

    cluster.advance(10_000);
    assertThat(cluster.masters()).containsExactly(1, 1, 1);
    assertThat(cluster.monitor(3).view().isCutOff()).isTrue();
    assertThat(cluster.monitor(2).view().isCutOff()).isFalse();

    cluster.isolated.clear();
    cluster.advance(100);
    assertThat(cluster.monitor(3).view().isCutOff()).isFalse();
  }
}
