package io.flotilla.node.server;

import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.raft.ScheduledSnapshot;
import io.flotilla.node.rdbimport.LocalImportExecutor;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.LocalNode;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.admin.SettingScope;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.Barrier;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.apply.CheckResult;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.snapshot.Digest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Executes the requests that other nodes and operators send to the admin port of the running node.
 */
final class RunningLocalNode implements LocalNode {
  /**
   * Maximum time a status request waits for a shard's state machine before omitting its key count.
   */
  private static final Duration STATS_TIMEOUT = Duration.ofMillis(200);

  /** Interval between no-op entries proposed to a group during a membership change. */
  private static final Duration NO_OP_INTERVAL = Duration.ofSeconds(1);

  /**
   * How long a replica waits for a backup's snapshot entry; after this time the backup can simply
   * be restarted.
   */
  private static final Duration SNAPSHOT_ENTRY_TIMEOUT = Duration.ofSeconds(10);

  private final NodeConfig config;
  private final Node self;
  private final ClusterJoin clusterJoin;
  private final RunningNode running;

  RunningLocalNode(NodeConfig config, Node self, ClusterJoin clusterJoin, RunningNode running) {
    this.config = config;
    this.self = self;
    this.clusterJoin = clusterJoin;
    this.running = running;
  }

  private ClusterMember member() {
    ClusterMember member = running.member();
    if (member == null) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "unformed",
          "node " + self.getName() + " does not belong to a cluster yet: " + clusterJoin.state());
    }
    return member;
  }

  private static ShardReplica shard(ClusterMember member, GroupId group) {
    ShardReplica shard = member.shards().shard(group);
    if (shard == null) {
      throw new AdminException(
          Kind.NOT_FOUND, "no-replica", "this node holds no replica of group " + group);
    }
    return shard;
  }

  @Override
  public Identity identity() {
    ClusterMember member = running.member();
    Membership membership = running.directory().membership();
    return Identity.newBuilder()
        .setNodeId(self.getId())
        .setName(self.getName())
        .setClusterId(membership == null ? "" : membership.getClusterId())
        .setPhase(
            member == null && membership == null ? NodePhase.NODE_PHASE_UNFORMED : running.phase())
        .setVersion(RunningNode.VERSION)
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
  public Greeting greet(GreetRequest request) {
    ClusterMember member = running.member();
    boolean retired =
        running.directory().isLost(request.getNodeId())
            || (member != null
                && member.metadata().state().getRetiredNodesList().contains(request.getNodeId()));
    return clusterJoin.greeting(request).toBuilder().setAskerRetired(retired).build();
  }

  @Override
  public Node adopt(AdoptRequest request) {
    try {
      return clusterJoin.adopt(request);
    } catch (IOException e) {
      throw new AdminException(
          Kind.INTERNAL, "disk", "cannot persist the adoption: " + e.getMessage());
    }
  }

  @Override
  public FormationPlan init(List<Endpoint> admins, int shards, int replicas) {
    try {
      return clusterJoin.init(admins, shards, replicas);
    } catch (MetadataRpc.RejectedException e) {
      throw new AdminException(Kind.FORBIDDEN_NOW, "not-formed", String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "interrupted", "the node is shutting down");
    } catch (IOException e) {
      throw new AdminException(
          Kind.INTERNAL, "disk", "cannot persist the bootstrap plan: " + e.getMessage());
    }
  }

  @Override
  public void stop() {
    running.requestStop("requested by an operator");
  }

  @Override
  public MetadataVerdict propose(MetadataEntry entry, Duration timeout) {
    MetadataGroup metadata = member().metadata();
    if (!metadata.log().isLeader()) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW, "not-leader", "this node does not lead the metadata group");
    }
    return proposeAndWait(metadata, entry, timeout).result().message();
  }

  private static MetadataGroup.Outcome.Decided proposeAndWait(
      MetadataGroup metadata, MetadataEntry entry, Duration timeout) {
    CompletableFuture<MetadataGroup.Outcome> outcome = new CompletableFuture<>();
    metadata.propose(entry, outcome::complete);
    return switch (waitFor(outcome, timeout)) {
      case MetadataGroup.Outcome.Decided d -> d;
      case MetadataGroup.Outcome.NotDone n ->
          throw new AdminException(Kind.FORBIDDEN_NOW, "not-leader", n.reason());
      case MetadataGroup.Outcome.Unknown u ->
          throw new AdminException(Kind.UNKNOWN_OUTCOME, "unknown", u.reason());
    };
  }

  private static <T> T waitFor(CompletableFuture<T> future, Duration timeout) {
    try {
      return future.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "interrupted", "the node is shutting down");
    } catch (TimeoutException e) {
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "timeout", "no outcome within " + timeout);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof ProposalException p) {
        boolean unknown = p.failure() instanceof Failure.Unknown;
        throw new AdminException(
            unknown ? Kind.UNKNOWN_OUTCOME : Kind.UNAVAILABLE,
            "not-committed",
            String.valueOf(p.getMessage()));
      }
      throw new AdminException(Kind.INTERNAL, "internal", String.valueOf(e.getCause()));
    }
  }

  // Status

  @Override
  public LocalStatusResponse status() {
    ClusterMember member = member();
    LocalStatusResponse.Builder b =
        LocalStatusResponse.newBuilder().setUsersVersion(running.users().enforcedVersion());
    Runtime runtime = Runtime.getRuntime();
    NodeStatus.Builder node =
        NodeStatus.newBuilder()
            .setNodeId(self.getId())
            .setName(self.getName())
            .setReachable(true)
            .setPhase(running.phase())
            .setVersion(RunningNode.VERSION)
            .setFeatureLevel(self.getFeatureLevel())
            .setUptimeSeconds(running.uptimeSeconds())
            .setHeapUsedBytes(runtime.totalMemory() - runtime.freeMemory())
            .setHeapMaxBytes(runtime.maxMemory())
            .setClientConnections(running.clientConnections())
            .setPid(ProcessHandle.current().pid());
    config.of(ConfigKeys.RAFT_PASS_ENTRIES).forEach(e -> node.addPassEntries(e.toString()));
    try {
      var store = java.nio.file.Files.getFileStore(running.directory().path());
      node.setDiskFreeBytes(store.getUsableSpace()).setDiskTotalBytes(store.getTotalSpace());
    } catch (IOException e) {
      node.setDiskFreeBytes(0);
    }
    if (running.isShortOfMemory()) {
      node.addShortOf("memory");
    }
    if (running.disk().isFull()) {
      node.addShortOf("disk");
    }
    b.setNode(node);
    List<GroupId> groups = new ArrayList<>(member.groups().visible());
    List<@Nullable CompletableFuture<ShardStats>> statsFutures = new ArrayList<>();
    for (GroupId group : groups) {
      ShardReplica shard = member.shards().shard(group);
      statsFutures.add(
          shard == null
              ? null
              : shard.onLoop(
                  m -> new ShardStats(m.keys(), m.featureLevel(), m.librariesVersion())));
    }
    long deadline = System.nanoTime() + STATS_TIMEOUT.toNanos();
    for (int i = 0; i < groups.size(); i++) {
      CompletableFuture<ShardStats> future = statsFutures.get(i);
      ShardStats stats = ShardStats.UNKNOWN;
      if (future != null) {
        try {
          stats = future.get(Math.max(1, deadline - System.nanoTime()), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        } catch (TimeoutException | ExecutionException e) {
          stats = ShardStats.UNKNOWN; // The shard loop is busy; do not delay the status for it.
        }
      }
      LocalStatusResponse.LocalReplica replica = replica(member.raft(), groups.get(i), stats);
      if (replica != null) {
        b.addReplicas(replica);
      }
    }
    return b.build();
  }

  /** Statistics reported by a shard's state machine. */
  private record ShardStats(long keys, int featureLevel, long librariesVersion) {
    static final ShardStats UNKNOWN = new ShardStats(0, 0, 0);
  }

  private LocalStatusResponse.@Nullable LocalReplica replica(
      RaftHost raft, GroupId group, ShardStats stats) {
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

  // Shards

  @Override
  public LogPosition check(GroupId group, long checkId, Duration timeout) {
    MetadataGroup metadata = member().metadata();
    if (group.equals(metadata.id())) {
      MetadataEntry entry =
          MetadataEntry.newBuilder()
              .setCheck(io.flotilla.proto.metadata.Check.newBuilder().setId(checkId))
              .build();
      return proposeAndWait(metadata, entry, timeout).position();
    }
    ShardReplica shard = shard(member(), group);
    if (!shard.isLeading()) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW, "not-leader", "this node does not lead group " + group);
    }
    return waitFor(shard.propose(timestamp -> new LogEntry.Check(timestamp, checkId)), timeout);
  }

  @Override
  public Digest digest(GroupId group, long checkId, Duration timeout) {
    if (!group.equals(member().metadata().id())) {
      shard(member(), group);
    }
    CheckResult check = waitFor(running.checks().of(group, checkId), timeout);
    return new Digest(check.index(), check.digest());
  }

  @Override
  public void verifySuspectedReplica(GroupId group, long checkId, long index) {
    shard(member(), group);
    running.detector().onSuspected(group, checkId, index);
  }

  @Override
  public LoadResponse load(LoadRequest request, Duration timeout) {
    if (running.disk().isFull() && !request.getBounded()) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "disk-full",
          "the disk of node " + self.getName() + " is nearly full");
    }
    if (running.isShortOfMemory() && !request.getBounded()) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "memory-full",
          "the memory of node " + self.getName() + " is nearly full");
    }
    try {
      return LocalImportExecutor.run(
          shard(member(), ReplicaRegistry.groupId(request.getGroupId())),
          running.clientServer().loops().home(),
          running.clientServer().table(),
          request,
          timeout);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "interrupted", "the node is shutting down");
    }
  }

  @Override
  public void scheduleBackupSnapshot(GroupId group, long snapshotId) {
    ClusterMember member = member();
    ShardReplica shard = shard(member, group);
    ScheduledSnapshot scheduled =
        member
            .raft()
            .scheduleSnapshot(group, () -> shard.isAtCheck(snapshotId), SNAPSHOT_ENTRY_TIMEOUT);
    try {
      running.backupSnapshots().add(group, snapshotId, scheduled);
    } catch (IOException e) {
      throw new AdminException(Kind.FORBIDDEN_NOW, "no-cut", String.valueOf(e.getMessage()));
    }
  }

  @Override
  public long holdWrites(GroupId group, long snapshotId, Duration maxDuration) {
    running.movers().pauseCutOvers(shard(member(), group));
    long term = shard(member(), group).pauseWrites(snapshotId, maxDuration.toNanos());
    if (term < 0) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "not-held",
          "this node does not lead the shard, or another backup has paused its writes");
    }
    return term;
  }

  @Override
  public LogPosition commitBackupSnapshot(GroupId group, long snapshotId, Duration timeout) {
    return waitFor(shard(member(), group).checkAndResume(snapshotId), timeout);
  }

  @Override
  public LocalBackupSnapshots backupSnapshots() {
    return running.backupSnapshots();
  }

  @Override
  public int commandBytesMax() {
    return SettingsMapping.wholeValueBytesMax(config);
  }

  @Override
  public MoveStanding commitMoveStep(GroupId group, MoveStep step, Duration timeout) {
    ShardReplica shard = shard(member(), group);
    if (step.getStepCase() == MoveStep.StepCase.STEP_NOT_SET || !shard.supportsChunking()) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW, "old-level", "the shard does not support this step yet");
    }
    return waitFor(shard.commitMoveStep(step), timeout);
  }

  @Override
  public int elementBytesMax() {
    boolean chunked = running.views().get().featureLevel() > FeatureLevel.FIRST;
    return chunked
        ? (int)
            Math.min(
                SettingsMapping.commandBytesMax(config),
                running.clientServer().sessionContext().requestMemory().maxBytes())
        : commandBytesMax();
  }

  @Override
  public WeighResponse weigh(SlotSet slots, Duration timeout) {
    WeighResponse.Builder weights =
        WeighResponse.newBuilder()
            .setEvicts(running.dataLimit().evicts())
            .setRoomBytes(freeBytes());
    for (ShardReplica shard : member().shards().shards()) {
      weights.putBytesByGroup(
          shard.group().toString(),
          waitFor(shard.onLoop(machine -> machine.moves().bytesOf(slots)), timeout));
    }
    return weights.build();
  }

  private long freeBytes() {
    return running.isShortOfMemory() || running.disk().isFull()
        ? 0
        : running.dataLimit().freeBytes();
  }

  @Override
  public SurveyResponse survey(boolean load, Duration timeout) throws InterruptedException {
    SurveyResponse.Builder survey =
        SurveyResponse.newBuilder().setNodeId(self.getId()).setRoomBytes(freeBytes());
    List<Long> zeros = Collections.nCopies(HashSlot.COUNT, 0L);
    survey
        .addAllKeys(zeros)
        .addAllBytes(zeros)
        .addAllCommands(
            load ? running.clientServer().sessionContext().slotLoad().measure() : zeros);
    ClusterMember member = running.member();
    for (ShardReplica shard : member == null ? List.<ShardReplica>of() : member.shards().shards()) {
      var unused =
          waitFor(
              shard.onLoop(machine -> {
                shard.slots().served().stream()
                    .forEach(slot ->
                        survey
                            .setKeys(slot, machine.keysInSlot(slot))
                            .setBytes(slot, machine.moves().bytesOf(slot)));
                return survey;
              }),
              timeout);
    }
    return survey.build();
  }

  @Override
  public long snapshot(GroupId group, Duration timeout) {
    return ReplicaRegistry.awaitChange(member().raft().takeSnapshot(group), timeout).index();
  }

  @Override
  public void transferLeadership(GroupId group, NodeId to, Duration timeout) {
    ReplicaRegistry.awaitChange(member().raft().transferLeadership(group, to), timeout);
  }

  @Override
  public void openReplica(GroupId group) {
    if (group.equals(member().metadata().id())) {
      return; // The metadata replica is opened at startup, and the node keeps a reference to it.
    }
    try {
      member().groups().join(group);
    } catch (IOException e) {
      throw new AdminException(Kind.INTERNAL, "disk", String.valueOf(e.getMessage()));
    }
  }

  @Override
  public void closeReplica(GroupId group) {
    try {
      member().groups().leave(group);
      member().shards().remove(group);
    } catch (IOException e) {
      throw new AdminException(Kind.INTERNAL, "disk", String.valueOf(e.getMessage()));
    }
  }

  @Override
  public void changeMembers(ChangeMembersRequest request, Duration timeout) {
    ClusterMember member = member();
    GroupId group = ReplicaRegistry.groupId(request.getGroupId());
    GroupStatus now = member.raft().status(group);
    if (now == null) {
      throw new AdminException(
          Kind.NOT_FOUND, "no-replica", "this node holds no replica of group " + group);
    }
    boolean expected =
        sameNodes(now.voters(), request.getExpectedVotersList())
            && sameNodes(now.listeners(), request.getExpectedListenersList());
    if (!expected) {
      throw new AdminException(
          Kind.OVERTAKEN,
          "different-members",
          "group " + group + " does not have the expected members");
    }
    CompletableFuture<Void> change =
        member
            .raft()
            .changeMembers(
                group,
                new RaftHost.Members(now.voters(), now.listeners()),
                new RaftHost.Members(
                    request.getVotersList().stream().map(ReplicaRegistry::peer).toList(),
                    request.getListenersList().stream().map(ReplicaRegistry::peer).toList()));
    long deadline = System.nanoTime() + timeout.toNanos();
    while (true) {
      long left = Math.max(1, deadline - System.nanoTime());
      try {
        ReplicaRegistry.awaitChange(
            change, Duration.ofNanos(Math.min(left, NO_OP_INTERVAL.toNanos())));
        return;
      } catch (AdminException e) {
        if (!e.reason().equals("timeout") || System.nanoTime() - deadline >= 0) {
          throw e;
        }
        proposeNoOp(member, group);
      }
    }
  }

  /**
   * Proposes a no-op entry to the group. Ratis considers a new member caught up once it has
   * acknowledged an entry. A member that already has all entries from an interrupted attempt has
   * nothing to acknowledge until the next write (observed on an idle metadata group).
   */
  private static void proposeNoOp(ClusterMember member, GroupId group) {
    ShardReplica shard = member.shards().shard(group);
    if (group.equals(member.metadata().id())) {
      member
          .metadata()
          .propose(
              MetadataEntry.newBuilder().setBarrier(Barrier.getDefaultInstance()).build(),
              outcome -> {});
    } else if (shard != null) {
      CompletableFuture<LogPosition> unused = shard.propose(LogEntry.Advance::new);
    }
  }

  private static boolean sameNodes(List<io.flotilla.node.raft.Peer> peers, List<String> ids) {
    return peers.stream()
        .map(p -> p.node().hex())
        .sorted()
        .toList()
        .equals(ids.stream().sorted().toList());
  }

  @Override
  public int drain(boolean undrain) {
    member();
    return running.drain(undrain);
  }

  // Settings

  @Override
  public List<Setting> nodeSettings() {
    List<Setting> settings = new ArrayList<>();
    for (ConfigKey<?> key : ConfigKeys.all()) {
      settings.add(
          Setting.newBuilder()
              .setName(key.name())
              .setValue(config.text(key))
              .setDefaultValue(key.defaultText())
              .setDescription(key.description())
              .setScope(SettingScope.SETTING_SCOPE_NODE)
              .build());
    }
    return settings;
  }

  @Override
  public List<ClusterSetting> clusterSettings() {
    return running.clusterSettings();
  }

  @Override
  public List<String> importUsers(String file) {
    return running.clientServer().users().load(file);
  }
}
