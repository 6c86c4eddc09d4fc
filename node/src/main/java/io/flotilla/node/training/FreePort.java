package io.flotilla.node.training;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Finds a port for a short-lived node. Avoids OS-assigned ports: they come from the ephemeral
 * range, so an outgoing connection may take the port before the node is up.
 */
final class FreePort {
  /** Above the range of the tests, which may run at the same time; below the ephemeral ports. */
  private static final int LOWEST = 30_000;

  private static final int HIGHEST = 32_000;
  private static final int ATTEMPTS = 200;

  /** Sequential, not random: an allocated port remains unbound until its node is up. */
  private static final AtomicInteger next =
      new AtomicInteger(ThreadLocalRandom.current().nextInt(HIGHEST - LOWEST));

  private FreePort() {}

  /** Binds a free loopback port; closing the socket releases it. */
  static ServerSocket hold() throws IOException {
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      int port = LOWEST + next.getAndIncrement() % (HIGHEST - LOWEST);
      ServerSocket socket = new ServerSocket();
      try {
        socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 1);
        return socket;
      } catch (BindException taken) {
        socket.close();
      }
    }
    throw new BindException("no free port found in " + ATTEMPTS + " attempts");
  }
}
