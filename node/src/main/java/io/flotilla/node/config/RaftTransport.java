package io.flotilla.node.config;

/** The transport for Raft messages between nodes. */
public enum RaftTransport {
  /** Flotilla's own links: one connection per pair of nodes. */
  LINKS,
  /** Ratis over gRPC. */
  GRPC
}
