package io.flotilla.node.peer;

import io.flotilla.node.guards.ClientPortProbe.Outcome;
import io.flotilla.node.guards.FaultReport.Port;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.ids.NodeId;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Opens and accepts the connections with which nodes test each other's client and plain ports.
 *
 * <p>A node first announces the connection's source address over the peer port. The other node then
 * responds to that connection with one byte and closes it, before TLS and without a session, so it
 * appears in no statistic or log. Thread-safe.
 *
 * <pre>
 *   request := action:u8 sourcePort:u16 sourceAddress:(4 | 16)
 * </pre>
 */
public final class ProbeConnections {
  /** The lower numbers belong to {@code PeerQueries}. */
  private static final PeerCalls.Subject SUBJECT = new PeerCalls.Subject(128, "PORT_PROBE");

  private static final byte CANCEL = 0;
  private static final byte EXPECT_AT_CLIENT_PORT = 1;
  private static final byte EXPECT_AT_PLAIN_PORT = 2;
  private static final int HEADER_BYTES = 3;

  /** No RESP reply or TLS record starts with this byte. */
  private static final byte RESPONSE = 6;

  private static final int TIMEOUT_MILLIS = 2_000;
  private static final Duration ANNOUNCEMENT_LIFETIME = Duration.ofSeconds(30);

  private final Map<SocketAddress, Long> announcedNanos = new ConcurrentHashMap<>();
  private volatile @Nullable PeerCalls calls;

  /** Starts accepting announcements for the ports that are listening. */
  public void start(PeerCalls peerCalls, Predicate<Port> isListening) {
    peerCalls.register(SUBJECT, (from, body) -> onRequest(body, isListening));
    calls = peerCalls;
  }

  private CompletableFuture<byte[]> onRequest(ByteBuffer body, Predicate<Port> isListening) {
    if (body.remaining() < HEADER_BYTES) {
      throw new MalformedFrameException("truncated PORT_PROBE request");
    }
    byte action = body.get();
    InetSocketAddress source = readAddress(body);
    announcedNanos.values().removeIf(ProbeConnections::isExpired);
    if (action == CANCEL) {
      announcedNanos.remove(source);
    } else if (isListening.test(action == EXPECT_AT_PLAIN_PORT ? Port.PLAIN : Port.CLIENT)) {
      announcedNanos.put(source, System.nanoTime());
    } else {
      return CompletableFuture.failedFuture(new IOException("the port is closed"));
    }
    return CompletableFuture.completedFuture(new byte[0]);
  }

  private static InetSocketAddress readAddress(ByteBuffer body) {
    int port = Short.toUnsignedInt(body.getShort());
    byte[] address = new byte[body.remaining()];
    body.get(address);
    try {
      return new InetSocketAddress(InetAddress.getByAddress(address), port);
    } catch (UnknownHostException e) {
      throw new MalformedFrameException("invalid address in a PORT_PROBE request");
    }
  }

  private static boolean isExpired(long nanos) {
    return System.nanoTime() - nanos > ANNOUNCEMENT_LIFETIME.toNanos();
  }

  /** Returns a layer that responds to announced connections, and passes all others to the next. */
  public PortTls before(PortTls next) {
    return new PortTls() {
      @Override
      public void accepted(Channel socket, Runnable admitted) {
        SocketAddress source = socket.remoteAddress();
        Long nanos = source == null ? null : announcedNanos.remove(source);
        if (nanos == null || isExpired(nanos)) {
          next.accepted(socket, admitted);
        } else {
          var unused =
              socket
                  .writeAndFlush(Unpooled.wrappedBuffer(new byte[] {RESPONSE}))
                  .addListener(ChannelFutureListener.CLOSE);
        }
      }

      @Override
      public void connecting(Channel socket) {
        next.connecting(socket);
      }
    };
  }

  /** Connects to a node's port, whose address may be unresolved. Does not block. */
  public CompletableFuture<Outcome> probe(NodeId node, Port port, InetSocketAddress address) {
    return CompletableFuture.supplyAsync(
        () -> announceAndConnect(node, port, address), Thread::startVirtualThread);
  }

  private Outcome announceAndConnect(NodeId node, Port port, InetSocketAddress address) {
    try (Socket socket = new Socket(Proxy.NO_PROXY)) {
      InetSocketAddress target =
          new InetSocketAddress(InetAddress.getByName(address.getHostString()), address.getPort());
      socket.bind(new InetSocketAddress(localAddressToward(target), 0));
      socket.setSoTimeout(TIMEOUT_MILLIS);
      InetSocketAddress source = (InetSocketAddress) socket.getLocalSocketAddress();
      call(node, port == Port.PLAIN ? EXPECT_AT_PLAIN_PORT : EXPECT_AT_CLIENT_PORT, source);
      Outcome outcome = connect(socket, target);
      if (outcome == Outcome.FAILED) {
        call(node, CANCEL, source); // A client on this host may get the source port next.
      }
      return outcome;
    } catch (IOException | CompletionException e) {
      return Outcome
          .SKIPPED; // A failure of this host or of the peer link says nothing about the port.
    }
  }

  private static Outcome connect(Socket socket, InetSocketAddress target) {
    try {
      socket.connect(target, TIMEOUT_MILLIS);
      return socket.getInputStream().read() == RESPONSE ? Outcome.REACHED : Outcome.UNRECOGNIZED;
    } catch (IOException e) {
      return socket.isConnected() ? Outcome.UNRECOGNIZED : Outcome.FAILED;
    }
  }

  /** Connecting a datagram socket selects a route and sends nothing. */
  private static InetAddress localAddressToward(InetSocketAddress target) throws IOException {
    try (DatagramSocket route = new DatagramSocket()) {
      route.connect(target);
      return route.getLocalAddress();
    }
  }

  private void call(NodeId node, byte action, InetSocketAddress source) throws IOException {
    PeerCalls started = calls;
    if (started == null) {
      throw new IOException("this node has no peer links yet");
    }
    byte[] address = source.getAddress().getAddress();
    started
        .call(
            node,
            SUBJECT,
            HEADER_BYTES + address.length,
            out -> out.put(action).putShort((short) source.getPort()).put(address),
            Duration.ofMillis(TIMEOUT_MILLIS))
        .join();
  }
}
