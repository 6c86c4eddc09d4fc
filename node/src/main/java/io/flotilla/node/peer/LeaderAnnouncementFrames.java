package io.flotilla.node.peer;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/**
 * Announces leadership. A node that becomes a group's leader notifies all peers, and again each
 * peer whose link comes up, so that their routers need not wait for the metadata group
 * (docs/internals/cluster.md#metadata-group). Thread-safe.
 */
public final class LeaderAnnouncementFrames {
  private final PeerMesh mesh;
  private final NodeId self;
  private final Map<GroupId, LeaderHint> ledGroups = new ConcurrentHashMap<>();

  /**
   * Uses this mesh.
   *
   * @param listener receives other nodes' announcements of their own leadership (third-party hints
   *     are ignored), on the mesh's event loop
   */
  public LeaderAnnouncementFrames(
      PeerMesh mesh, NodeId self, BiConsumer<GroupId, LeaderHint> listener) {
    this.mesh = mesh;
    this.self = self;
    mesh.handle(
        FrameKind.LEADER_HINT,
        (from, body, responder) -> {
          FrameCodec.Hint received = FrameCodec.leaderHint(body);
          if (received.hint().node().equals(from)) {
            listener.accept(received.group(), received.hint());
          }
        });
    mesh.onLinkUp(peer ->
        List.copyOf(ledGroups.entrySet())
            .forEach(each ->
                mesh.send(
                    peer,
                    FrameKind.LEADER_HINT,
                    FrameCodec.leaderHint(each.getKey(), each.getValue()))));
  }

  /** Called when a group's leader changes. Only this node's own leadership is announced. */
  public void leaderChanged(GroupId group, LeaderHint hint) {
    if (!hint.node().equals(self)) {
      ledGroups.remove(group);
    } else if (!hint.equals(ledGroups.put(group, hint))) {
      mesh.broadcast(FrameKind.LEADER_HINT, FrameCodec.leaderHint(group, hint));
    }
  }
}
