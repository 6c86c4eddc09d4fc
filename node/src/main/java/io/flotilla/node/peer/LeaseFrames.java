package io.flotilla.node.peer;

import io.flotilla.node.shard.lease.Lease;
import io.flotilla.node.shard.lease.LeaseGrant;
import io.flotilla.node.shard.lease.LeaseRequest;
import io.flotilla.node.shard.lease.NodeLeases;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;

/** Carries the requests and grants of followers' leases over the mesh. */
final class LeaseFrames implements NodeLeases.Transport {
  private static final int REQUEST_BYTES = 6 * Long.BYTES;
  private static final int GRANT_BYTES = REQUEST_BYTES + 2 * Long.BYTES;

  private final PeerMesh mesh;

  private LeaseFrames(PeerMesh mesh) {
    this.mesh = mesh;
  }

  static void serve(PeerMesh mesh, NodeLeases leases) {
    mesh.handle(
        FrameKind.LEASE_REQUEST,
        (from, body, responder) ->
            leases.onRequest(
                from,
                readRequest(body, REQUEST_BYTES),
                grant -> responder.send(FrameKind.LEASE_GRANT, encode(grant))));
    mesh.handle(
        FrameKind.LEASE_GRANT,
        (from, body, responder) ->
            leases.onGrant(
                new LeaseGrant(readRequest(body, GRANT_BYTES), body.getLong(), body.getLong())));
    leases.connect(new LeaseFrames(mesh));
  }

  @Override
  public void request(NodeId leader, LeaseRequest request) {
    mesh.write(leader, FrameKind.LEASE_REQUEST, writeRequest(request, REQUEST_BYTES).array());
  }

  @Override
  public void flush() {
    mesh.flush();
  }

  private static byte[] encode(LeaseGrant grant) {
    return writeRequest(grant.request(), GRANT_BYTES)
        .putLong(grant.floorIndex())
        .putLong(grant.horizonMillis())
        .array();
  }

  private static ByteBuffer writeRequest(LeaseRequest request, int frameBytes) {
    Lease lease = request.lease();
    return FrameCodec.put(
            ByteBuffer.allocate(frameBytes).putLong(request.incarnation()), request.group())
        .putLong(lease.startNanos())
        .putLong(lease.startWallMillis())
        .putLong(lease.term());
  }

  private static LeaseRequest readRequest(ByteBuffer in, int frameBytes) {
    if (in.remaining() != frameBytes) {
      throw new MalformedFrameException(
          "a lease frame has " + in.remaining() + " bytes instead of " + frameBytes);
    }
    return new LeaseRequest(
        in.getLong(), FrameCodec.group(in), new Lease(in.getLong(), in.getLong(), in.getLong()));
  }
}
