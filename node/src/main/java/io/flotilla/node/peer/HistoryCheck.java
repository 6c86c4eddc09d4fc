package io.flotilla.node.peer;

import io.flotilla.proto.history.Generation;
import io.flotilla.statemachine.ids.NodeId;

/**
 * The part of the handshake in which a node learns that its data directory was rolled back. Called
 * on the mesh's event loop, so no method may block.
 */
public interface HistoryCheck {
  /** Remembers nothing and admits every peer. */
  HistoryCheck NONE =
      new HistoryCheck() {
        @Override
        public Generation lastSeen(NodeId peer) {
          return Generation.getDefaultInstance();
        }

        @Override
        public boolean verify(NodeId peer, Generation seen) {
          return true;
        }

        @Override
        public boolean isRejected() {
          return false;
        }
      };

  /** The latest known generation of the peer's directory; the default instance if there is none. */
  Generation lastSeen(NodeId peer);

  /**
   * Compares this node's directory with the generation that an authenticated peer has seen, and
   * returns whether the node may still take part in the cluster.
   */
  boolean verify(NodeId peer, Generation seen);

  /** Whether this node's directory has been rejected, after which the mesh delivers no frame. */
  boolean isRejected();
}
