package io.flotilla.node.server;

import io.flotilla.node.acl.LocalAclUsers;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.console.HistoryBuffer;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.rpc.StatusHandler;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.transactions.NodeCoordinator;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodeEnvironment;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.console.NodeHistory;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.LocalStatusResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Reports the identity and status of the running node. */
final class LocalStatusHandler implements StatusHandler {
  /**
   * Maximum time a status request waits for a shard's state machine before omitting its key count.
   */
  private static final Duration STATS_TIMEOUT = Duration.ofMillis(200);

  private final NodeConfig config;
  private final Node self;
  private final NodeRuntimeState state;
  private final MemberAccess access;
  private final DataDirectory directory;
  private final LocalAclUsers users;
  private final HealthStatus health;
  private final HistoryBuffer history;
  private final ClientRegistry clients;

  LocalStatusHandler(
      NodeConfig config,
      Node self,
      NodeRuntimeState state,
      MemberAccess access,
      DataDirectory directory,
      LocalAclUsers users,
      HealthStatus health,
      HistoryBuffer history,
      ClientRegistry clients) {
    this.config = config;
    this.self = self;
    this.state = state;
    this.access = access;
    this.directory = directory;
    this.users = users;
    this.health = health;
    this.history = history;
    this.clients = clients;
  }

  @Override
  public Identity identity() {
    ClusterMember member = state.member();
    Membership membership = directory.membership();
    Identity.Builder identity = Identity.newBuilder();
    if (self.hasPlain()) {
      identity.setPlain(endpoint(self.getPlain()));
    }
    if (self.hasSentinel()) {
      identity.setSentinel(endpoint(self.getSentinel()));
    }
    return identity
        .setNodeId(self.getId())
        .setName(self.getName())
        .setLoadProgress(state.loadProgress().describe())
        .setClusterId(membership == null ? "" : membership.getClusterId())
        .setPhase(
            member == null && membership == null ? NodePhase.NODE_PHASE_UNFORMED : state.phase())
        .setVersion(NodeRuntimeState.VERSION)
        .setFeatureLevel(self.getFeatureLevel())
        .setClient(endpoint(self.getClient()))
        .setRaft(endpoint(self.getRaft()))
        .setPeer(endpoint(self.getPeer()))
        .setAdmin(endpoint(self.getAdmin()))
        .setHttp(endpoint(self.getHttp()))
        .setPid(ProcessHandle.current().pid())
        .build();
  }

  private static io.flotilla.proto.admin.Endpoint endpoint(io.flotilla.proto.metadata.Endpoint e) {
    return io.flotilla.proto.admin.Endpoint.newBuilder()
        .setHost(e.getHost())
        .setPort(e.getPort())
        .build();
  }

  @Override
  public LocalStatusResponse status() {
    ClusterMember member = access.member();
    LocalStatusResponse.Builder b =
        LocalStatusResponse.newBuilder()
            .setUsersVersion(users.enforcedVersion())
            .setUsersDigest(users.digest())
            .setUpgradedSeconds(state.upgradeTimer().elapsed().toSeconds())
            .setArchiveLagMillis(state.archiveLagMillis())
            .addAllSearchIndexes(state.searchIndexes());
    Runtime runtime = Runtime.getRuntime();
    NodeStatus.Builder node =
        NodeStatus.newBuilder()
            .setNodeId(self.getId())
            .setName(self.getName())
            .setReachable(true)
            .setPhase(state.phase())
            .setVersion(NodeRuntimeState.VERSION)
            .setFeatureLevel(self.getFeatureLevel())
            .setUptimeSeconds(state.uptimeSeconds())
            .setHeapUsedBytes(runtime.totalMemory() - runtime.freeMemory())
            .setHeapMaxBytes(runtime.maxMemory())
            .setClientConnections(clients.count())
            .addAllRedisReplicas(state.redisReplicas().status())
            .setHttpTls(config.of(ConfigKeys.TLS_HTTP))
            .setEventLoops(ClientServer.eventLoopCount(config))
            .setPid(ProcessHandle.current().pid());
    config.of(ConfigKeys.RAFT_SKIP_ENTRIES).forEach(e -> node.addPassEntries(e.toString()));
    if (self.hasPlain()) {
      node.setPlain(endpoint(self.getPlain()));
    }
    if (self.hasSentinel()) {
      node.setSentinel(endpoint(self.getSentinel()));
    }
    NodeCoordinator coordinator = state.coordinator();
    if (coordinator != null) {
      node.setCrossShard(coordinator.stats().load());
    }
    NodeEnvironment environment = state.environment();
    if (environment != null) {
      node.setEnvironment(environment);
    }
    b.setNode(node);
    List<GroupId> groups = new ArrayList<>(member.groups().visible());
    List<@Nullable CompletableFuture<ShardSummary>> statsFutures = new ArrayList<>();
    for (GroupId group : groups) {
      ShardReplica shard = member.shards().shard(group);
      statsFutures.add(
          shard == null
              ? null
              : shard.onLoop(m ->
                  new ShardSummary(
                      m.keys(), m.featureLevel(), m.librariesVersion(), m.settingsVersion())));
    }
    long deadline = System.nanoTime() + STATS_TIMEOUT.toNanos();
    for (int i = 0; i < groups.size(); i++) {
      CompletableFuture<ShardSummary> future = statsFutures.get(i);
      ShardSummary stats = ShardSummary.UNKNOWN;
      if (future != null) {
        try {
          stats = future.get(Math.max(1, deadline - System.nanoTime()), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        } catch (TimeoutException | ExecutionException e) {
          stats = ShardSummary.UNKNOWN; // The shard loop is busy; do not delay the status for it.
        }
      }
      LocalStatusResponse.LocalReplica replica = replica(member.raft(), groups.get(i), stats);
      if (replica != null) {
        b.addReplicas(withClock(replica, member.shards().shard(groups.get(i))));
      }
    }
    health.addTo(b, member);
    return b.setWallMillis(System.currentTimeMillis()).build();
  }

  private static LocalStatusResponse.LocalReplica withClock(
      LocalStatusResponse.LocalReplica replica, @Nullable ShardReplica shard) {
    if (shard == null || !replica.getReady()) {
      return replica;
    }
    LocalStatusResponse.LocalReplica.Builder b = replica.toBuilder();
    b.getStatusBuilder()
        .setClockAheadMillis(shard.clockAheadMillis())
        .setTimeUnknown(!shard.knowsTime());
    return b.build();
  }

  @Override
  public NodeHistory history(HistoryRequest request) {
    return history.read(request);
  }

  /** Statistics reported by a shard's state machine. */
  private record ShardSummary(
      long keys, int featureLevel, long librariesVersion, long settingsVersion) {
    static final ShardSummary UNKNOWN = new ShardSummary(0, 0, 0, 0);
  }

  private LocalStatusResponse.@Nullable LocalReplica replica(
      RaftHost raft, GroupId group, ShardSummary stats) {
    GroupStatus status = raft.status(group);
    if (status == null) {
      return null;
    }
    ShardLog log = raft.log(group);
    boolean voter = status.voters().stream().anyMatch(p -> p.node().hex().equals(self.getId()));
    LocalStatusResponse.LocalReplica.Builder b =
        LocalStatusResponse.LocalReplica.newBuilder()
            .setGroupId(group.toString())
            .setReady(log != null && log.isLeaderReady())
            .setLibrariesVersion(stats.librariesVersion())
            .setSettingsVersion(stats.settingsVersion())
            .setStatus(
                ReplicaStatus.newBuilder()
                    .setNodeId(self.getId())
                    .setNodeName(self.getName())
                    .setReachable(true)
                    .setRole(
                        switch (status.role()) {
                          case LEADER -> ReplicaRole.REPLICA_ROLE_LEADER;
                          case CANDIDATE -> ReplicaRole.REPLICA_ROLE_CANDIDATE;
                          case FOLLOWER -> ReplicaRole.REPLICA_ROLE_FOLLOWER;
                          case LISTENER -> ReplicaRole.REPLICA_ROLE_LISTENER;
                        })
                    .setTerm(status.term())
                    .setCommittedIndex(status.committed())
                    .setAppliedIndex(status.applied().index())
                    .setSnapshotIndex(status.snapshot())
                    .setVoter(voter)
                    .setKeys(stats.keys())
                    .setFeatureLevel(stats.featureLevel())
                    .setWaitsMillis(status.pendingMillis()));
    status.voters().forEach(p -> b.addVoters(p.node().hex()));
    status.listeners().forEach(p -> b.addListeners(p.node().hex()));
    var leader = status.leader();
    if (leader != null) {
      b.setLeaderId(leader.node().hex()).setLeaderTerm(leader.term());
    }
    return b.build();
  }
}
