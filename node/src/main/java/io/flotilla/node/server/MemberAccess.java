package io.flotilla.node.server;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.Node;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Gives admin requests access to the node's replicas, and reports failures as {@link
 * AdminException}.
 */
final class MemberAccess {
  private final Node self;
  private final NodeRuntimeState state;
  private final ClusterJoin clusterJoin;

  MemberAccess(Node self, NodeRuntimeState state, ClusterJoin clusterJoin) {
    this.self = self;
    this.state = state;
    this.clusterJoin = clusterJoin;
  }

  /** What the node is doing until it serves. */
  String joinState() {
    String progress = state.loadProgress().describe();
    return progress.isEmpty() ? clusterJoin.state() : "it " + DisplayNames.loading(progress);
  }

  ClusterMember member() {
    ClusterMember member = state.member();
    if (member == null) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "unformed",
          "node " + self.getName() + " is not serving yet: " + joinState());
    }
    return member;
  }

  static ShardReplica shard(ClusterMember member, GroupId group) {
    ShardReplica shard = member.shards().shard(group);
    if (shard == null) {
      throw new AdminException(
          Kind.NOT_FOUND, "no-replica", "this node holds no replica of group " + group);
    }
    return shard;
  }

  static <T> T waitFor(CompletableFuture<T> future, Duration timeout) {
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

  static MetadataGroup.Outcome.Decided proposeAndWait(
      MetadataGroup metadata, MetadataEntry entry, Duration timeout) {
    CompletableFuture<MetadataGroup.Outcome> outcome = new CompletableFuture<>();
    metadata.propose(entry, outcome::complete);
    return switch (waitFor(outcome, timeout)) {
      case MetadataGroup.Outcome.Decided d -> d;
      case MetadataGroup.Outcome.NotDone n ->
          throw new AdminException(Kind.FAILED_PRECONDITION, "not-leader", n.reason());
      case MetadataGroup.Outcome.Unknown u ->
          throw new AdminException(Kind.UNKNOWN_OUTCOME, "unknown", u.reason());
    };
  }
}
