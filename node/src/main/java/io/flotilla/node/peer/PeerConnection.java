package io.flotilla.node.peer;

import java.nio.ByteBuffer;
import java.util.function.Consumer;

/**
 * One established connection of the mesh, for a protocol that needs every frame delivered in order
 * and bounds its unsent bytes itself. Used only on the mesh's event loop.
 */
public interface PeerConnection {
  /**
   * Sends a frame, which is lost only with the connection.
   *
   * @param body fills the buffer, which holds exactly {@code bytes} bytes, before this returns
   * @param onWritten called once the socket has taken the frame, unless the connection closes first
   */
  void sendReliably(FrameKind kind, int bytes, Consumer<ByteBuffer> body, Runnable onWritten);

  /** Adds a listener for the end of the connection. Listeners run in the order they were added. */
  void onClose(Runnable listener);

  /** Closes the connection. */
  void close();
}
