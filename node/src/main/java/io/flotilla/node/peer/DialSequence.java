package io.flotilla.node.peer;

import io.flotilla.statemachine.ids.NodeId;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The order in which an {@link OutboundPeer} tries to reach one advertised address: the address
 * itself, the peer's {@linkplain HostAddresses source}, and then the discovery address. That one
 * leads to an arbitrary node, and connects two nodes of which each has a stale address of the
 * other.
 *
 * <p>Not thread-safe.
 */
final class DialSequence {
  /** Finds one of three nodes in 96% of the sequences, and one of five in 83%. */
  private static final int DISCOVERY_ATTEMPTS = 8;

  /** Outlasts DNS caches. A peer that starts later does its own discovery. */
  private static final Duration DISCOVERY_PERIOD = Duration.ofMinutes(2);

  enum Route {
    ADVERTISED,
    SOURCE,
    DISCOVERY
  }

  /** Where one attempt connects to. Only the address of a source is resolved already. */
  record Target(Route route, InetSocketAddress address) {}

  private final PeerMesh mesh;
  private final NodeId peer;
  private final long createdNanos = System.nanoTime();
  private boolean hasConnected;
  private @Nullable InetSocketAddress triedSource;
  private int discoveryAttempts;

  DialSequence(PeerMesh mesh, NodeId peer) {
    this.mesh = mesh;
    this.peer = peer;
  }

  /** Records an attempt. One at the advertised address begins a new sequence. */
  void attempted(Target target) {
    switch (target.route) {
      case ADVERTISED -> {
        triedSource = null;
        discoveryAttempts = 0;
      }
      case SOURCE -> triedSource = target.address;
      case DISCOVERY -> discoveryAttempts++;
    }
  }

  void connected() {
    hasConnected = true;
  }

  /** Returns what to try if the current attempt fails; null at the end of the sequence. */
  @Nullable Target next(InetSocketAddress advertised) {
    InetSocketAddress source =
        mesh.hosts()
            .source(peer, advertised.getHostString())
            .map(ip -> new InetSocketAddress(ip, advertised.getPort()))
            .orElse(null);
    if (source != null && !source.equals(triedSource)) {
      return new Target(Route.SOURCE, source);
    }
    InetSocketAddress discovery = mesh.discoveryAddress();
    return discovery != null
            && !hasConnected
            && discoveryAttempts < DISCOVERY_ATTEMPTS
            && System.nanoTime() - createdNanos < DISCOVERY_PERIOD.toNanos()
        ? new Target(Route.DISCOVERY, discovery)
        : null;
  }
}
