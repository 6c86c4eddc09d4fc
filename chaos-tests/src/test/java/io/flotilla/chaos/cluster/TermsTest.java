package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.ClusterStatus;
import org.junit.jupiter.api.Test;

final class TermsTest {
  private static ClusterStatus status(long metadataTerm, long shardTerm, String leader) {
    ClusterStatus.Builder status = ClusterStatus.newBuilder();
    status.getMetadataBuilder().setGroupId("metadata").setTerm(metadataTerm);
    status
        .addShardsBuilder()
        .setPreferredLeaderId("preferred")
        .getGroupBuilder()
        .setGroupId("shard")
        .setTerm(shardTerm)
        .setLeaderId(leader);
    return status.build();
  }

  @Test
  void onlyATransferToThePreferredLeaderIsPlanned() {
    assertThat(Terms.unplannedElections(status(1, 4, "other"), status(1, 5, "preferred"))).isZero();
    assertThat(Terms.unplannedElections(status(1, 4, "other"), status(1, 6, "preferred"))).isOne();
    assertThat(Terms.unplannedElections(status(1, 4, "other"), status(1, 5, "other"))).isOne();
    assertThat(Terms.unplannedElections(status(1, 4, "preferred"), status(1, 5, "preferred")))
        .isOne();
    assertThat(Terms.unplannedElections(status(1, 4, "preferred"), status(2, 4, "preferred")))
        .isOne();
  }
}
