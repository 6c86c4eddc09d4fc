package io.flotilla.node.peer;

import io.flotilla.statemachine.ids.NodeId;

/**
 * An open connection from a peer to this node, for display.
 *
 * @param node the peer
 * @param sinceMillis when its handshake completed, Unix milliseconds
 */
public record InboundLink(NodeId node, long sinceMillis) {}
