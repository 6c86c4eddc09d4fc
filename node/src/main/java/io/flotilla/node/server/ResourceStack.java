package io.flotilla.node.server;

import static io.flotilla.node.raft.transport.Causes.rootOf;

import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import java.io.IOException;
import java.net.ServerSocket;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stack of the resources a node has opened. They are closed in reverse order, so a failed startup
 * closes exactly what it opened.
 */
final class ResourceStack {
  private static final Logger log = LoggerFactory.getLogger(ResourceStack.class);

  private final Deque<AutoCloseable> opened = new ArrayDeque<>();

  private final NodeConfig config;

  ResourceStack(NodeConfig config) {
    this.config = config;
  }

  <T extends AutoCloseable> T push(T resource) {
    opened.push(resource);
    return resource;
  }

  <T extends AutoCloseable> T onPort(ConfigKey<HostPort> key, Callable<T> listen)
      throws StartupException {
    return push(forPort(key, listen));
  }

  /** Runs a step of opening a port, and reports any failure as a failure to listen on that port. */
  <T> T forPort(ConfigKey<HostPort> key, Callable<T> step) throws StartupException {
    try {
      return step.call();
    } catch (Exception e) {
      throw new StartupException(
          NodeExitCode.PORT_UNAVAILABLE,
          "cannot listen on " + config.of(key) + " (" + key + "): " + rootOf(e).getMessage(),
          e);
    }
  }

  /** Fails early if a port that will be bound later is in use. */
  void probe(ConfigKey<HostPort> key) throws StartupException {
    probe(key, config.of(key));
  }

  /** Like {@link #probe(ConfigKey)}, for this address of a setting. */
  void probe(ConfigKey<?> key, HostPort address) throws StartupException {
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true); // A port that is only in TIME_WAIT counts as free.
      socket.bind(address.bindAddress());
    } catch (IOException | RuntimeException e) {
      throw new StartupException(
          NodeExitCode.PORT_UNAVAILABLE,
          "cannot listen on " + address + " (" + key + "): " + rootOf(e).getMessage(),
          e);
    }
  }

  /** Closes all resources, continuing after failures. */
  void close() {
    while (!opened.isEmpty()) {
      AutoCloseable resource = opened.pop();
      try {
        resource.close();
      } catch (Exception e) {
        log.warn("cannot close a resource, continuing shutdown: resource={}", resource, e);
      }
    }
  }
}
