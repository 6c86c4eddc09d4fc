package io.flotilla.node.peer;

import io.flotilla.node.shard.hooks.MemoryReport;
import io.flotilla.statemachine.ids.NodeId;
import java.util.function.BiConsumer;

/** Carries {@link MemoryReport}s over the mesh. Nodes that do not know the frame skip it. */
public final class MemoryReportFrames {
  private final PeerMesh mesh;

  /** Passes the reports of other nodes to {@code receiver}, on the mesh's loop. */
  public MemoryReportFrames(PeerMesh mesh, BiConsumer<NodeId, MemoryReport> receiver) {
    this.mesh = mesh;
    mesh.handle(
        FrameKind.MEMORY,
        (from, body, responder) -> receiver.accept(from, FrameCodec.memory(body)));
  }

  /** Sends a report to every connected node. Thread-safe. */
  public void broadcast(MemoryReport report) {
    mesh.broadcast(FrameKind.MEMORY, FrameCodec.memory(report));
  }
}
