package io.flotilla.node.peer;

import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;

/**
 * Handles frames of one kind. Called on the mesh's event loop, in the order in which each peer sent
 * them; must not block. An exception closes the connection that delivered the frame.
 */
public interface FrameHandler {
  /**
   * Handles a frame.
   *
   * @param from the sender, as identified by the handshake
   * @param body read-only, valid only during the call
   * @param responder sends frames back over the same connection
   */
  void frame(NodeId from, ByteBuffer body, Responder responder);

  /** The connection that delivered a frame. */
  interface Responder {
    /**
     * Sends a frame back. May be called later and from any thread. The frame is dropped if the
     * connection is closed or congested.
     */
    void send(FrameKind kind, byte[] body);

    /** The same connection, for frames that must not be dropped. */
    PeerConnection connection();
  }
}
