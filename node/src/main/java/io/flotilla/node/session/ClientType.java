package io.flotilla.node.session;

/** The client classes that Redis distinguishes in CLIENT LIST and in output buffer limits. */
public enum ClientType {
  NORMAL,
  /** Never used by a client here, because replicas follow the Raft log. */
  MASTER,
  /** A client that receives an RDB file or a replication stream. */
  REPLICA,
  /** A client with at least one subscription. */
  PUBSUB
}
