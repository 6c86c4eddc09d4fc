package io.flotilla.node.peer;

import io.flotilla.node.shard.readindex.ProgressReport;
import io.flotilla.node.shard.readindex.ReplicaProgress;
import io.flotilla.statemachine.ids.NodeId;
import java.util.function.Predicate;

/** Carries {@link ReplicaProgress} reports over the mesh. */
public final class ProgressFrames implements ReplicaProgress.Peers {
  private final PeerMesh mesh;
  private final Predicate<NodeId> neverReports;

  private ProgressFrames(PeerMesh mesh, Predicate<NodeId> neverReports) {
    this.mesh = mesh;
    this.neverReports = neverReports;
  }

  /**
   * Starts sending and receiving reports. Call once, before the mesh has peers.
   *
   * @param neverReports whether a node's version is too old to send reports
   */
  public static void serve(
      PeerMesh mesh, ReplicaProgress progress, Predicate<NodeId> neverReports) {
    ProgressFrames frames = new ProgressFrames(mesh, neverReports);
    mesh.handle(
        FrameKind.PROGRESS,
        (from, body, responder) -> {
          ProgressReport report = FrameCodec.progress(body);
          progress.onReport(from, report);
          if (report.wantsResponse()) {
            responder.send(FrameKind.PROGRESS, FrameCodec.progress(progress.report(false)));
          }
        });
    mesh.onLinkUp(peer -> frames.send(peer, progress.report(true)));
    mesh.onLinkDown(progress::onDisconnected);
    progress.connect(frames);
  }

  @Override
  public void send(NodeId to, ProgressReport report) {
    mesh.send(to, FrameKind.PROGRESS, FrameCodec.progress(report));
  }

  @Override
  public void broadcast(ProgressReport report) {
    mesh.broadcast(FrameKind.PROGRESS, FrameCodec.progress(report));
  }

  @Override
  public boolean neverReports(NodeId node) {
    return neverReports.test(node);
  }
}
