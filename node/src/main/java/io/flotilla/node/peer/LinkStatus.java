package io.flotilla.node.peer;

import io.flotilla.statemachine.ids.NodeId;

/**
 * Status of the connection from this node to a peer, for display and metrics.
 *
 * @param node the peer
 * @param address its advertised address, as host:port
 * @param state the connection state
 * @param sinceMillis when it entered that state, Unix milliseconds
 * @param lastReceivedMillis when data was last received, Unix milliseconds; 0 if never
 * @param lastReceivedNanos the same on the monotonic clock
 * @param roundTripNanos of the last ping; −1 before the first
 * @param minRoundTripNanos of the recent pings; −1 if there are too few or the link is not up
 * @param error why the link is not up; empty if it is
 */
public record LinkStatus(
    NodeId node,
    String address,
    State state,
    long sinceMillis,
    long lastReceivedMillis,
    long lastReceivedNanos,
    long roundTripNanos,
    long minRoundTripNanos,
    String error) {
  /** Connection state. */
  public enum State {
    /** Resolving the address, connecting or handshaking. */
    CONNECTING,
    /** Ready to carry frames. */
    UP,
    /** Waiting for the next attempt. */
    DOWN
  }
}
