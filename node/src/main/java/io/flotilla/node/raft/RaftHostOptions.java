package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.raft.storage.LoadProgress;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.statemachine.ids.NodeId;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Options for opening a node's Raft server: its address, its transport, and what is known about its
 * groups.
 *
 * @param self this node's id, fixed since its directory was created
 * @param host the address to listen on for the other members
 * @param port the port; must not be 0, because the other members must know it
 * @param dir the node's Raft directory; created if missing
 * @param links the transport, which listens on that address; null when Ratis's gRPC is used
 * @param firstLeaders the node that campaigns immediately in each group's first election after
 *     startup, while the others wait longer; unlisted groups use random timeouts
 * @param leaving groups that this node has left and whose replicas it had started to remove; their
 *     remaining files are deleted unread
 * @param knownCommits the entries that no leader may replace
 * @param secret for Ratis's gRPC; the links authenticate on their own
 * @param connections the limit for Ratis's gRPC; the links have their own
 * @param quarantineDamaged whether a damaged replica is quarantined; otherwise opening fails
 * @param held the groups that count this node, whose replicas are damaged if they are missing
 * @param progress receives the stages of opening
 * @param retainedFrom the first log index that a group must keep for the archive; must not block
 */
@RecordBuilder
public record RaftHostOptions(
    NodeId self,
    String host,
    int port,
    Path dir,
    RaftSettings settings,
    @Nullable RaftLinks links,
    Map<GroupId, NodeId> firstLeaders,
    Set<GroupId> leaving,
    KnownCommits knownCommits,
    ClusterSecret secret,
    ConnectionLimit connections,
    boolean quarantineDamaged,
    Set<GroupId> held,
    LoadProgress progress,
    ToLongFunction<GroupId> retainedFrom)
    implements RaftHostOptionsBuilder.With {
  public RaftHostOptions {
    if (port == 0) {
      throw new IllegalArgumentException("the Raft server port must not be 0");
    }
    if ((links == null) != (settings.transport() == RaftSettings.Transport.GRPC)) {
      throw new IllegalArgumentException(
          "links must be set unless the transport is GRPC: transport=" + settings.transport());
    }
    firstLeaders = Map.copyOf(firstLeaders);
    leaving = Set.copyOf(leaving);
    held = Set.copyOf(held);
  }

  /** Options without any prior knowledge of the node's groups. */
  public static RaftHostOptions of(
      NodeId self,
      String host,
      int port,
      Path dir,
      RaftSettings settings,
      @Nullable RaftLinks links) {
    return new RaftHostOptions(
        self,
        host,
        port,
        dir,
        settings,
        links,
        Map.of(),
        Set.of(),
        KnownCommits.NONE,
        ClusterSecret.NONE,
        new ConnectionLimit("raft", () -> Integer.MAX_VALUE),
        false,
        Set.of(),
        new LoadProgress(),
        group -> Long.MAX_VALUE);
  }
}
