package io.flotilla.node.peer;

import io.flotilla.node.guards.HealthReport;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Exchanges {@link HealthReport}s over the mesh. A report is sent periodically, when it changes and
 * when a link comes up, and is forgotten when the link goes down. Nodes that do not know the frame
 * skip it. Thread-safe.
 */
public final class HealthFrames {
  private final PeerMesh mesh;
  private final Map<NodeId, HealthReport> received = new ConcurrentHashMap<>();
  private volatile HealthReport own = HealthReport.assumed(false);

  /** Starts the exchange. Call once, before the mesh has peers. */
  public HealthFrames(PeerMesh mesh) {
    this.mesh = mesh;
    mesh.handle(
        FrameKind.HEALTH, (from, body, responder) -> received.put(from, FrameCodec.health(body)));
    mesh.onLinkUp(peer -> mesh.send(peer, FrameKind.HEALTH, FrameCodec.health(own)));
    mesh.onLinkDown(received::remove);
  }

  /** Sends this node's report to every connected node. */
  public void broadcast(HealthReport report) {
    own = report;
    mesh.broadcast(FrameKind.HEALTH, FrameCodec.health(report));
  }

  /** Returns the node's latest report, or null if there is none. */
  public @Nullable HealthReport of(NodeId node) {
    return received.get(node);
  }
}
