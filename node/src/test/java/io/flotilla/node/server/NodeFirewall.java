package io.flotilla.node.server;

import io.flotilla.node.raft.Firewall;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Simulates network partitions between the nodes of a {@link NodesInProcess}, one direction at a
 * time. Blocks Raft messages through Ratis's hooks ({@link Firewall}) and peer frames through a
 * relay for each pair of nodes.
 *
 * <pre>
 *   n1 ─ connection of n1 to n2 ─▶ relay ─▶ n2      bytes wait in the relay while their direction is blocked,
 *      ◀───────── responses ──────       ◀──        as with TCP; nothing is rejected or closed
 * </pre>
 *
 * <p>Clients and operators can reach every node. The admin port is not blocked because it carries
 * no client reads or writes.
 */
final class NodeFirewall implements AutoCloseable {
  private record Link(String from, String to) {}

  private final NodesInProcess nodes;
  private final Firewall raft = new Firewall();
  private final Object lock = new Object();
  private final Set<Link> blocked = new HashSet<>();
  private final Set<Link> rejected = ConcurrentHashMap.newKeySet();
  private final Map<Link, Relay> relays = new HashMap<>();
  private final Map<String, InetSocketAddress> closedClientPorts = new ConcurrentHashMap<>();
  private final Map<Link, Integer> clientPortProbes = new ConcurrentHashMap<>();
  private boolean closed;

  /** Intercepts the traffic between these nodes, none of which may have been started yet. */
  NodeFirewall(NodesInProcess nodes) {
    this.nodes = nodes;
    for (String from : nodes.names()) {
      nodes.dial(from, (peer, advertised) -> relay(from, advertised));
    }
  }

  private InetSocketAddress relay(String from, InetSocketAddress advertised) {
    for (String to : nodes.names()) {
      if (nodes.port(to, "client") == advertised.getPort()) {
        InetSocketAddress redirected = closedClientPorts.getOrDefault(to, advertised);
        clientPortProbes.merge(new Link(from, to), 1, Integer::sum);
        return redirected;
      }
      if (nodes.port(to, "peer") == advertised.getPort() && !to.equals(from)) {
        synchronized (lock) {
          return relays.computeIfAbsent(new Link(from, to), Relay::new).address();
        }
      }
    }
    return advertised;
  }

  private NodeId id(String name) {
    return new NodeId(nodes.node(name).self().getId());
  }

  /** Blocks traffic from one node to the other. */
  void block(String source, String target) {
    raft.block(id(source), id(target));
    synchronized (lock) {
      blocked.add(new Link(source, target));
    }
  }

  /** Holds back only the peer frames from one node to the other; Raft messages still pass. */
  void holdPeerFrames(String source, String target) {
    synchronized (lock) {
      blocked.add(new Link(source, target));
    }
  }

  /** Closes one node's connections to the other's peer port, now and until healed. */
  void rejectPeerConnections(String source, String target) {
    Link link = new Link(source, target);
    rejected.add(link);
    synchronized (lock) {
      Objects.requireNonNull(relays.get(link)).closeConnections();
    }
  }

  /** Refuses the other nodes' connections to a node's client port. */
  void rejectClientConnections(String target) {
    closedClientPorts.put(
        target, new InetSocketAddress(InetAddress.getLoopbackAddress(), TestPorts.one()));
  }

  int clientPortProbes(String source, String target) {
    return clientPortProbes.getOrDefault(new Link(source, target), 0);
  }

  /** Blocks traffic between a node and all others in both directions. */
  void isolate(String name) {
    for (String other : nodes.names()) {
      if (!other.equals(name)) {
        block(name, other);
        block(other, name);
      }
    }
  }

  /** Opens all links. */
  void heal() {
    raft.heal();
    rejected.clear();
    closedClientPorts.clear();
    synchronized (lock) {
      blocked.clear();
      lock.notifyAll();
    }
  }

  private void awaitOpen(Link direction) throws InterruptedException {
    synchronized (lock) {
      while (blocked.contains(direction) && !closed) {
        lock.wait();
      }
    }
  }

  @Override
  public void close() {
    raft.close();
    synchronized (lock) {
      closed = true;
      lock.notifyAll();
      relays.values().forEach(Relay::close);
    }
  }

  /** Accepts one node's connections to another and forwards bytes in each unblocked direction. */
  private final class Relay {
    private final Link link;
    private final ServerSocket server;
    private final List<Socket> sockets = new ArrayList<>();

    Relay(Link link) {
      this.link = link;
      try {
        server = new ServerSocket(0, 16, InetAddress.getLoopbackAddress());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      Thread unused = Thread.ofVirtual().start(this::accept);
    }

    InetSocketAddress address() {
      return new InetSocketAddress(InetAddress.getLoopbackAddress(), server.getLocalPort());
    }

    private void accept() {
      try {
        while (true) {
          Socket near = track(server.accept());
          Thread unused = Thread.ofVirtual().start(() -> connect(near));
        }
      } catch (IOException e) {
        close();
      }
    }

    private void connect(Socket near) {
      if (rejected.contains(link)) {
        closeSocket(near);
        return;
      }
      try {
        Socket far =
            track(new Socket(InetAddress.getLoopbackAddress(), nodes.port(link.to, "peer")));
        Thread unused =
            Thread.ofVirtual().start(() -> forward(far, near, new Link(link.to, link.from)));
        forward(near, far, link);
      } catch (IOException e) {
        closeSocket(near);
      }
    }

    private Socket track(Socket socket) throws IOException {
      socket.setTcpNoDelay(true);
      synchronized (sockets) {
        sockets.removeIf(Socket::isClosed);
        sockets.add(socket);
      }
      return socket;
    }

    private void forward(Socket from, Socket to, Link direction) {
      try (from;
          to) {
        InputStream in = from.getInputStream();
        OutputStream out = to.getOutputStream();
        byte[] buffer = new byte[8192];
        for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
          awaitOpen(direction);
          out.write(buffer, 0, n);
        }
      } catch (IOException e) {
        closeSocket(to); // one side has closed, so close the other
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private void closeSocket(Socket socket) {
      try {
        socket.close();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    void close() {
      try {
        server.close();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      closeConnections();
    }

    void closeConnections() {
      synchronized (sockets) {
        sockets.forEach(this::closeSocket);
      }
    }
  }
}
