package io.flotilla.node.admin;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.transactions.CrossShardStats;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.CrossShardLoad;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.UnreachablePeer;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.SlotRanges;
import io.flotilla.statemachine.metadata.TopologySteps;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Computes the cluster status from the metadata and the nodes' status responses. Only {@link
 * #query} has side effects.
 */
final class ClusterStatuses {
  /** How long a leader's entries may be pending without a commit; a normal election takes less. */
  private static final long COMMIT_STALL_MILLIS_MAX = 5_000;

  private final MetadataState state;
  private final GroupId metadataGroup;
  private final Map<String, LocalStatusResponse> responses;
  private final java.util.function.Function<GroupId, @Nullable LeaderHint> hints;
  private final boolean localOnly;

  /** Finding a leader scans every response, and each node and each shard asks for it. */
  private final Map<GroupId, Optional<LeaderHint>> leaders = new HashMap<>();

  /**
   * Creates the calculator.
   *
   * @param responses responses by node id; nodes that did not respond are absent
   * @param localOnly whether only one node was queried, so that a missing response means nothing
   */
  ClusterStatuses(
      MetadataState state,
      GroupId metadataGroup,
      Map<String, LocalStatusResponse> responses,
      java.util.function.Function<GroupId, @Nullable LeaderHint> hints,
      boolean localOnly) {
    this.localOnly = localOnly;
    this.state = state;
    this.metadataGroup = metadataGroup;
    this.responses = responses;
    this.hints = hints;
  }

  /** Queries all nodes, or only this one, for their status. */
  static ClusterStatuses query(NodeRpcClient nodeRpc, ClusterContext cluster, boolean localOnly)
      throws InterruptedException {
    MetadataState state = cluster.state().get();
    Map<String, LocalStatusResponse> responses = nodeRpc.statusesIncludingLoading(state, localOnly);
    return new ClusterStatuses(
        state, cluster.metadataGroup(), responses, cluster.hints()::leader, localOnly);
  }

  ClusterStatus cluster(String responderId) {
    List<Problem> down = new ArrayList<>();
    List<Problem> degraded = new ArrayList<>();
    GroupStatus metadata = metadata();
    if (!hasLeader(metadata)) {
      degraded.add(
          new Problem(
              lacksQuorum(metadata) ? Remedies.NO_QUORUM : Remedies.NO_LEADER,
              "the metadata group has no reachable leader: the cluster configuration cannot"
                  + " be changed"));
    } else if (isStuck(metadata)) {
      degraded.add(
          new Problem(
              Remedies.NO_COMMITS,
              "the metadata group has committed nothing for "
                  + waitsMillis(metadata) / 1000
                  + " s despite pending entries: the cluster configuration cannot be changed"));
    }
    List<ShardStatus> shards = shards(state.getShardsList());
    int served = 0;
    for (ShardStatus shard : shards) {
      if (isStuck(shard.getGroup())) {
        down.add(
            new Problem(
                Remedies.NO_COMMITS,
                "shard "
                    + shard.getNumber()
                    + " has committed nothing for "
                    + waitsMillis(shard.getGroup()) / 1000
                    + " s despite pending entries: "
                    + shard.getSlotCount()
                    + " slots accept no writes"));
      } else if (lacksTime(shard.getGroup())) {
        down.add(ClockProblems.unknown(shard));
      } else if (hasLeader(shard.getGroup())) {
        served += shard.getSlotCount();
      } else {
        down.add(
            new Problem(
                lacksQuorum(shard.getGroup()) ? Remedies.NO_QUORUM : Remedies.NO_LEADER,
                "shard "
                    + shard.getNumber()
                    + " has no reachable leader: "
                    + shard.getSlotCount()
                    + " slots are not served"));
      }
    }
    List<GroupStatus> withoutQuorum =
        Stream.concat(Stream.of(metadata), shards.stream().map(ShardStatus::getGroup))
            .filter(this::lacksQuorum)
            .toList();
    List<NodeStatus> nodes = nodes();
    for (NodeStatus node : nodes) {
      if (!node.getReachable() && !localOnly) {
        boolean replaceable =
            withoutQuorum.stream()
                .flatMap(group -> group.getReplicasList().stream())
                .noneMatch(replica -> replica.getNodeId().equals(node.getNodeId()));
        degraded.add(
            new Problem(
                replaceable ? Remedies.unreachable(node) : Remedies.NOT_REPLACEABLE,
                "node " + node.getName() + " is unreachable"));
      }
    }
    degraded.addAll(NodeProblems.availability(nodes, metadata));
    degraded.addAll(NodeProblems.disk(nodes));
    List<Problem> memoryProblems = NodeProblems.memory(nodes);
    degraded.addAll(memoryProblems);
    for (ShardStatus shard : shards) {
      long missing = missingReplicas(shard.getGroup());
      if (missing > 0 && !localOnly && hasLeader(shard.getGroup())) {
        degraded.add(
            new Problem(
                Remedies.REPLICA_UNAVAILABLE,
                "shard "
                    + shard.getNumber()
                    + " has "
                    + (shard.getGroup().getReplicasCount() - missing)
                    + " of "
                    + shard.getGroup().getReplicasCount()
                    + " replicas"));
      }
    }
    state.getShardsList().stream()
        .filter(
            shard -> shard.getMissingReplicas() > 0 && !SlotRanges.ownedBy(shard, state).isEmpty())
        .forEach(shard ->
            degraded.add(
                new Problem(
                    Remedies.TOO_FEW_NODES,
                    "shard "
                        + shard.getNumber()
                        + " is missing replicas, which will be added when nodes are available")));
    degraded.addAll(inconsistentSkips());
    // A problem would stop the rolling upgrade that makes the reset available.
    boolean canResetClocks = state.getFeatureLevel() >= FeatureLevel.CLOCK_RESET;
    List<Problem> skewed = ClockProblems.skewed(shards);
    degraded.addAll(canResetClocks ? skewed : List.of());
    Health health =
        down.isEmpty()
            ? degraded.isEmpty() ? Health.HEALTH_OK : Health.HEALTH_DEGRADED
            : Health.HEALTH_DOWN;
    List<Problem> problems = Stream.concat(down.stream(), degraded.stream()).toList();
    ClusterStatus.Builder status = ClusterStatus.newBuilder();
    CrossShardLoad crossShard =
        CrossShardStats.sum(nodes.stream().map(NodeStatus::getCrossShard).toList());
    if (crossShard.getCommands() > 0) {
      status.setCrossShard(crossShard);
    }
    if (state.hasLiveMigration()) {
      status.setMigration(LiveMigrations.status(state.getLiveMigration()));
    }
    return status
        .setClusterId(state.getClusterId())
        .setHealth(health)
        .addAllProblems(problems.stream().map(Problem::text).toList())
        .addAllRemedies(
            problems.stream()
                .map(Problem::remedy)
                .map(remedy -> withoutQuorum.isEmpty() ? remedy : Remedies.withoutQuorum(remedy))
                .toList())
        .addAllWarnings(LayoutWarnings.of(state))
        .addAllWarnings(canResetClocks ? List.of() : skewed.stream().map(Problem::text).toList())
        .addAllWarnings(CopyWarnings.of(responses.values()))
        .addAllWarnings(
            responses.values().stream()
                .flatMap(r -> r.getPassedOverList().stream())
                .sorted()
                .toList())
        .addAllWarnings(LeaderZoneWarnings.of(state, shards))
        .addAllWarnings(UpgradeTimer.warnings(state, responses.values()))
        .addAllWarnings(ArchiveWarnings.of(responses.values()))
        .addAllWarnings(RedisReplicaWarnings.of(nodes, state.getLiveMigration()))
        .addAllWarnings(IndexStatuses.warnings(responses.values()))
        .addAllSearchIndexes(IndexStatuses.of(state, shards, responses))
        .setEvictionPolicy(ClusterSettings.MAXMEMORY_POLICY.in(state).configName())
        .setLeaderZone(ClusterSettings.LEADER_ZONE.in(state))
        .setEpoch(state.getEpoch())
        .setFeatureLevel(state.getFeatureLevel())
        .setSlotsAssigned(shards.stream().mapToInt(ShardStatus::getSlotCount).sum())
        .setSlotsServed(served)
        .setMetadata(metadata)
        .addAllNodes(nodes)
        .addAllShards(shards)
        .setMetadataVersion(state.getVersion())
        .setAnsweredBy(responderId)
        .addAllMemoryProblems(memoryProblems.stream().map(Problem::text).toList())
        .build();
  }

  /**
   * Reports entries that only some replicas are configured to skip. The other replicas either halt
   * at them or have applied them and diverged.
   */
  private List<Problem> inconsistentSkips() {
    SortedSet<String> skipped = new TreeSet<>();
    responses.values().forEach(a -> skipped.addAll(a.getNode().getPassEntriesList()));
    List<Problem> problems = new ArrayList<>();
    for (String entry : skipped) {
      String group = entry.substring(0, entry.indexOf('/'));
      List<String> others =
          responses.values().stream()
              .filter(a -> a.getReplicasList().stream().anyMatch(r -> r.getGroupId().equals(group)))
              .filter(a -> !a.getNode().getPassEntriesList().contains(entry))
              .map(a -> a.getNode().getName())
              .sorted()
              .toList();
      if (!others.isEmpty()) {
        problems.add(
            new Problem(
                Remedies.SKIPPED_ENTRY,
                "log entry "
                    + entry
                    + " is skipped by some replicas but not by "
                    + String.join(", ", others)
                    + ": set the same raft.skip-entries on all nodes, then run \"flotilla verify\""));
      }
    }
    return problems;
  }

  List<NodeStatus> nodes() {
    return state.getNodesList().stream().map(this::node).toList();
  }

  private NodeStatus node(Node node) {
    LocalStatusResponse response = responses.get(node.getId());
    NodeStatus.Builder b =
        response == null ? NodeStatus.newBuilder() : response.getNode().toBuilder();
    // After a restart with another version, the metadata briefly has the previous level.
    int featureLevel =
        response == null
            ? node.getFeatureLevel()
            : Math.min(node.getFeatureLevel(), response.getNode().getFeatureLevel());
    b.setNodeId(node.getId())
        .setName(node.getName())
        .setZone(node.getZone())
        .setReachable(response != null)
        .setFeatureLevel(featureLevel)
        .setClient(endpoint(node.getClient()))
        .setRaft(endpoint(node.getRaft()))
        .setPeer(endpoint(node.getPeer()))
        .setAdmin(endpoint(node.getAdmin()))
        .setHttp(endpoint(node.getHttp()))
        .setMetadataVoter(node.getMetadataVoter())
        .clearLeads()
        .clearReplicaOf();
    // A node reports these two ports itself, because the metadata has them only from level 3 on.
    if (response == null && node.hasPlain()) {
      b.setPlain(endpoint(node.getPlain()));
    }
    if (response == null && node.hasSentinel()) {
      b.setSentinel(endpoint(node.getSentinel()));
    }
    for (Shard shard : state.getShardsList()) {
      if (shard.getReplicasList().contains(node.getId())) {
        b.addReplicaOf(shard.getNumber());
      }
      GroupId group = ClusterViewBuilder.group(shard);
      LeaderHint leader = leader(group);
      if (leader != null
          && leader.node().hex().equals(node.getId())
          && leads(node.getId(), group)) {
        b.addLeads(shard.getNumber());
      }
    }
    return b.build();
  }

  static Endpoint endpoint(io.flotilla.proto.metadata.Endpoint e) {
    return Endpoint.newBuilder().setHost(e.getHost()).setPort(e.getPort()).build();
  }

  List<ShardStatus> shards(List<Shard> wanted) {
    return wanted.stream().map(this::shard).toList();
  }

  private ShardStatus shard(Shard shard) {
    GroupStatus group = group(ClusterViewBuilder.group(shard), replicas(shard));
    boolean fullyReplicated = localOnly || missingReplicas(group) == 0;
    ShardStatus.Builder b =
        ShardStatus.newBuilder()
            .setShardId(shard.getId())
            .setNumber(shard.getNumber())
            .setGroup(group)
            .setEpoch(shard.getEpoch())
            .setPreferredLeaderId(shard.getPreferredLeader())
            .setHealth(
                !hasLeader(group) || isStuck(group) || lacksTime(group)
                    ? Health.HEALTH_DOWN
                    : fullyReplicated && shard.getMissingReplicas() == 0
                        ? Health.HEALTH_OK
                        : Health.HEALTH_DEGRADED);
    SlotSet slots = SlotRanges.ownedBy(shard, state);
    b.addAllSlots(OperationHandlers.ranges(slots)).setKeysUnknown(true);
    for (ReplicaStatus replica : group.getReplicasList()) {
      if (replica.getNodeId().equals(group.getLeaderId())) {
        b.setKeys(replica.getKeys()).setKeysUnknown(replica.getKeysUnknown());
        b.setClockAheadMillis(replica.getClockAheadMillis());
      }
    }
    return b.setSlotCount(slots.size()).build();
  }

  /** Counts the replicas that could not be part of the leader's quorum, or take over. */
  private long missingReplicas(GroupStatus group) {
    LocalStatusResponse leader = responses.get(group.getLeaderId());
    List<String> unreachable =
        leader == null
            ? List.of()
            : leader.getNode().getUnreachablePeersList().stream()
                .map(UnreachablePeer::getNodeId)
                .toList();
    return group.getReplicasList().stream()
        .filter(r ->
            !r.getReachable()
                || !r.getVoter()
                || !r.getProblem().isEmpty()
                || unreachable.contains(r.getNodeId()))
        .count();
  }

  /** During a replica move, the leader knows the new replica set before the metadata does. */
  private List<String> replicas(Shard shard) {
    if (!TopologySteps.current(state).getMoveReplica().getShard().equals(shard.getId())) {
      return shard.getReplicasList();
    }
    return responses.values().stream()
        .flatMap(response -> response.getReplicasList().stream())
        .filter(each ->
            each.getReady()
                && each.getGroupId().equals(shard.getGroupId())
                && each.getVotersCount() >= shard.getReplicasCount())
        .<List<String>>map(LocalStatusResponse.LocalReplica::getVotersList)
        .findAny()
        .orElse(shard.getReplicasList());
  }

  private GroupStatus metadata() {
    return group(metadataGroup, state.getNodesList().stream().map(Node::getId).toList());
  }

  private GroupStatus group(GroupId group, List<String> members) {
    GroupStatus.Builder b = GroupStatus.newBuilder().setGroupId(group.toString());
    LeaderHint leader = leader(group);
    if (leader != null) {
      b.setTerm(leader.term());
      String leaderId = leader.node().hex();
      if (leads(leaderId, group)) {
        b.setLeaderId(leaderId).setLeaderName(DisplayNames.nodeName(state, leaderId));
      }
    }
    for (String member : members) {
      ReplicaStatus.Builder r = ReplicaStatus.newBuilder();
      LocalStatusResponse response = responses.get(member);
      if (response != null) {
        for (LocalStatusResponse.LocalReplica replica : response.getReplicasList()) {
          if (replica.getGroupId().equals(b.getGroupId())) {
            r.mergeFrom(replica.getStatus()).setReachable(true);
          }
        }
      }
      // A replica whose state machine is too busy to respond reports neither number.
      r.setKeysUnknown(
          !group.equals(metadataGroup) && r.getKeys() == 0 && r.getFeatureLevel() == 0);
      b.addReplicas(r.setNodeId(member).setNodeName(DisplayNames.nodeName(state, member)));
    }
    return b.build();
  }

  /** Returns the leader with the highest term among the responses and the local hint. */
  @Nullable LeaderHint leader(GroupId group) {
    return leaders
        .computeIfAbsent(
            group,
            g ->
                Optional.ofNullable(
                    NodeRpcClient.latestLeader(g, hints.apply(g), responses.values())))
        .orElse(null);
  }

  /**
   * Whether the last known leader confirms that it still leads or, if it was not queried, whether
   * this node has a link to it.
   */
  private boolean leads(String nodeId, GroupId group) {
    LocalStatusResponse response = responses.get(nodeId);
    if (response == null) {
      return localOnly
          && responses.values().stream()
              .flatMap(local -> local.getNode().getUnreachablePeersList().stream())
              .noneMatch(peer -> peer.getNodeId().equals(nodeId));
    }
    String groupId = group.toString();
    return response.getReplicasList().stream()
        .anyMatch(r ->
            r.getGroupId().equals(groupId)
                && r.getStatus().getRole() == ReplicaRole.REPLICA_ROLE_LEADER);
  }

  /** Whether the group makes no progress, and at most half of its voters' nodes responded. */
  private boolean lacksQuorum(GroupStatus group) {
    if (localOnly || (hasLeader(group) && !isStuck(group))) {
      return false;
    }
    List<String> voters =
        group.getGroupId().equals(metadataGroup.toString())
            ? state.getNodesList().stream().filter(Node::getMetadataVoter).map(Node::getId).toList()
            : group.getReplicasList().stream().map(ReplicaStatus::getNodeId).toList();
    return 2 * voters.stream().filter(responses::containsKey).count() <= voters.size();
  }

  /** Whether the leader responded or, if it was not queried, whether a leader is known. */
  private boolean hasLeader(GroupStatus group) {
    boolean leaderResponded =
        group.getReplicasList().stream()
            .anyMatch(r -> r.getNodeId().equals(group.getLeaderId()) && r.getReachable());
    if (localOnly && !leaderResponded) {
      return !group.getLeaderId().isEmpty();
    }
    return leading(group).findAny().isPresent();
  }

  /** Returns the leader's replica status, if it responded. */
  private static Stream<ReplicaStatus> leading(GroupStatus group) {
    return group.getReplicasList().stream()
        .filter(r ->
            r.getNodeId().equals(group.getLeaderId())
                && r.getReachable()
                && r.getRole() == ReplicaRole.REPLICA_ROLE_LEADER);
  }

  private static long waitsMillis(GroupStatus group) {
    return leading(group).mapToLong(ReplicaStatus::getWaitsMillis).max().orElse(0);
  }

  private static boolean lacksTime(GroupStatus group) {
    return leading(group).anyMatch(ReplicaStatus::getTimeUnknown);
  }

  /** Whether the group has a leader that commits nothing. */
  private static boolean isStuck(GroupStatus group) {
    return waitsMillis(group) > COMMIT_STALL_MILLIS_MAX;
  }
}
