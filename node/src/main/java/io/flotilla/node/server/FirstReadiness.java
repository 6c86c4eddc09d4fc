package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.RejoinCheck;
import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The conditions that a node must meet once after it starts, so that another node may stop when
 * this one is ready. Later they do not apply: one node's fault must not make the others unready.
 *
 * <p>{@code flotilla up} recognizes the reasons about links and replacements by their first words.
 *
 * <p>Guarded by its {@link NodeHealth}.
 */
final class FirstReadiness {
  private final PeerLinks peers;
  private @Nullable Long firstCheckNanos;
  private volatile boolean reached;

  /** Kept when all reports expire, because a peer's pause is no evidence about another node. */
  private Map<NodeId, FaultReport> lastReports = Map.of();

  FirstReadiness(PeerLinks peers) {
    this.peers = peers;
  }

  /** Thread-safe. */
  boolean isReached() {
    return reached;
  }

  /** Returns the unmet condition, or an empty string. Call while the node is otherwise ready. */
  String check(
      ClusterMember member,
      List<ReplicaReadiness.Problem> problems,
      Map<NodeId, FaultReport> reports,
      long nowNanos) {
    if (reached) {
      return "";
    }
    if (firstCheckNanos == null) {
      firstCheckNanos = nowNanos;
    }
    if (!reports.isEmpty()) {
      lastReports = reports;
    }
    Duration waited = Duration.ofNanos(nowNanos - firstCheckNanos);
    // Only the metadata group can still have a problem. Shards serve while it has no quorum.
    String obstacle =
        problems.stream()
            .filter(problem -> problem.kind() == ReplicaReadiness.Kind.BEHIND)
            .map(ReplicaReadiness.Problem::toString)
            .findFirst()
            .or(() -> unfinishedReplacement(member))
            .or(() -> movingReplica(member))
            .or(() -> missingLinks(member, waited))
            .orElse("");
    reached = obstacle.isEmpty();
    return obstacle;
  }

  private static Optional<String> unfinishedReplacement(ClusterMember member) {
    // Without a leader the predecessor cannot be retired, so only its shards count.
    boolean hasLeader = member.metadata().log().leader() != null;
    MetadataState state = member.metadata().state();
    Node self = DisplayNames.maybeNode(state, member.raft().self().hex());
    return self == null
        ? Optional.of("has not caught up with the metadata group")
        : state.getNodesList().stream()
            .filter(node -> node.getId().equals(self.getReplaces()))
            .filter(node -> hasLeader || holdsShard(state, node))
            .map(node -> ProtocolMessage.REPLACING_NODE.text() + " " + node.getName())
            .findAny();
  }

  private static boolean holdsShard(MetadataState state, Node node) {
    return state.getShardsList().stream()
        .anyMatch(shard -> shard.getReplicasList().contains(node.getId()));
  }

  /** {@link ReplicaReadiness} ignores a replica that is moving, although it may be a voter. */
  private static Optional<String> movingReplica(ClusterMember member) {
    for (GroupId group : member.raft().groups()) {
      ShardLog log = member.raft().log(group);
      ShardReplica replica = member.shards().shard(group);
      if (log != null
          && replica != null
          && !replica.hasCaughtUp()
          && log.voters().current().contains(member.raft().self())) {
        return Optional.of("has not caught up with a shard that is moving");
      }
    }
    return Optional.empty();
  }

  private Stream<NodeId> awaitedVoters(Set<NodeId> voters, NodeId self, Duration waited) {
    List<NodeId> missing =
        voters.stream()
            .filter(
                voter -> !voter.equals(self) && peers.contact(voter) != RejoinCheck.Contact.LINKED)
            .toList();
    boolean needsAll =
        !RejoinCheck.hasSpareVoter(voters.size(), missing.size())
            && peers.hasPeerThatWasReadyFirst();
    return missing.stream()
        .filter(voter ->
            needsAll || RejoinCheck.awaits(voter, peers.contact(voter), lastReports, waited));
  }

  private Optional<String> missingLinks(ClusterMember member, Duration waited) {
    NodeId self = member.raft().self();
    List<String> names =
        member.raft().groups().stream()
            .flatMap(group -> Stream.ofNullable(member.raft().log(group)))
            .map(log -> log.voters().current())
            .filter(voters -> voters.contains(self))
            .flatMap(voters -> awaitedVoters(voters, self, waited))
            .distinct()
            .map(voter -> DisplayNames.nodeName(member.metadata().state(), voter.hex()))
            .sorted()
            .toList();
    return names.isEmpty()
        ? Optional.empty()
        : Optional.of(
            ProtocolMessage.WAITING_FOR_LINKS.text() + " to and from " + String.join(", ", names));
  }
}
