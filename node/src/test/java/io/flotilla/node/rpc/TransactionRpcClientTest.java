package io.flotilla.node.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionReport;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The nodes' reports are merged, and decide whether a shard may be removed. */
final class TransactionRpcClientTest {
  private static ShardTransactions.Builder shard(int number) {
    return ShardTransactions.newBuilder().setNumber(number);
  }

  private static TransactionReport.Builder report(ShardTransactions.Builder... shards) {
    TransactionReport.Builder report = TransactionReport.newBuilder();
    List.of(shards).forEach(report::addShards);
    return report;
  }

  private static boolean isFirstRemovable(ShardTransactions.Builder... shards) {
    return TransactionRpcClient.isRemovable(report(shards).build(), 0);
  }

  @Test
  void newestLeaderReportsAShardAndMissingFiguresAreMarked() {
    MetadataState.Builder state = MetadataState.newBuilder();
    List.of("n1", "n2", "n3").forEach(name -> state.addNodesBuilder().setId(name).setName(name));
    List.of(4, 0).forEach(number -> state.addShardsBuilder().setNumber(number));
    Map<String, TransactionReport> byNode =
        Map.of(
            "n1", report(shard(0).setTerm(3).setOpen(1)).setCommits(1).setRetries(2).build(),
            "n2", report(shard(0).setTerm(2).setOpen(9)).setCommits(4).setResolutions(8).build());

    assertThat(TransactionRpcClient.merge(state.build(), byNode))
        .isEqualTo(
            report(shard(0).setTerm(3).setOpen(1), shard(4).setUnknown(true))
                .setCommits(5)
                .setRetries(2)
                .setResolutions(8)
                .addUnreachableNodes("n3")
                .build());
  }

  @Test
  void removalWaitsForTheShardsLocksAndRecords() {
    assertThat(isFirstRemovable(shard(0), shard(1).setUnknown(true))).isTrue();
    assertThat(isFirstRemovable(shard(0).setOpen(1), shard(1))).isFalse();
    assertThat(isFirstRemovable(shard(0).setCommitRecords(1), shard(1))).isFalse();
  }

  @Test
  void shardWithoutQuorumIsRemovableIfNoLockAwaitsItsDecision() {
    ShardTransactions.Builder lost = shard(0).setUnknown(true);

    assertThat(isFirstRemovable(lost, shard(1).setOpen(1).addHomeShards(1))).isTrue();
    assertThat(isFirstRemovable(lost, shard(1).setOpen(1).addHomeShards(0))).isFalse();
    assertThat(isFirstRemovable(lost, shard(1).setUnknown(true))).isFalse();
  }
}
