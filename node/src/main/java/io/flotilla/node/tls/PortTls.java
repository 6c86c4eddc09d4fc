package io.flotilla.node.tls;

import io.netty.channel.Channel;

/**
 * The optional TLS layer between a port's sockets and its protocol. Called on each socket's event
 * loop.
 */
public interface PortTls {
  /** No TLS. */
  PortTls PLAIN =
      new PortTls() {
        @Override
        public void accepted(Channel socket, Runnable admitted) {
          admitted.run();
        }

        @Override
        public void connecting(Channel socket) {}
      };

  /**
   * Handles an accepted connection.
   *
   * @param admitted adds the protocol's handlers, which are then notified that the socket is
   *     active; never called for a rejected connection
   */
  void accepted(Channel socket, Runnable admitted);

  /** Prepares an outgoing connection to the same port of another node. */
  void connecting(Channel socket);
}
