package io.flotilla.node;

import io.flotilla.node.config.HostPort;
import io.flotilla.node.metrics.Seldom;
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
 * Redis's protected mode: a node without a password takes clients of its own machine only, and
 * tells others what can be done. Clusters that were formed before there was one go on as they were,
 * and their nodes warn.
 *
 * <p>On the loops of the connections.
 */
final class ProtectedMode implements RespServer.Sessions {
  /** The cluster's setting, by Redis's name. */
  static final String SETTING = "protected-mode";

  private static final Logger log = LoggerFactory.getLogger(ProtectedMode.class);

  private static final Reply.Error DENIED =
      new Reply.Error(
          "DENIED This node has no password and is in protected mode, so it takes clients of its own machine"
              + " only. To let in others, 1) give it a password: name a file that has it as"
              + " client.password-file in the settings of each node; or, if nobody else can reach this port,"
              + " 2) say CONFIG SET protected-mode no on this node's machine, which is for the whole cluster, or"
              + " 3) set client.protected-mode to false in the settings of each node.");

  private static final ConnectionHandler NOBODY =
      new ConnectionHandler() {
        @Override
        public void request(byte[][] argv, long cost) {}

        @Override
        public void dropped(Drop why) {}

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

  /** Whoever tries again and again fills no log. */
  private final Seldom lines = new Seldom(Duration.ofMinutes(1));

  /**
   * Before these sessions.
   *
   * @param isOn whether strangers are refused where there is no password, else only told of
   */
  ProtectedMode(RespServer.Sessions sessions, BooleanSupplier hasPassword, BooleanSupplier isOn) {
    this.sessions = sessions;
    this.hasPassword = hasPassword;
    this.isOn = isOn;
  }

  @Override
  public ConnectionHandler open(Connection connection) {
    if (hasPassword.getAsBoolean() || isOfThisMachine(connection.remote())) {
      return sessions.open(connection);
    }
    boolean refused = isOn.getAsBoolean();
    if (lines.isDue(System.nanoTime())) {
      if (refused) {
        log.warn(
            "a client from {} is refused, since there is no password (protected mode)",
            connection.remote());
      } else {
        log.warn(
            "a client from {} is served without a password: whoever reaches this port can read, write and stop"
                + " this node. Set client.password-file, or `flotilla config set protected-mode yes`",
            connection.remote());
      }
    }
    if (!refused) {
      return sessions.open(connection);
    }
    connection.reply(DENIED, Protocol.RESP2);
    connection.closeAfterReplies();
    return NOBODY;
  }

  /** Whether an end of a connection, {@code ip:port}, is a loopback address. */
  static boolean isOfThisMachine(String end) {
    String address = end.substring(0, Math.max(0, end.lastIndexOf(':')));
    if (address.startsWith("[") && address.endsWith("]")) {
      address = address.substring(1, address.length() - 1);
    }
    return new HostPort(address, 1).isLoopback();
  }
}
