package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.resp.ProtocolException;
import io.flotilla.node.resp.RespServer;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Redis's protected mode: a node without a password accepts only loopback clients and sends other
 * clients an error that explains the options. Clusters created before protected mode existed keep
 * accepting all clients, and their nodes log a warning.
 *
 * <p>Runs on the connections' event loops.
 */
final class ProtectedMode implements RespServer.Sessions {

  private static final Logger log = LoggerFactory.getLogger(ProtectedMode.class);

  private static final Reply.Error DENIED =
      new Reply.Error(
          "DENIED This node is in protected mode and has no password, so it only accepts"
              + " connections from the loopback interface. To accept other clients, 1) run"
              + " CONFIG SET requirepass from this node's host, or set client.password-file on each"
              + " node to a file that contains a password; or, if"
              + " this port is not reachable by untrusted clients, 2) run CONFIG SET"
              + " protected-mode no from this node's host, which applies to the whole cluster,"
              + " or 3) set client.protected-mode to false on each node.");

  private static final ConnectionHandler NO_OP_HANDLER =
      new ConnectionHandler() {
        @Override
        public void request(byte[][] argv, long cost) {}

        @Override
        public void dropped(Drop reason) {}

        @Override
        public void malformed(ProtocolException error) {}

        @Override
        public void readComplete() {}

        @Override
        public void inputEnded() {}

        @Override
        public void tick() {}

        @Override
        public void closed() {}
      };

  private final RespServer.Sessions sessions;
  private final BooleanSupplier hasPassword;
  private final BooleanSupplier isOn;
  private final ConfigKey<String> passwordSetting;
  private final Reply.Error denial;

  /** Keeps a client that retries repeatedly from flooding the log. */
  private final LogThrottle logThrottle = new LogThrottle(Duration.ofMinutes(1));

  /**
   * Wraps {@code sessions}.
   *
   * @param isOn whether remote clients are rejected when there is no password; otherwise they are
   *     only logged
   */
  ProtectedMode(RespServer.Sessions sessions, BooleanSupplier hasPassword, BooleanSupplier isOn) {
    this(sessions, hasPassword, isOn, ConfigKeys.CLIENT_PASSWORD_FILE, DENIED);
  }

  /**
   * Wraps the sessions of a port that has its own password, and its own error for remote clients.
   */
  ProtectedMode(
      RespServer.Sessions sessions,
      BooleanSupplier hasPassword,
      BooleanSupplier isOn,
      ConfigKey<String> passwordSetting,
      Reply.Error denial) {
    this.passwordSetting = passwordSetting;
    this.denial = denial;
    this.sessions = sessions;
    this.hasPassword = hasPassword;
    this.isOn = isOn;
  }

  @Override
  public ConnectionHandler open(Connection connection) {
    if (hasPassword.getAsBoolean() || isLoopback(connection.remote())) {
      return sessions.open(connection);
    }
    boolean rejected = isOn.getAsBoolean();
    if (logThrottle.isDue(System.nanoTime())) {
      if (rejected) {
        log.warn(
            "rejected a remote client because protected mode is on and no password is set:"
                + " client={}. Set {}",
            connection.remote(),
            passwordSetting);
      } else {
        log.warn(
            "serving a remote client without a password, so anyone who can reach this port"
                + " can run all of its commands: client={}. Set {}, or"
                + " run `flotilla config set protected-mode yes`",
            connection.remote(),
            passwordSetting);
      }
    }
    if (!rejected) {
      return sessions.open(connection);
    }
    connection.reply(denial, Protocol.RESP2);
    connection.closeAfterReplies();
    return NO_OP_HANDLER;
  }

  /** Whether the {@code ip:port} endpoint has a loopback address. */
  static boolean isLoopback(String endpoint) {
    String address = endpoint.substring(0, Math.max(0, endpoint.lastIndexOf(':')));
    if (address.startsWith("[") && address.endsWith("]")) {
      address = address.substring(1, address.length() - 1);
    }
    return new HostPort(address, 1).isLoopback();
  }
}
