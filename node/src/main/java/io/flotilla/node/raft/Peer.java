package io.flotilla.node.raft;

import io.flotilla.statemachine.ids.NodeId;

/** A member of a Raft group: the node and the address of its Raft server. */
public record Peer(NodeId node, String host, int port) {
  /** The address in Ratis's host:port form. */
  String address() {
    return host + ":" + port;
  }
}
