package io.flotilla.node.tls;

import io.netty.channel.Channel;

/** What stands between the sockets of one port and its protocol. On each socket's own loop. */
public interface PortTls {
  /** Nothing does. */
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
   * Somebody has connected.
   *
   * @param admitted adds the protocol's handlers, which are then told that the socket is active;
   *     never called for whoever is refused
   */
  void accepted(Channel socket, Runnable admitted);

  /** This node is about to connect to the same port of another one. */
  void connecting(Channel socket);
}
