package io.flotilla.node.server;

import static io.flotilla.node.server.MemberAccess.proposeAndWait;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.placement.RebuildSteps;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ReplicaHandler;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.metadata.Barrier;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Executes requests for the running node's Raft replicas. */
final class LocalReplicaHandler implements ReplicaHandler {
  /** Interval between no-op entries proposed to a group during a membership change. */
  private static final Duration NO_OP_INTERVAL = Duration.ofSeconds(1);

  private final MemberAccess access;
  private volatile @Nullable RebuildSteps rebuildSteps;

  LocalReplicaHandler(MemberAccess access) {
    this.access = access;
  }

  @Override
  public MetadataVerdict propose(MetadataEntry entry, Duration timeout) {
    MetadataGroup metadata = access.member().metadata();
    if (!metadata.log().isLeader()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION, "not-leader", "this node does not lead the metadata group");
    }
    return proposeAndWait(metadata, entry, timeout).result().message();
  }

  @Override
  public long snapshot(GroupId group, Duration timeout) {
    return ReplicaRegistry.awaitChange(access.member().raft().takeSnapshot(group), timeout).index();
  }

  @Override
  public void transferLeadership(GroupId group, NodeId to, Duration timeout) {
    ReplicaRegistry.awaitChange(access.member().raft().transferLeadership(group, to), timeout);
  }

  @Override
  public void openReplica(GroupId group) {
    if (group.equals(access.member().metadata().id())) {
      return; // The metadata replica is opened at startup, and the node keeps a reference to it.
    }
    try {
      access.member().groups().join(group);
    } catch (IOException e) {
      throw new AdminException(Kind.INTERNAL, "disk", String.valueOf(e.getMessage()));
    }
  }

  @Override
  public void closeReplica(GroupId group) {
    try {
      access.member().groups().leave(group);
      access.member().shards().remove(group);
    } catch (IOException e) {
      throw new AdminException(Kind.INTERNAL, "disk", String.valueOf(e.getMessage()));
    }
  }

  void serveRebuilds(RebuildSteps steps) {
    rebuildSteps = steps;
  }

  @Override
  public LogPosition rebuild(GroupId group, String node, boolean add) {
    RebuildSteps steps = rebuildSteps;
    if (steps == null) {
      throw new AdminException(Kind.FAILED_PRECONDITION, "not-leader", "this node is starting");
    }
    try {
      return steps.take(group, node, add);
    } catch (MoveException e) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION, e.reason(), String.valueOf(e.getMessage()));
    } catch (MetadataUnavailableException e) {
      throw new AdminException(Kind.UNAVAILABLE, "no-metadata", String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNAVAILABLE, "interrupted", "the node is stopping");
    }
  }

  @Override
  public void changeMembers(ChangeMembersRequest request, Duration timeout) {
    ClusterMember member = access.member();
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
          Kind.ABORTED,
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
}
