package io.flotilla.node;

import io.flotilla.node.admin.AdminException;
import io.flotilla.node.admin.LocalNode;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.placement.LocalGroups;
import io.flotilla.node.placement.LocalGroups.Led;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.proposal.ShardLog;
import io.flotilla.node.proposal.ShardReplica;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.Peer;
import io.flotilla.node.replicas.Groups;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.statemachine.metadata.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The replicas of a running node, for reshaping. */
final class RunningGroups implements LocalGroups {
  /** A new member may take as long as it likes while it answers. */
  private static final Duration FILLING = Duration.ofDays(1);

  private static final Duration COMMIT = Duration.ofSeconds(10);

  private final ClusterMember member;
  private final Node self;
  private final LocalNode node;
  private final Predicate<NodeId> isAlive;

  RunningGroups(ClusterMember member, Node self, LocalNode node, Predicate<NodeId> isAlive) {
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
  public GroupId metadataGroup() {
    return member.metadata().id();
  }

  @Override
  public @Nullable Led led(GroupId group) {
    ShardLog log = member.raft().log(group);
    GroupStatus status = log != null && log.isLeaderReady() ? member.raft().status(group) : null;
    return status == null || status.role() != GroupStatus.Role.LEADER
        ? null
        : new Led(group, status.term(), ids(status.voters()), ids(status.listeners()));
  }

  private static List<String> ids(List<Peer> peers) {
    return peers.stream().map(peer -> peer.node().hex()).sorted().toList();
  }

  @Override
  public void change(Led seen, List<String> voters, List<String> listeners) {
    ChangeMembersRequest request =
        ChangeMembersRequest.newBuilder()
            .setGroupId(seen.group().toString())
            .addAllExpectedVoters(seen.voters())
            .addAllExpectedListeners(seen.listeners())
            .addAllVoters(records(voters))
            .addAllListeners(records(listeners))
            .build();
    requireAsSeen(seen);
    attempt(() -> node.changeMembers(request, FILLING));
  }

  private List<Node> records(List<String> ids) {
    return member.metadata().state().getNodesList().stream()
        .filter(each -> ids.contains(each.getId()))
        .toList();
  }

  private void requireAsSeen(Led seen) {
    if (!seen.equals(led(seen.group()))) {
      throw new MoveException("overtaken", "its leader or its members have changed meanwhile");
    }
  }

  @Override
  public LogPosition confirm(Led seen) {
    change(seen, seen.voters(), seen.listeners()); // refused while a change is not committed
    long index =
        member
            .shards()
            .confirmedIndex(seen.group())
            .completeOnTimeout(-1L, COMMIT.toMillis(), TimeUnit.MILLISECONDS)
            .exceptionally(deposed -> -1L)
            .join();
    requireAsSeen(seen);
    if (index < 0) {
      throw new MoveException("no-majority", "no majority of its voters answers");
    }
    attempt(member.groups()::markCounted);
    return new LogPosition(seen.term(), index);
  }

  @Override
  public void handOver(GroupId group, String to) {
    attempt(() -> node.transferLeadership(group, new NodeId(to), ClusterMember.HAND_OVER_TIMEOUT));
  }

  @Override
  public long bytes(GroupId group) {
    ShardReplica shard = member.shards().shard(group);
    return shard == null
        ? 0
        : shard
            .onLoop(machine -> machine.moves().bytesOf(shard.slots().served()))
            .completeOnTimeout(0L, COMMIT.toMillis(), TimeUnit.MILLISECONDS)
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
  public void found(GroupId group) {
    attempt(() -> member.groups().found(group, Groups.peer(self)));
  }

  @Override
  public void open(GroupId group, LogPosition floor) {
    member.shards().forget(group);
    attempt(() -> member.groups().joinAgain(group, floor));
  }

  @Override
  public void hide(GroupId group, boolean hidden) {
    member.groups().hide(group, hidden);
  }

  @Override
  public void discard(GroupId group) {
    attempt(() -> member.groups().discard(group));
    member.shards().forget(group);
  }

  private interface Deed {
    void run() throws IOException;
  }

  private static void attempt(Deed deed) {
    try {
      deed.run();
    } catch (AdminException | IOException e) {
      throw new MoveException("failed", String.valueOf(e.getMessage()));
    }
  }
}
