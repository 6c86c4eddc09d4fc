package io.flotilla.node;

import static io.flotilla.node.raft.RaftHost.rootOf;

import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.Key;
import io.flotilla.node.config.NodeConfig;
import java.io.IOException;
import java.net.ServerSocket;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a node has opened, on a pile: it is closed in the other order, so a start that fails closes
 * just that.
 */
final class OpenParts {
  private static final Logger log = LoggerFactory.getLogger(OpenParts.class);

  private final Deque<AutoCloseable> opened = new ArrayDeque<>();

  private final NodeConfig config;

  OpenParts(NodeConfig config) {
    this.config = config;
  }

  <T extends AutoCloseable> T keep(T part) {
    opened.push(part);
    return part;
  }

  <T extends AutoCloseable> T onPort(Key<HostPort> key, Callable<T> listen) throws StartException {
    try {
      return keep(listen.call());
    } catch (Exception e) {
      throw new StartException(
          ExitCode.PORT_UNAVAILABLE,
          "cannot listen on " + config.of(key) + " (" + key + "): " + rootOf(e).getMessage(),
          e);
    }
  }

  /** Fails now for a port that is taken, and will be listened on later. */
  void probe(Key<HostPort> key) throws StartException {
    AutoCloseable free =
        onPort(
            key,
            () -> {
              ServerSocket socket = new ServerSocket();
              try {
                socket.setReuseAddress(true); // What only lingers in TIME_WAIT is free.
                socket.bind(config.of(key).bindAddress());
                return socket;
              } catch (IOException e) {
                socket.close();
                throw e;
              }
            });
    opened.remove(free);
    try {
      free.close();
    } catch (Exception e) {
      throw new StartException(
          ExitCode.PORT_UNAVAILABLE, "cannot give up " + config.of(key) + " (" + key + ")", e);
    }
  }

  /** Closes all, whatever fails. */
  void close() {
    while (!opened.isEmpty()) {
      AutoCloseable part = opened.pop();
      try {
        part.close();
      } catch (Exception e) {
        log.warn("closing {} failed, and stopping goes on", part, e);
      }
    }
  }
}
