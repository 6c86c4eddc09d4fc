package io.flotilla.node.metadata;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.SlotRange;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Setting;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Converts the metadata state into the {@link ClusterView} that the node's other packages read. */
public final class ClusterViewBuilder {
  private ClusterViewBuilder() {}

  /** Returns the view of a state. */
  public static ClusterView of(MetadataState state) {
    if (state.getClusterId().isEmpty()) {
      return ClusterView.EMPTY;
    }
    SortedMap<String, String> settings = new TreeMap<>();
    for (Setting setting : state.getSettingsList()) {
      settings.put(setting.getName(), setting.getValue());
    }
    ClusterView.Builder b =
        new ClusterView.Builder()
            .clusterId(state.getClusterId())
            .version(state.getVersion())
            .epoch(state.getEpoch())
            .featureLevel(state.getFeatureLevel())
            .namedMaster(
                nodeId(state.getNamedMaster().getNode()), state.getNamedMaster().getEpoch())
            .settings(
                new ClusterView.Settings(
                    state.getSettingsVersion(), Collections.unmodifiableSortedMap(settings)));
    state.getNodesList().forEach(n -> b.node(node(n)));

    Map<Integer, List<SlotRange>> slots = new HashMap<>();
    for (OwnedSlots owned : state.getSlotsList()) {
      add(
          slots.computeIfAbsent(owned.getShardNumber(), s -> new ArrayList<>()),
          new SlotRange(owned.getRange().getFirst(), owned.getRange().getLast()));
    }
    for (Shard shard : state.getShardsList()) {
      b.shard(
          new ClusterView.Shard(
              new ShardId(shard.getId()),
              shard.getNumber(),
              group(shard),
              shard.getReplicasList().stream().map(NodeId::new).toList(),
              nodeId(shard.getPreferredLeader()),
              nodeId(shard.getLeader()),
              shard.getEpoch(),
              List.copyOf(slots.getOrDefault(shard.getNumber(), List.of()))));
    }
    state.getRemovedShardsList().forEach(shard -> b.removedShard(new ShardId(shard.getId())));
    b.movingSlots(state.getMigrationsCount() > 0);
    b.slotsEpoch(state.getSlotsList().stream().mapToLong(OwnedSlots::getEpoch).max().orElse(0));
    return b.build();
  }

  /** Ranges arrive in order and are also split by epoch; merges adjacent ranges of one owner. */
  private static void add(List<SlotRange> ranges, SlotRange next) {
    if (!ranges.isEmpty() && ranges.getLast().last() + 1 == next.first()) {
      next = new SlotRange(ranges.removeLast().first(), next.last());
    }
    ranges.add(next);
  }

  /** Converts a node to its view type. */
  public static ClusterView.Node node(Node n) {
    return new ClusterView.Node(
        new NodeId(n.getId()),
        n.getName(),
        endpoint(n.getClient()),
        endpoint(n.getRaft()),
        endpoint(n.getPeer()),
        endpoint(n.getAdmin()),
        endpoint(n.getHttp()),
        n.getFeatureLevel(),
        n.getMetadataVoter(),
        n.hasPlain() ? endpoint(n.getPlain()) : null,
        n.hasSentinel() ? endpoint(n.getSentinel()) : null,
        n.hasReplica() ? endpoint(n.getReplica()) : null);
  }

  /** A shard's Raft group. */
  public static GroupId group(Shard shard) {
    return new GroupId(UUID.fromString(shard.getGroupId()));
  }

  /** Converts an endpoint to its view type. */
  public static Endpoint endpoint(io.flotilla.proto.metadata.Endpoint e) {
    return new Endpoint(e.getHost(), e.getPort());
  }

  /** Converts an endpoint to its protobuf type. */
  public static io.flotilla.proto.metadata.Endpoint message(Endpoint e) {
    return io.flotilla.proto.metadata.Endpoint.newBuilder()
        .setHost(e.host())
        .setPort(e.port())
        .build();
  }

  private static @Nullable NodeId nodeId(String hex) {
    return hex.isEmpty() ? null : new NodeId(hex);
  }
}
