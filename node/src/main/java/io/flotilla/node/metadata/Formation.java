package io.flotilla.node.metadata;

import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Setting;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.random.RandomGenerator;

/**
 * The plan by which empty nodes become a cluster: pure, but for the dice that draw its ids.
 *
 * <p>Slots are cut into as many ranges as there are shards, equal but for one. Replicas go round
 * the nodes, shard by shard, so that each node holds as many as any other, but for one; the first
 * replica of each shard is its preferred leader. The first three nodes (five from five nodes on)
 * vote on metadata, the others listen. Zones take turns in both.
 */
public final class Formation {
  private Formation() {}

  /** Voters of the metadata group in a cluster of five nodes or more: two may fail. */
  private static final int METADATA_VOTERS_LARGE = 5;

  /** Voters of the metadata group in smaller clusters: one may fail. */
  private static final int METADATA_VOTERS_SMALL = 3;

  /** Replicas of each shard unless the settings say otherwise. */
  private static final int DEFAULT_REPLICAS = 3;

  /**
   * What a cluster that is formed now has set. The defaults are those of clusters that were formed
   * before there was such a setting, and go on as they were.
   */
  static final List<Setting> FIRST_SETTINGS =
      List.of(
          Setting.newBuilder().setName("protected-mode").setValue("yes").build(),
          Setting.newBuilder().setName("flotilla-rebuild-after").setValue("1800").build());

  /**
   * A plan for these nodes, in this order. The cluster begins at the newest feature level that all
   * of them know.
   *
   * @param shards 0: one per node
   * @param replicas 0: three, or all nodes where there are fewer
   */
  public static FormationPlan plan(
      List<Node> nodes, int shards, int replicas, RandomGenerator dice) {
    int shardCount = shards == 0 ? nodes.size() : shards;
    int replicaCount = Math.min(nodes.size(), replicas == 0 ? DEFAULT_REPLICAS : replicas);
    List<Node> ring = ring(nodes);
    List<String> voters = spread(ring, 0, metadataVoters(nodes.size()));
    FormCluster.Builder cluster =
        FormCluster.newBuilder()
            .setClusterId(id(dice))
            .setHashKey0(dice.nextLong())
            .setHashKey1(dice.nextLong())
            .setFeatureLevel(nodes.stream().mapToInt(Node::getFeatureLevel).min().orElseThrow());
    nodes.forEach(
        node -> cluster.addNodes(node.toBuilder().setMetadataVoter(voters.contains(node.getId()))));
    for (int s = 0; s < shardCount; s++) {
      cluster.addShards(newShard(s, spread(ring, s, replicaCount), dice));
      int first = (int) ((long) MetadataLimits.SLOTS * s / shardCount);
      int last = (int) ((long) MetadataLimits.SLOTS * (s + 1) / shardCount) - 1;
      cluster.addSlots(
          OwnedSlots.newBuilder()
              .setRange(SlotRange.newBuilder().setFirst(first).setLast(last))
              .setShardNumber(s));
    }
    return FormationPlan.newBuilder()
        .setMetadataGroupId(new UUID(dice.nextLong(), dice.nextLong()).toString())
        .setCluster(cluster)
        .build();
  }

  /** How many of so many nodes vote in the metadata group. */
  public static int metadataVoters(int nodes) {
    return nodes >= METADATA_VOTERS_LARGE
        ? METADATA_VOTERS_LARGE
        : Math.min(METADATA_VOTERS_SMALL, nodes);
  }

  /** A shard under new names, to be led by its first replica. */
  public static Shard.Builder newShard(int number, List<String> replicas, RandomGenerator dice) {
    return Shard.newBuilder()
        .setId(id(dice))
        .setNumber(number)
        .setGroupId(new UUID(dice.nextLong(), dice.nextLong()).toString())
        .addAllReplicas(replicas)
        .setPreferredLeader(replicas.getFirst());
  }

  /** The first node of each zone, then the second of each, and so on. */
  private static List<Node> ring(List<Node> nodes) {
    Map<String, Integer> seen = new HashMap<>();
    Map<Integer, List<Node>> rounds = new TreeMap<>();
    nodes.forEach(node ->
        rounds
            .computeIfAbsent(
                seen.merge(node.getZone(), 1, Integer::sum), round -> new ArrayList<>())
            .add(node));
    return rounds.values().stream().flatMap(List::stream).toList();
  }

  private static List<String> spread(List<Node> ring, int from, int count) {
    List<Node> turned = new ArrayList<>(ring);
    Collections.rotate(turned, -from);
    return ring(turned).stream().limit(count).map(Node::getId).toList();
  }

  private static String id(RandomGenerator dice) {
    byte[] bytes = new byte[20];
    dice.nextBytes(bytes);
    return HexFormat.of().formatHex(bytes);
  }
}
