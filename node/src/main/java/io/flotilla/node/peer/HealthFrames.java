package io.flotilla.node.peer;

import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Map;
import java.util.Set;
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
  private final Set<NodeId> readyAtFirstReport = ConcurrentHashMap.newKeySet();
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
          HealthReport report = FrameCodec.health(body);
          if (received.put(from, report) == null && report.hasBeenReady()) {
            readyAtFirstReport.add(from);
          }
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
      readyAtFirstReport.remove(peer);
      onChange.run();
    });
  }

  /** Sends this node's report to every connected node. */
  public void broadcast(HealthReport report) {
    own = report;
    mesh.broadcast(FrameKind.HEALTH, FrameCodec.health(report));
  }

  /** Whether a peer was ready before it connected to this node, and still accepts clients. */
  public boolean hasPeerThatWasReadyFirst() {
    return readyAtFirstReport.stream()
        .map(received::get)
        .anyMatch(report ->
            report != null
                && report.fitness() != LeaderFitness.DRAINED
                && report.fitness() != LeaderFitness.STOPPING);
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
