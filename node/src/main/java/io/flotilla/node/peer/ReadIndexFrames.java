package io.flotilla.node.peer;

import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.statemachine.ids.NodeId;

/**
 * Carries ReadIndex rounds and replicas' read index requests over the mesh, between {@link
 * LocalShards} and the other nodes.
 *
 * <p>Wiring: create it, pass it to the shards, then call {@link #serve}.
 */
public final class ReadIndexFrames implements ReadIndexTransport {
  private final PeerMesh mesh;

  /** Uses this mesh, whose event loop must be the shards' home loop. */
  public ReadIndexFrames(PeerMesh mesh) {
    this.mesh = mesh;
  }

  /** Dispatches incoming frames to the shards. Call once, before the mesh has peers. */
  public void serve(LocalShards shards) {
    LeaseFrames.serve(mesh, shards.leases());
    mesh.handle(
        FrameKind.CONFIRM,
        (from, body, responder) ->
            responder.send(
                FrameKind.CONFIRMED,
                FrameCodec.confirmed(shards.onTermCheck(FrameCodec.confirm(body)))));
    mesh.handle(
        FrameKind.CONFIRMED,
        (from, body, responder) -> shards.onTermCheckResponse(from, FrameCodec.confirmed(body)));
    mesh.handle(
        FrameKind.READ_INDEX_REQUEST,
        (from, body, responder) ->
            shards.onReadIndexRequest(
                FrameCodec.readIndexRequest(body),
                response ->
                    responder.send(
                        FrameKind.READ_INDEX_RESPONSE, FrameCodec.readIndexResponse(response))));
    mesh.handle(
        FrameKind.READ_INDEX_RESPONSE,
        (from, body, responder) -> shards.onReadIndexResponse(FrameCodec.readIndexResponse(body)));
  }

  @Override
  public void sendTermCheck(NodeId to, TermCheckRequest request) {
    mesh.write(to, FrameKind.CONFIRM, FrameCodec.confirm(request));
  }

  @Override
  public void requestReadIndex(NodeId to, ReadIndexRequest request) {
    mesh.write(to, FrameKind.READ_INDEX_REQUEST, FrameCodec.readIndexRequest(request));
  }

  @Override
  public void flush() {
    mesh.flush();
  }
}
