package io.flotilla.node.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.Reshaping;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.bytes.HashSlot;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A plan, and thus a dry run, is rejected if its data does not fit or a cache would evict. */
final class PlanCapacityTest {
  private static final long MIB = 1 << 20;

  @Test
  void largeSlotNeedsMemoryForASecondCopy() {
    PlacedCluster cluster = new PlacedCluster(1, "aaa", 2, 3);
    cluster.slotBytes = slot -> slot == 15360 ? 176 * MIB : 0;
    setFreeMemory(cluster, 120 * MIB);

    assertThatThrownBy(() -> removeLastShard(cluster))
        .hasMessageContaining("has 120 MiB free, but the slots need 176 MiB");
    assertThatThrownBy(() -> addShard(cluster)).hasMessageContaining("need 176 MiB");

    setFreeMemory(cluster, 180 * MIB);
    cluster.run(removeLastShard(cluster));
  }

  @Test
  void smallSlotsNeedMemoryForOneBatch() {
    PlacedCluster cluster = new PlacedCluster(1, "aaa", 2, 3);
    cluster.slotBytes = slot -> MIB;
    setFreeMemory(cluster, 31 * MIB);
    assertThatThrownBy(() -> removeLastShard(cluster)).hasMessageContaining("need 32 MiB");

    setFreeMemory(cluster, 32 * MIB);
    cluster.run(removeLastShard(cluster));
  }

  @Test
  void rebalanceNeedsMemoryOnTheDestination() {
    PlacedCluster cluster = new PlacedCluster(1, "aa", 2, 1);
    cluster.slotBytes = slot -> slot < 400 ? MIB : 0;
    setFreeMemory(cluster, 100 * MIB);

    assertThatThrownBy(() -> cluster.planner(Measure.MEASURE_BYTES).rebalance(0, Long.MAX_VALUE))
        .hasMessageContaining("has 100 MiB free");
  }

  @Test
  void slotsNeedMemoryForTheirHeapBound() {
    PlacedCluster cluster = new PlacedCluster(1, "aa", 2, 1);
    cluster.slotBytes = slot -> slot < 8192 ? 0 : 100 * MIB / 8192;
    cluster.heapFactor = 2;

    setFreeMemory(cluster, 150 * MIB);
    assertThatThrownBy(() -> removeLastShard(cluster))
        .hasMessageContaining("has 150 MiB free, but the slots need 200 MiB");

    setFreeMemory(cluster, 200 * MIB);
    cluster.run(removeLastShard(cluster));
  }

  @Test
  void replicaNeedsMemoryForItsHeapBound() {
    PlacedCluster cluster = new PlacedCluster(1, "aa", 1, 1);
    cluster.slotBytes = slot -> slot == 0 ? 100 * MIB : 0;
    cluster.heapFactor = 2;

    setFreeMemory(cluster, 150 * MIB);
    assertThatThrownBy(() -> cluster.planner().rebalance(2, Long.MAX_VALUE))
        .hasMessageContaining("memory");

    setFreeMemory(cluster, 250 * MIB);
    cluster.run(cluster.planner().rebalance(2, Long.MAX_VALUE));
  }

  @Test
  void mergeThatWouldEvictIsRejected() {
    PlacedCluster cluster = cache("aa", 2, 1);
    cluster.slotBytes = slot -> slot % 8192 == 0 ? 700 * MIB : 0;

    assertThatThrownBy(() -> removeLastShard(cluster))
        .hasMessageContaining("would evict about 376 MiB");
  }

  @Test
  void newShardThatWouldReduceTheShareOfALargeDatabaseIsRejected() {
    PlacedCluster cluster = cache("aaaa", 1, 3);
    cluster.slotBytes = slot -> slot == 8192 ? 900 * MIB : 0;

    assertThatThrownBy(() -> addShard(cluster)).hasMessageContaining("would evict");
  }

  @Test
  void moreReplicasThatWouldEvictAreRejected() {
    PlacedCluster cluster = cache("aa", 2, 1);
    cluster.slotBytes = slot -> 2000 * MIB / HashSlot.COUNT;

    assertThatThrownBy(() -> cluster.planner().rebalance(2, Long.MAX_VALUE))
        .hasMessageContaining("would evict");
  }

  @Test
  void fullCacheCanChangeItsShardsGrowAndLoseANode() {
    PlacedCluster cluster = cache("aaa", 3, 3);
    cluster.slotBytes = slot -> 1024 * MIB / HashSlot.COUNT;
    cluster.run(addShard(cluster));
    cluster.run(removeLastShard(cluster));

    for (int nodes : List.of(4, 5, 6)) {
      Node added = cluster.start("a");
      cluster.run(cluster.planner().addNodes(List.of(added), false, 0));
      cluster.slotBytes = slot -> 1024 * MIB * nodes / 3 / HashSlot.COUNT;
    }
    cluster.run(cluster.planner().removeNode(cluster.member(6).node, false));

    assertThat(cluster.metadata().getNodesCount()).isEqualTo(5);
  }

  private static PlacedCluster cache(String zones, int shards, int replicas) {
    PlacedCluster cluster = new PlacedCluster(1, zones, shards, replicas);
    set(cluster, "maxmemory", "" + 1024 * MIB);
    set(cluster, "maxmemory-policy", "allkeys-lru");
    return cluster;
  }

  private static void set(PlacedCluster cluster, String name, String value) {
    cluster.change(
        MetadataEntry.newBuilder()
            .setPutSetting(PutSetting.newBuilder().setName(name).setValue(value))
            .build());
  }

  private static void setFreeMemory(PlacedCluster cluster, long bytes) {
    cluster.members.values().forEach(each -> each.freeBytes = bytes);
  }

  private static Reshaping addShard(PlacedCluster cluster) {
    return cluster.planner().addShard(cluster.metadata().getShardsList());
  }

  private static Reshaping removeLastShard(PlacedCluster cluster) {
    List<Shard> shards = cluster.metadata().getShardsList();
    return cluster.planner().removeShard(shards.getLast(), shards);
  }
}
