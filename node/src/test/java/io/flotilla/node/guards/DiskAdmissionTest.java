package io.flotilla.node.guards;

import static io.flotilla.node.guards.LeaderFitness.DRAINED;
import static io.flotilla.node.guards.LeaderFitness.FIT;
import static io.flotilla.node.guards.LeaderFitness.LOW_ON_DISK;
import static io.flotilla.node.guards.LeaderFitness.OUT_OF_DISK;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.DiskAdmission.LedShard;
import io.flotilla.node.guards.DiskAdmission.Voter;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** One full disk costs clients no write, and writes never fill the disks of a quorum. */
final class DiskAdmissionTest {
  private static final GroupId SHARD = new GroupId(new UUID(0, 1));
  private static final GroupId OTHER = new GroupId(new UUID(0, 2));
  private static final String NO_SUCCESSOR =
      "the disk of node n1 is nearly full and no replica with space can take over";

  private final DiskAdmission admission = new DiskAdmission("n1");

  /** A shard of three voters, of which those given are connected; the first is this node. */
  private static LedShard shard(GroupId group, LeaderFitness... connected) {
    List<Voter> voters = new ArrayList<>();
    for (LeaderFitness fitness : connected) {
      voters.add(
          new Voter(
              "n" + (voters.size() + 1),
              new HealthReport(fitness, fitness == OUT_OF_DISK, false, Set.of())));
    }
    return new LedShard(group, 3, voters);
  }

  @Test
  void leaderAcceptsWritesWhileItWaitsForASuccessor() {
    List<LedShard> led = List.of(shard(SHARD, OUT_OF_DISK, LOW_ON_DISK, FIT));
    admission.update(true, led, 0);
    admission.update(true, led, DiskAdmission.TRANSFER_GRACE.toNanos() - 1);
    assertThat(admission.rejection(SHARD)).isNull();
    admission.update(true, led, DiskAdmission.TRANSFER_GRACE.toNanos());
    assertThat(admission.rejection(SHARD)).isEqualTo(NO_SUCCESSOR);

    admission.update(true, List.of(), DiskAdmission.TRANSFER_GRACE.toNanos() + 1);
    assertThat(admission.rejection(null)).as("after the transfer").isNull();
    admission.update(true, led, DiskAdmission.TRANSFER_GRACE.toNanos() + 2);
    assertThat(admission.rejection(SHARD)).as("elected again").isNull();
  }

  @Test
  void onlyShardsWithoutSuccessorRejectWrites() {
    admission.update(
        true,
        List.of(shard(SHARD, LOW_ON_DISK, LOW_ON_DISK, DRAINED), shard(OTHER, LOW_ON_DISK, FIT)),
        0);
    assertThat(admission.rejection(SHARD)).isEqualTo(NO_SUCCESSOR);
    assertThat(admission.rejection(OTHER)).isNull();
    assertThat(admission.rejection(null)).isEqualTo(NO_SUCCESSOR);
  }

  @Test
  void leaderWithSpaceProtectsItsQuorum() {
    admission.update(false, List.of(shard(SHARD, FIT, LOW_ON_DISK, OUT_OF_DISK)), 0);
    assertThat(admission.rejection(SHARD)).isNull();
    admission.update(
        false,
        List.of(shard(SHARD, FIT, OUT_OF_DISK, OUT_OF_DISK), shard(OTHER, FIT, OUT_OF_DISK)),
        1);
    assertThat(admission.rejection(SHARD))
        .isEqualTo("no quorum of replicas has disk space (nearly full: n2, n3)");
    assertThat(admission.rejection(OTHER)).as("the third voter is down").isNotNull();
  }

  @Test
  void lostQuorumIsNotBlamedOnDisks() {
    admission.update(false, List.of(shard(SHARD, FIT)), 0);
    assertThat(admission.rejection(SHARD)).isNull();
  }
}
