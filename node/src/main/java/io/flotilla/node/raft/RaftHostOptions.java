package io.flotilla.node.raft;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.statemachine.metadata.NodeId;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Where a node's Raft server stands, how it talks, and what is known of its groups before it opens.
 *
 * @param self this node, under the id that it has had since its directory was made
 * @param host the address to listen on for the other members
 * @param port the port; 0 is not allowed, for the other members must know it
 * @param dir the node's Raft directory; made if it is missing
 * @param links what carries the messages, listening there; null where Ratis' own gRPC does
 * @param firstLeaders who stands at once in a group's first election after the start; the others of
 *     the group wait longer for it. Groups that are not there draw lots
 * @param leaving groups that count this node no more, and whose replicas it had begun to remove:
 *     what is left of them is removed unread
 * @param secret for Ratis' own gRPC; links see to it themselves
 */
public record RaftHostOptions(
    NodeId self,
    String host,
    int port,
    Path dir,
    RaftSettings settings,
    @Nullable RaftLinks links,
    Map<GroupId, NodeId> firstLeaders,
    Set<GroupId> leaving,
    ClusterSecret secret) {
  public RaftHostOptions {
    if (port == 0) {
      throw new IllegalArgumentException("a Raft server needs a port that others know");
    }
    if ((links == null) != (settings.transport() == RaftSettings.Transport.GRPC)) {
      throw new IllegalArgumentException("links for a Raft server over " + settings.transport());
    }
    firstLeaders = Map.copyOf(firstLeaders);
    leaving = Set.copyOf(leaving);
  }

  /** Options of a node that knows nothing of its groups. */
  public static RaftHostOptions of(
      NodeId self,
      String host,
      int port,
      Path dir,
      RaftSettings settings,
      @Nullable RaftLinks links) {
    return new RaftHostOptions(
        self, host, port, dir, settings, links, Map.of(), Set.of(), ClusterSecret.NONE);
  }

  /** These options, where it is known who should lead which group at first. */
  public RaftHostOptions withFirstLeaders(Map<GroupId, NodeId> leaders) {
    return new RaftHostOptions(self, host, port, dir, settings, links, leaders, leaving, secret);
  }

  /** These options, where it is known which replicas were being removed. */
  public RaftHostOptions withLeaving(Set<GroupId> groups) {
    return new RaftHostOptions(
        self, host, port, dir, settings, links, firstLeaders, groups, secret);
  }

  /** These options, in a cluster with this secret. */
  public RaftHostOptions withSecret(ClusterSecret shared) {
    return new RaftHostOptions(
        self, host, port, dir, settings, links, firstLeaders, leaving, shared);
  }
}
