package io.flotilla.node.resp;

import io.netty.channel.epoll.Epoll;
import java.util.List;

/** The Netty transport that drives the sockets. */
public enum SocketTransport {
  /** Netty's native transport on Linux. */
  EPOLL,
  /** Java's selectors: macOS, or wherever the native library does not load. */
  NIO;

  /** The transports that work on this host, the preferred one first. */
  public static List<SocketTransport> available() {
    return Epoll.isAvailable() ? List.of(EPOLL, NIO) : List.of(NIO);
  }

  /** The transport that a node uses on this host. */
  public static SocketTransport preferred() {
    return available().getFirst();
  }
}
