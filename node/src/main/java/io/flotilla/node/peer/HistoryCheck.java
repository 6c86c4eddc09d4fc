package io.flotilla.node.peer;

import io.flotilla.proto.history.Generation;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The part of the handshake in which a node learns that its data directory was rolled back, or that
 * the peer belongs to a copy of the cluster. Called on the mesh's event loop, so no method may
 * block.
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
        public List<Generation> recentRuns() {
          return List.of();
        }

        @Override
        public @Nullable String verify(NodeId peer, Generation seen, List<Generation> runs) {
          return null;
        }

        @Override
        public boolean isSuspended() {
          return false;
        }

        @Override
        public boolean isRejected() {
          return false;
        }
      };

  /** The latest known generation of the peer's directory; the default instance if there is none. */
  Generation lastSeen(NodeId peer);

  /** The latest runs of this node's directory, ending with this process. */
  List<Generation> recentRuns();

  /**
   * Compares this node's directory with the generation that an authenticated peer has seen, and
   * returns why the connection is refused, or null if it is not.
   *
   * @param runs the peer's {@link #recentRuns}; empty if its version sends none
   */
  @Nullable String verify(NodeId peer, Generation seen, List<Generation> runs);

  /** Whether this node's directory may be out of date. The mesh keeps no connection meanwhile. */
  boolean isSuspended();

  /** Whether this node's directory has been rejected, after which the mesh delivers no frame. */
  boolean isRejected();
}
