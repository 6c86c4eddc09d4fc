package io.flotilla.node.server;

import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.RejoinCheck;
import io.flotilla.node.guards.ReplicaReadiness;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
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
 * <p>Guarded by its {@link NodeHealth}.
 */
final class FirstReadiness {
  private final PeerLinks peers;
  private @Nullable Long firstCheckNanos;
  private volatile boolean reached;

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
    Duration waited = Duration.ofNanos(nowNanos - firstCheckNanos);
    // Only the metadata group can still have a problem. Shards serve while it has no quorum.
    String obstacle =
        problems.stream()
            .filter(problem -> problem.kind() == ReplicaReadiness.Kind.BEHIND)
            .map(ReplicaReadiness.Problem::toString)
            .findFirst()
            .or(() -> unfinishedReplacement(member))
            .or(() -> missingLinks(member, reports, waited))
            .orElse("");
    reached = obstacle.isEmpty();
    return obstacle;
  }

  private static Optional<String> unfinishedReplacement(ClusterMember member) {
    if (member.metadata().log().leader() == null) {
      return Optional.empty(); // This node's metadata may be old, and nothing can change it.
    }
    MetadataState state = member.metadata().state();
    Node self = DisplayNames.maybeNode(state, member.raft().self().hex());
    return self == null
        ? Optional.of("has not caught up with the metadata group")
        : state.getNodesList().stream()
            .filter(node -> node.getId().equals(self.getReplaces()))
            .map(node -> "has not finished replacing " + node.getName())
            .findAny();
  }

  private Optional<String> missingLinks(
      ClusterMember member, Map<NodeId, FaultReport> reports, Duration waited) {
    NodeId self = member.raft().self();
    List<String> names =
        member.raft().groups().stream()
            .flatMap(group -> Stream.ofNullable(member.raft().log(group)))
            .map(log -> log.voters().current())
            .filter(voters -> voters.contains(self))
            .flatMap(Set::stream)
            .distinct()
            .filter(voter -> !voter.equals(self))
            .filter(voter -> RejoinCheck.awaits(voter, peers.contact(voter), reports, waited))
            .map(voter -> DisplayNames.nodeName(member.metadata().state(), voter.hex()))
            .sorted()
            .toList();
    return names.isEmpty()
        ? Optional.empty()
        : Optional.of("is waiting for links to and from " + String.join(", ", names));
  }
}
