package io.flotilla.node.commands;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.SessionFeature;

/** The ports for Redis clients, which differ in how the node describes itself. */
public enum ClientPort implements SessionFeature {
  CLUSTER,
  PLAIN,

  /** A plain port that reports the role of a replica, which some Sentinel clients verify. */
  REPLICA;

  static ClientPort of(Session session) {
    return session.featureIfUsed(ClientPort.class) != null
        ? REPLICA
        : session.isPlain() ? PLAIN : CLUSTER;
  }

  /** Opens a session of the replica port. */
  public static ConnectionHandler openReplica(SessionContext context, Connection connection) {
    ConnectionHandler handler = context.openPlain(connection);
    if (handler instanceof Session session) {
      session.feature(ClientPort.class, unused -> REPLICA);
    }
    return handler;
  }
}
