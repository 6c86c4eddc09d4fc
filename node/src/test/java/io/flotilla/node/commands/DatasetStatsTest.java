package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.commands.NodeInfo.Replica;
import io.flotilla.node.session.TestNode;
import io.flotilla.statemachine.apply.ShardStats;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.ids.ShardId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The used memory that INFO reports at the plain port. */
final class DatasetStatsTest {
  /** The total that {@link TestNode} reports, so the replicas of each answer add up to it. */
  private static final long NODE_BYTES = 1000;

  @AutoClose private final TestNode node = TestNode.leading(1);

  @Test
  void includesWritesThatFollowersHaveNotApplied() {
    var first = answer(leader(0, 700), follower(1, 300));
    var second = answer(follower(0, 400), leader(1, 600));

    assertThat(usedBytes(List.of(first, second))).isEqualTo(700 + 600);
  }

  @Test
  void excludesDeletedKeysThatFollowersStillHold() {
    var first = answer(leader(0, 10), follower(1, 990));
    var second = answer(follower(0, 980), leader(1, 20));

    assertThat(usedBytes(List.of(first, second))).isEqualTo(10 + 20);
  }

  @Test
  void coversOnlyTheShardsOfTheFullestLeader() {
    var first = answer(leader(0, 700), follower(1, 300));
    var second = answer(leader(1, 600), leader(2, 400));
    var withoutLeaders = answer(follower(0, 400), follower(1, 300), follower(2, 300));

    assertThat(usedBytes(List.of(first, second, withoutLeaders))).isEqualTo(700 + 600);
  }

  @Test
  void isTheNodesOwnTotalIfOneLeaderOmitsItsSize() {
    var first = answer(leader(0, 700), follower(1, 300));
    var older = new ArrayList<>(answer(leader(1, NODE_BYTES)));
    int sizeLength = new ByteSink(16).signed(NODE_BYTES).toByteArray().length;
    older.set(1, Arrays.copyOf(older.get(1), older.get(1).length - sizeLength));

    assertThat(usedBytes(List.of(first, older))).isEqualTo(NODE_BYTES);
  }

  private List<byte[]> answer(Replica... replicas) {
    return DatasetStats.answer(node, List.of(replicas));
  }

  private static long usedBytes(List<List<byte[]>> answers) {
    return DatasetStats.ofCluster(answers, UnaryOperator.identity()).usedBytes();
  }

  private static Replica leader(int shard, long bytes) {
    return new Replica(id(shard), shard, true, 1, 10, 10, ShardStats.NONE, bytes);
  }

  private static Replica follower(int shard, long bytes) {
    return new Replica(id(shard), shard, false, 1, 9, 9, ShardStats.NONE, bytes);
  }

  private static ShardId id(int shard) {
    return new ShardId(Integer.toString(shard).repeat(40));
  }
}
