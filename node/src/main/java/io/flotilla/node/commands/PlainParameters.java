package io.flotilla.node.commands;

import io.flotilla.node.session.Session;
import io.flotilla.statemachine.keyspace.Databases;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The read-only CONFIG parameters that have another value at the plain port. */
final class PlainParameters {
  private PlainParameters() {}

  /** Returns the value that a plain client sees; null if it is the same as at the cluster port. */
  static @Nullable String value(Session session, String name, String atClusterPort) {
    if (!session.isPlain()) {
      return null;
    }
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "databases" -> Integer.toString(Databases.COUNT);
      case "cluster-enabled" -> "no";
      case "port" -> port(session);
      case "tls-port" -> atClusterPort.equals("0") ? null : port(session);
      default -> null;
    };
  }

  /** Returns the port on which this node accepted the connection. */
  static String port(Session session) {
    String address = session.connection().local();
    return address.substring(address.lastIndexOf(':') + 1);
  }

  /** Explains why CONFIG SET cannot change one of these parameters. */
  static String reasonForRejection(String name) {
    return name.equals("port")
        ? "Unable to listen on this port: change listen.plain in the node's configuration file"
        : "can't set immutable config";
  }
}
