package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ShardSize;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.metadata.ShardId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * Leaders that never speak of it must together keep each node within one limit, and waste none of
 * it.
 */
final class DataLimitTest {
  private static final long MAX = 900;

  record Size(long bytes, boolean canEvict, boolean isCurrent) implements ShardSize {}

  private final Map<GroupId, Size> sizes = new HashMap<>();
  private ClusterView view = view(2, "allkeys-lru", "abc", "abc", "abc");
  private final DataLimit limit =
      new DataLimit(node('a'), () -> view, sizes::get, node -> 200 << 20, 32 << 20);

  static NodeId node(int letter) {
    return new NodeId(Character.toString(letter).repeat(40));
  }

  static GroupId shard(int number) {
    return new GroupId(new UUID(0, number));
  }

  /** A cluster whose shards are on the nodes of these letters; the first three have slots. */
  private static ClusterView view(int level, String policy, String... shards) {
    return view(level, MAX, policy, shards);
  }

  static ClusterView view(int level, long max, String policy, String... shards) {
    ClusterView.Builder view =
        new ClusterView.Builder()
            .featureLevel(level)
            .settings(
                new ClusterView.Settings(
                    1, new TreeMap<>(Map.of("maxmemory", "" + max, "maxmemory-policy", policy))));
    for (int i = 0; i < shards.length; i++) {
      List<NodeId> nodes = shards[i].chars().mapToObj(DataLimitTest::node).toList();
      view.shard(
          new ClusterView.Shard(
              new ShardId("%040x".formatted(i)),
              i,
              shard(i),
              nodes,
              null,
              null,
              1,
              i < 3 ? List.of(new ClusterView.SlotRange(i, i)) : List.of()));
    }
    return view.build();
  }

  private void holds(int number, long bytes, boolean canEvict) {
    sizes.put(shard(number), new Size(bytes, canEvict, true));
  }

  @Test
  void aShardBorrowsWhatOthersLeaveAndGivesItBack() {
    holds(0, 880, true);
    holds(1, 10, false);
    holds(2, 10, false);
    assertThat(limit.allowance(shard(0), MAX)).isEqualTo(880);
    holds(1, 200, true);
    assertThat(limit.allowance(shard(1), MAX)).isEqualTo(300);
    assertThat(limit.allowance(shard(0), MAX)).isEqualTo(690);
    assertThat(limit.isFull()).isFalse();
  }

  @Test
  void othersMakeRoomForWhatCannotGoUntilThereIsNone() {
    holds(0, 700, false);
    holds(1, 110, true);
    holds(2, 110, true);
    assertThat(limit.allowance(shard(1), MAX)).isEqualTo(100);
    assertThat(limit.isFull()).isFalse();
    holds(0, 901, false);
    assertThat(limit.isFull()).isTrue();
  }

  @Test
  void writesEndWhereNobodyMakesRoom() {
    holds(0, 450, false);
    holds(1, 300, true);
    holds(2, 300, true);
    assertThat(limit.isFull()).isTrue();
  }

  @Test
  void nothingIsBorrowedOnANodeWhoseOtherShardsAreNotKnownHere() {
    view = view(2, "allkeys-lru", "abc", "bde", "bde");
    assertThat(limit.allowance(shard(0), MAX)).isEqualTo(300);
  }

  @Test
  void aReplicaThatReplaysItsPastCostsNobodyAKey() {
    sizes.put(shard(1), new Size(5000, false, false));
    assertThat(limit.allowance(shard(0), MAX)).isEqualTo(MAX);
    assertThat(limit.isFull()).isFalse();
  }

  @Test
  void aCacheFitsItsHeapBesideTheLogsWhateverMaxmemorySays() {
    assertThat(limit.allowance(shard(0), Long.MAX_VALUE)).isBetween(40L << 20, 50L << 20);
    assertThat(limit.isBoundedCache()).isTrue();
    holds(0, 100 << 20, false);
    assertThat(limit.isBoundedCache()).isFalse();
  }

  /** A full cache lost a quarter of its keys when a node was added. */
  @Test
  void aNewShardWithoutSlotsTakesNobodysPart() {
    view = view(2, "allkeys-lru", "abc", "abc", "abc", "bcd");
    holds(1, MAX / 3, true);
    holds(2, MAX / 3, true);
    assertThat(limit.allowance(shard(0), MAX)).isEqualTo(MAX / 3);
  }
}
