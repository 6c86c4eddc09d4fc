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
  private volatile @Nullable HealthReport own;

  /**
   * Starts the exchange. Call once, before the mesh has peers.
   *
   * @param onChange runs on the mesh's loop after a report has arrived or was forgotten
   */
  public HealthFrames(PeerMesh mesh, Runnable onChange) {
    this.mesh = mesh;
    mesh.handle(
        FrameKind.HEALTH,
        (from, body, responder) -> {
          received.put(from, FrameCodec.health(body));
          onChange.run();
        });
    mesh.onLinkUp(peer -> {
      HealthReport report = own;
      if (report != null) {
        mesh.send(peer, FrameKind.HEALTH, FrameCodec.health(report));
      }
    });
    mesh.onLinkDown(peer -> {
      received.remove(peer);
      onChange.run();
    });
  }

  /** Sends this node's report to every connected node. */
  public void broadcast(HealthReport report) {
    own = report;
    mesh.broadcast(FrameKind.HEALTH, FrameCodec.health(report));
  }

  /** Whether no latest report has a problem. */
  public boolean areAllHealthy() {
    for (HealthReport report : received.values()) {
      if (!report.isHealthy()) {
        return false;
      }
    }
    return true;
  }

  /** Returns the node's latest report, or null if there is none. */
  public @Nullable HealthReport of(NodeId node) {
    return received.get(node);
  }
}
