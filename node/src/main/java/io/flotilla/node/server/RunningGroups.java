package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.placement.LocalGroups;
import io.flotilla.node.placement.LocalGroups.LeaderView;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.Peer;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.ReplicaHandler;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Gives topology changes access to the replicas of a running node. */
final class RunningGroups implements LocalGroups {
  /** A new member may take practically unlimited time to catch up, as long as it responds. */
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofDays(1);

  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(10);

  private final ClusterMember member;
  private final Node self;
  private final ReplicaHandler node;
  private final Predicate<NodeId> isAlive;
  private final NodeHealth health;

  RunningGroups(
      ClusterMember member,
      Node self,
      ReplicaHandler node,
      Predicate<NodeId> isAlive,
      NodeHealth health) {
    this.health = health;
    this.member = member;
    this.self = self;
    this.node = node;
    this.isAlive = isAlive;
  }

  @Override
  public String self() {
    return self.getId();
  }

  @Override
  public boolean isAlive(String other) {
    return !other.isEmpty() && isAlive.test(new NodeId(other));
  }

  @Override
  public boolean isHealthy(LeaderView group, String other) {
    return (other.equals(self()) || !group.voters().contains(other))
        ? isAlive(other)
        : health.problemOf(member, group.group(), new NodeId(other)) == null;
  }

  @Override
  public GroupId metadataGroup() {
    return member.metadata().id();
  }

  @Override
  public @Nullable LeaderView leaderView(GroupId group) {
    ShardLog log = member.raft().log(group);
    GroupStatus status = log != null && log.isLeaderReady() ? member.raft().status(group) : null;
    return status == null || status.role() != GroupStatus.Role.LEADER
        ? null
        : new LeaderView(group, status.term(), ids(status.voters()), ids(status.listeners()));
  }

  private static List<String> ids(List<Peer> peers) {
    return peers.stream().map(peer -> peer.node().hex()).sorted().toList();
  }

  @Override
  public void change(LeaderView expected, List<String> voters, List<String> listeners) {
    ChangeMembersRequest request =
        ChangeMembersRequest.newBuilder()
            .setGroupId(expected.group().toString())
            .addAllExpectedVoters(expected.voters())
            .addAllExpectedListeners(expected.listeners())
            .addAllVoters(records(voters))
            .addAllListeners(records(listeners))
            .build();
    requireUnchanged(expected);
    attempt(() -> node.changeMembers(request, CATCH_UP_TIMEOUT));
  }

  private List<Node> records(List<String> ids) {
    return member.metadata().state().getNodesList().stream()
        .filter(each -> ids.contains(each.getId()))
        .toList();
  }

  private void requireUnchanged(LeaderView expected) {
    if (!expected.equals(leaderView(expected.group()))) {
      throw new MoveException("overtaken", "its leader or membership changed concurrently");
    }
  }

  @Override
  public LogPosition confirm(LeaderView expected) {
    change(
        expected,
        expected.voters(),
        expected.listeners()); // rejected while a membership change is uncommitted
    long index =
        member
            .shards()
            .confirmedIndex(expected.group())
            .completeOnTimeout(-1L, COMMIT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .exceptionally(deposed -> -1L)
            .join();
    requireUnchanged(expected);
    if (index < 0) {
      throw new MoveException("no-majority", "no quorum of its voters is responding");
    }
    attempt(member.groups()::markCounted);
    return new LogPosition(expected.term(), index);
  }

  @Override
  public void transferLeadership(GroupId group, List<String> candidates) {
    GroupStatus status = member.raft().status(group);
    List<NodeId> eligible =
        status == null ? List.of() : member.raft().transferTargets().eligible(status);
    // If none is eligible, the attempt fails with the reason.
    NodeId to =
        candidates.stream()
            .map(NodeId::new)
            .filter(eligible::contains)
            .findFirst()
            .orElse(new NodeId(candidates.getFirst()));
    attempt(() -> node.transferLeadership(group, to, ClusterMember.LEADERSHIP_TRANSFER_TIMEOUT));
  }

  @Override
  public long bytes(GroupId group) {
    ShardReplica shard = member.shards().shard(group);
    return shard == null
        ? 0
        : shard
            .onLoop(machine -> machine.moves().bytesOf(shard.slots().served()))
            .completeOnTimeout(0L, COMMIT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .exceptionally(unloaded -> 0L)
            .join();
  }

  @Override
  public Set<GroupId> held() {
    return member.groups().held();
  }

  @Override
  public boolean isOpen(GroupId group) {
    return member.raft().status(group) != null;
  }

  @Override
  public void createGroup(GroupId group) {
    attempt(() -> member.groups().createAsSoleVoter(group, ReplicaRegistry.peer(self)));
  }

  @Override
  public void open(GroupId group, LogPosition floor) {
    member.shards().remove(group);
    attempt(() -> member.groups().rejoin(group, floor));
  }

  @Override
  public void hide(GroupId group, boolean hidden) {
    member.groups().hide(group, hidden);
  }

  @Override
  public void discard(GroupId group) {
    attempt(() -> member.groups().discard(group));
    member.shards().remove(group);
  }

  private interface IoAction {
    void run() throws IOException;
  }

  private static void attempt(IoAction action) {
    try {
      action.run();
    } catch (AdminException | IOException e) {
      throw new MoveException("failed", String.valueOf(e.getMessage()));
    }
  }
}
