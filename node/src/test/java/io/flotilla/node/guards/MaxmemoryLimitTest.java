package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * Without coordinating, leaders must together keep each node within the limit and leave none of it
 * unused.
 */
final class MaxmemoryLimitTest {
  private static final long MAX = 900;

  record Size(
      long bytes,
      boolean canEvict,
      boolean isCurrent,
      long copyBytes,
      long reservedBytes,
      long lockedGrowthBytes)
      implements ShardSize {
    Size(long bytes, boolean canEvict, boolean isCurrent, long copyBytes) {
      this(bytes, canEvict, isCurrent, copyBytes, 0, 0);
    }

    Size(long bytes, boolean canEvict, boolean isCurrent) {
      this(bytes, canEvict, isCurrent, 0);
    }
  }

  private final Map<GroupId, Size> sizes = new HashMap<>();
  private ClusterView view = view(2, "allkeys-lru", "abc", "abc", "abc");
  private final MaxmemoryLimit limit =
      new MaxmemoryLimit(
          node('a'), () -> view, sizes::get, node -> 200 << 20, node -> 1 << 20, 32 << 20);

  static NodeId node(int letter) {
    return new NodeId(Character.toString(letter).repeat(40));
  }

  static GroupId shard(int number) {
    return new GroupId(new UUID(0, number));
  }

  /**
   * Builds a cluster whose shards are on the nodes with the given letters; the first three shards
   * own slots.
   */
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
      List<NodeId> nodes = shards[i].chars().mapToObj(MaxmemoryLimitTest::node).toList();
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

  private void setSize(int number, long bytes, boolean canEvict) {
    sizes.put(shard(number), new Size(bytes, canEvict, true));
  }

  @Test
  void shardBorrowsUnusedMemoryAndReturnsIt() {
    setSize(0, 880, true);
    setSize(1, 10, false);
    setSize(2, 10, false);
    assertThat(limit.quotaBytes(shard(0), MAX)).isEqualTo(880);
    setSize(1, 200, true);
    assertThat(limit.quotaBytes(shard(1), MAX)).isEqualTo(300);
    assertThat(limit.quotaBytes(shard(0), MAX)).isEqualTo(690);
    assertThat(limit.isFull()).isFalse();
  }

  @Test
  void otherShardsEvictForUnevictableShardUntilFull() {
    setSize(0, 700, false);
    setSize(1, 110, true);
    setSize(2, 110, true);
    assertThat(limit.quotaBytes(shard(1), MAX)).isEqualTo(100);
    assertThat(limit.isFull()).isFalse();
    setSize(0, 901, false);
    assertThat(limit.isFull()).isTrue();
  }

  @Test
  void writesAreRejectedWhenOtherLeadersDoNotEvict() {
    setSize(0, 450, false);
    setSize(1, 300, true);
    setSize(2, 300, true);
    assertThat(limit.isFull()).isTrue();
  }

  @Test
  void noBorrowingWhenOtherShardSizesAreUnknown() {
    view = view(2, "allkeys-lru", "abc", "bde", "bde");
    assertThat(limit.quotaBytes(shard(0), MAX)).isEqualTo(300);
  }

  @Test
  void replayingReplicaCausesNoEviction() {
    sizes.put(shard(1), new Size(5000, false, false));
    assertThat(limit.quotaBytes(shard(0), MAX)).isEqualTo(MAX);
    assertThat(limit.isFull()).isFalse();
  }

  @Test
  void cacheFitsHeapRegardlessOfMaxmemory() {
    assertThat(limit.quotaBytes(shard(0), Long.MAX_VALUE)).isBetween(40L << 20, 50L << 20);
    assertThat(limit.isBoundedCache()).isTrue();
    setSize(0, 100 << 20, false);
    assertThat(limit.isBoundedCache()).isFalse();
  }

  /** Regression: a full cache lost a quarter of its keys when a node was added. */
  @Test
  void shardWithoutSlotsGetsNoShare() {
    view = view(2, "allkeys-lru", "abc", "abc", "abc", "bcd");
    setSize(1, MAX / 3, true);
    setSize(2, MAX / 3, true);
    assertThat(limit.quotaBytes(shard(0), MAX)).isEqualTo(MAX / 3);
  }
}
