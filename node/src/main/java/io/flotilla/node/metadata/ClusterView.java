package io.flotilla.node.metadata;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Snapshot of the cluster at one index of the metadata log: nodes, shards, and the owner of each
 * slot.
 *
 * <p>Immutable, so a router uses one view throughout and never sees a partial change; a newer view
 * has a higher {@link #version}. A view may be stale when used, which is safe because each shard's
 * state machine checks slot ownership again at apply (docs/internals/cluster.md#metadata-group).
 * The view does not determine leadership: {@link Shard#recordedLeader} is the leader recorded after
 * the last failover, for the reported epoch; {@link LeaderHints} is more current.
 *
 * <p>The slot map is a 32 KiB array of shard numbers, shared by all views published between two
 * ownership changes.
 */
public final class ClusterView {
  /** Redis Cluster's number of slots. */
  public static final int SLOTS = 16384;

  /** In the slot map: no shard owns the slot. */
  private static final short UNASSIGNED = -1;

  /** The view before any metadata has been applied. */
  public static final ClusterView EMPTY = new Builder().build();

  private final String clusterId;
  private final long version;
  private final long epoch;
  private final int featureLevel;
  private final SortedMap<NodeId, Node> nodes;
  private final List<Shard> shards;
  private final Map<GroupId, Shard> shardsByGroup;
  private final Map<ShardId, Shard> shardsById;
  private final short[] owners;
  private final long slotsEpoch;
  private final Settings settings;
  private final List<Shard> shardsWithSlots;
  private final boolean split;
  private final boolean crossSlot;
  private final boolean undeclaredKeys;
  private final boolean linearizableReplicaReads;
  private final boolean movingSlots;
  private final Set<ShardId> removedShards;
  private final boolean plainPorts;
  private final @Nullable NodeId namedMaster;
  private final long namedMasterEpoch;

  private ClusterView(Builder b) {
    this.clusterId = b.clusterId;
    this.version = b.version;
    this.epoch = b.epoch;
    this.featureLevel = b.featureLevel;
    this.nodes = Collections.unmodifiableSortedMap(new TreeMap<>(b.nodes));
    this.slotsEpoch = b.slotsEpoch;
    this.settings = b.settings;
    List<Shard> ordered = new ArrayList<>(b.shards);
    ordered.sort((x, y) -> Integer.compare(x.number(), y.number()));
    this.shards = List.copyOf(ordered);
    this.shardsWithSlots = shards.stream().filter(shard -> !shard.slots().isEmpty()).toList();
    this.split =
        shardsWithSlots.size() > 1
            || ClusterSettings.PLAIN_SPLIT.in(settings.values(), featureLevel);
    boolean transactions = featureLevel >= FeatureLevel.CROSS_SHARD_TRANSACTIONS;
    this.crossSlot = transactions && ClusterSettings.CROSS_SLOT.in(settings.values(), featureLevel);
    this.undeclaredKeys =
        transactions && ClusterSettings.UNDECLARED_KEYS.in(settings.values(), featureLevel);
    this.linearizableReplicaReads =
        ClusterSettings.REPLICA_READS.in(settings.values(), featureLevel).equals("linearizable");
    this.movingSlots = b.movingSlots;
    this.removedShards = Set.copyOf(b.removedShards);
    this.plainPorts =
        featureLevel >= FeatureLevel.PLAIN_CLIENTS
            && nodes.values().stream().anyMatch(node -> node.plain() != null);
    this.namedMaster = b.namedMaster;
    this.namedMasterEpoch = b.namedMasterEpoch;
    this.shardsByGroup = new HashMap<>();
    this.shardsById = new HashMap<>();
    this.owners = new short[SLOTS];
    Arrays.fill(owners, UNASSIGNED);
    for (int i = 0; i < shards.size(); i++) {
      Shard shard = shards.get(i);
      shardsByGroup.put(shard.group(), shard);
      shardsById.put(shard.id(), shard);
      for (SlotRange range : shard.slots()) {
        Arrays.fill(owners, range.first(), range.last() + 1, (short) i);
      }
    }
  }

  /** The cluster's id, 40 hexadecimal digits; empty in {@link #EMPTY}. */
  public String clusterId() {
    return clusterId;
  }

  /** The index of the metadata entry that produced this view; monotonic. 0 in {@link #EMPTY}. */
  public long version() {
    return version;
  }

  /** The cluster's current epoch; monotonic. */
  public long epoch() {
    return epoch;
  }

  /** The feature level that all nodes have reached and the cluster has switched to. */
  public int featureLevel() {
    return featureLevel;
  }

  /** All nodes that belong to the cluster, by id. */
  public SortedMap<NodeId, Node> nodes() {
    return nodes;
  }

  /** The node with this id, if it belongs to the cluster. */
  public @Nullable Node node(NodeId id) {
    return nodes.get(id);
  }

  /** Whether the node is known to support only the first level, without progress reports. */
  public boolean runsFirstLevel(NodeId id) {
    Node node = nodes.get(id);
    return node != null && node.featureLevel() < FeatureLevel.PROGRESS_REPORTS;
  }

  /** All shards, by number. */
  public List<Shard> shards() {
    return shards;
  }

  /** The shards that own at least one slot, by number. */
  public List<Shard> shardsWithSlots() {
    return shardsWithSlots;
  }

  /** Whether database 0 is on several shards, or plain clients are served as if it were. */
  public boolean isSplit() {
    return split;
  }

  /** Whether plain clients' requests may need a coordinator. */
  public boolean coordinatesRequests() {
    return split && featureLevel >= FeatureLevel.CROSS_SHARD_TRANSACTIONS;
  }

  /** Whether requests at the cluster port may span slots. */
  public boolean allowsCrossSlot() {
    return crossSlot;
  }

  /** Whether every plain client's script in database 0 may use keys on any shard. */
  public boolean allowsUndeclaredKeys() {
    return undeclaredKeys;
  }

  /** Whether reads on READONLY connections must be as fresh as the leader's. */
  public boolean hasLinearizableReplicaReads() {
    return linearizableReplicaReads;
  }

  /** Whether slots are being moved between shards. */
  public boolean hasMovingSlots() {
    return movingSlots;
  }

  /** Whether the shard has been removed. One that is merely unknown may be newer than this view. */
  public boolean wasRemoved(ShardId id) {
    return removedShards.contains(id);
  }

  /** Whether any node has a plain port. Always false below the feature level of plain clients. */
  public boolean hasPlainPorts() {
    return plainPorts;
  }

  /** The node recorded as the master for Sentinel clients; null if there is none or it has left. */
  public @Nullable Node namedMaster() {
    return namedMaster == null ? null : nodes.get(namedMaster);
  }

  /** The number of times that a master has been named. */
  public long namedMasterEpoch() {
    return namedMasterEpoch;
  }

  /** The shard that owns the slot; null if none does. */
  public @Nullable Shard shardOf(int slot) {
    short at = owners[slot];
    return at == UNASSIGNED ? null : shards.get(at);
  }

  /** The shard with this Raft group. */
  public @Nullable Shard shard(GroupId group) {
    return shardsByGroup.get(group);
  }

  /** The shard with this id. */
  public @Nullable Shard shard(ShardId id) {
    return shardsById.get(id);
  }

  /** The shards of which the node is a replica, by number. */
  public List<Shard> shardsOn(NodeId node) {
    return shards.stream().filter(s -> s.replicas().contains(node)).toList();
  }

  /** The epoch at which a slot last changed its owner. */
  public long slotsEpoch() {
    return slotsEpoch;
  }

  /** How many slots have an owner. */
  public int slotsAssigned() {
    return shards.stream()
        .flatMap(s -> s.slots().stream())
        .mapToInt(r -> r.last() - r.first() + 1)
        .sum();
  }

  /** Whether {@code notify-keyspace-events} is set. */
  public boolean notifiesKeyspaceEvents() {
    return !settings.values().getOrDefault(ClusterSettings.NOTIFICATIONS.name(), "").isEmpty();
  }

  /** The cluster's settings. */
  public Settings settings() {
    return settings;
  }

  /** A listening address: a host name or IP address as clients should use it, and a port. */
  public record Endpoint(String host, int port) {
    @Override
    public String toString() {
      return host.indexOf(':') >= 0 ? "[" + host + "]:" + port : host + ":" + port;
    }
  }

  /**
   * A cluster node.
   *
   * @param name human-readable name, unique in the cluster
   * @param client where Redis clients connect
   * @param raft where Ratis listens
   * @param peer where other nodes' frames arrive
   * @param admin the admin gRPC service
   * @param http metrics and health
   * @param featureLevel the highest level that the node's version supports
   * @param metadataVoter whether it votes in the metadata group; all other nodes are listeners
   * @param plain where plain clients connect; null if the node has no such port
   * @param sentinel where Sentinel clients connect; null if the node has no such port
   * @param replica where those clients connect to a replica; null if the node has no such port
   */
  public record Node(
      NodeId id,
      String name,
      Endpoint client,
      Endpoint raft,
      Endpoint peer,
      Endpoint admin,
      Endpoint http,
      int featureLevel,
      boolean metadataVoter,
      @Nullable Endpoint plain,
      @Nullable Endpoint sentinel,
      @Nullable Endpoint replica) {
    /** Creates a node without a plain port or a Sentinel port. */
    public Node(
        NodeId id,
        String name,
        Endpoint client,
        Endpoint raft,
        Endpoint peer,
        Endpoint admin,
        Endpoint http,
        int featureLevel,
        boolean metadataVoter) {
      this(
          id, name, client, raft, peer, admin, http, featureLevel, metadataVoter, null, null, null);
    }
  }

  /** Slots from first to last, both inclusive. */
  public record SlotRange(int first, int last) {}

  /**
   * A shard: one Raft group and the slots it owns.
   *
   * @param number small, dense number for operators and metrics
   * @param replicas its voters, in no particular order
   * @param preferredLeader the replica that leads when leaders are balanced
   * @param recordedLeader the last recorded leader; lags behind {@link LeaderHints} during a
   *     failover
   * @param epoch the config epoch shown to clients; increases when the leader changes or slots move
   * @param slots owned ranges, ascending, with adjacent ranges merged
   */
  public record Shard(
      ShardId id,
      int number,
      GroupId group,
      List<NodeId> replicas,
      @Nullable NodeId preferredLeader,
      @Nullable NodeId recordedLeader,
      long epoch,
      List<SlotRange> slots) {
    /** Its slots as a set. */
    public SlotSet slotSet() {
      return SlotSet.of(slots, SlotRange::first, SlotRange::last);
    }
  }

  /** Cluster-wide settings, by name, with the version of the last change to any of them. */
  public record Settings(long version, SortedMap<String, String> values) {
    /** Empty settings. */
    public static final Settings NONE = new Settings(0, Collections.emptySortedMap());
  }

  /** Builds a view; used by the metadata group's host and by tests. */
  public static final class Builder {
    private String clusterId = "";
    private long version;
    private long epoch;
    private int featureLevel;
    private final Map<NodeId, Node> nodes = new TreeMap<>();
    private final List<Shard> shards = new ArrayList<>();
    private final List<ShardId> removedShards = new ArrayList<>();
    private boolean movingSlots;
    private long slotsEpoch;
    private Settings settings = Settings.NONE;
    private @Nullable NodeId namedMaster;
    private long namedMasterEpoch;

    public Builder clusterId(String value) {
      clusterId = value;
      return this;
    }

    public Builder version(long value) {
      version = value;
      return this;
    }

    public Builder epoch(long value) {
      epoch = value;
      return this;
    }

    public Builder featureLevel(int value) {
      featureLevel = value;
      return this;
    }

    public Builder node(Node node) {
      nodes.put(node.id(), node);
      return this;
    }

    public Builder shard(Shard shard) {
      shards.add(shard);
      return this;
    }

    public Builder removedShard(ShardId id) {
      removedShards.add(id);
      return this;
    }

    public Builder movingSlots(boolean value) {
      movingSlots = value;
      return this;
    }

    public Builder slotsEpoch(long value) {
      slotsEpoch = value;
      return this;
    }

    public Builder settings(Settings value) {
      settings = value;
      return this;
    }

    public Builder namedMaster(@Nullable NodeId node, long masterEpoch) {
      namedMaster = node;
      namedMasterEpoch = masterEpoch;
      return this;
    }

    public ClusterView build() {
      return new ClusterView(this);
    }
  }
}
