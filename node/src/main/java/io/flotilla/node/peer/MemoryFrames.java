package io.flotilla.node.peer;

import io.flotilla.node.proposal.MemoryReport;
import io.flotilla.statemachine.metadata.NodeId;
import java.util.function.BiConsumer;

/** Carries {@link MemoryReport}s over the mesh. Nodes that do not know the frame skip it. */
public final class MemoryFrames {
  private final PeerMesh mesh;

  /** Passes the reports of other nodes to {@code receiver}, on the mesh's loop. */
  public MemoryFrames(PeerMesh mesh, BiConsumer<NodeId, MemoryReport> receiver) {
    this.mesh = mesh;
    mesh.handle(
        FrameKind.MEMORY, (from, body, back) -> receiver.accept(from, FrameCodec.memory(body)));
  }

  /** Sends a report to every node that is connected. Any thread. */
  public void broadcast(MemoryReport report) {
    mesh.broadcast(FrameKind.MEMORY, FrameCodec.memory(report));
  }
}
