package io.flotilla.node.peer;

import io.flotilla.node.proposal.ProgressReport;
import io.flotilla.node.proposal.ReplicaProgress;
import io.flotilla.statemachine.metadata.NodeId;
import java.util.function.Predicate;

/** The reports of {@link ReplicaProgress} over the mesh. */
public final class ProgressFrames implements ReplicaProgress.Peers {
  private final PeerMesh mesh;
  private final Predicate<NodeId> neverReports;

  private ProgressFrames(PeerMesh mesh, Predicate<NodeId> neverReports) {
    this.mesh = mesh;
    this.neverReports = neverReports;
  }

  /**
   * Carries reports both ways. Once, before the mesh has peers.
   *
   * @param neverReports whether a node's program is too old for them
   */
  public static void serve(
      PeerMesh mesh, ReplicaProgress progress, Predicate<NodeId> neverReports) {
    ProgressFrames frames = new ProgressFrames(mesh, neverReports);
    mesh.handle(
        FrameKind.PROGRESS,
        (from, body, back) -> {
          ProgressReport report = FrameCodec.progress(body);
          progress.heard(from, report);
          if (report.wantsAnswer()) {
            back.send(FrameKind.PROGRESS, FrameCodec.progress(progress.report(false)));
          }
        });
    mesh.onLinkUp(peer -> frames.send(peer, progress.report(true)));
    mesh.onLinkDown(progress::lost);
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
