package io.flotilla.node.rollback;

import io.flotilla.proto.history.Generation;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Gives a peer at its known address precedence over a process with its ID elsewhere. Until that
 * peer has reported a generation, the history cannot tell its copy from a node that has moved.
 *
 * <p>Guarded by its {@link DirectoryHistory}.
 */
final class MovedPeers {
  /** After this node's start, peers have this long to connect from their known addresses. */
  static final Duration HEAD_START = Duration.ofSeconds(5);

  /** A handshake names a run that may never become durable, so it is evidence only for a while. */
  static final Duration EVIDENCE = Duration.ofMinutes(10);

  private record Arrival(long runId, long nanos) {}

  private final RefusedCopies copies;
  private final long startNanos;
  private final Map<NodeId, Arrival> atKnownAddress = new HashMap<>();

  MovedPeers(RefusedCopies copies) {
    this.copies = copies;
    this.startNanos = copies.nanoTime();
  }

  /** Returns why a process that continues the last seen generation is refused, or null. */
  @Nullable String refusal(NodeId peer, Generation lastSeen, List<Generation> runs) {
    if (runs.isEmpty() || lastSeen.getAddressHash() == 0) {
      return null;
    }
    long now = copies.nanoTime();
    if (runs.getLast().getAddressHash() == lastSeen.getAddressHash()) {
      atKnownAddress.put(peer, new Arrival(runs.getLast().getRunId(), now));
      return null;
    }
    Arrival original = atKnownAddress.get(peer);
    if (original == null) {
      return now - startNanos < HEAD_START.toNanos()
          ? "the node has a new address; waiting briefly for a node at its earlier one"
          : null;
    }
    return now - original.nanos < EVIDENCE.toNanos()
            && runs.stream().noneMatch(run -> run.getRunId() == original.runId)
        ? copies.refuse(peer)
        : null;
  }
}
