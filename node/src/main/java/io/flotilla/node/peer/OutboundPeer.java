package io.flotilla.node.peer;

import com.google.protobuf.ByteString;
import io.flotilla.node.peer.DialSequence.Route;
import io.flotilla.node.peer.DialSequence.Target;
import io.flotilla.node.peer.LinkStatus.State;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.statemachine.ids.NodeId;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens and maintains the connection from this node to one peer.
 *
 * <pre>
 *            ┌───────────────────────────── backoff ◄──────────────┐
 *            ▼                                                     │
 *   resolve ─► connect ─► handshake ─► UP ── lost, silent, moved ──┤
 *      └─────────┴──────────┴── failed, rejected ──────────────────┘
 *                                         removed ─► closed
 * </pre>
 *
 * <p>A peer that has moved may have several known addresses, some stale or reused by another node.
 * They are tried in order, each with a {@link DialSequence}, and the handshake verifies the peer's
 * identity.
 *
 * <p>Backoff doubles from 50 ms to 2 s after each pass over all addresses, with jitter so that
 * nodes do not reconnect in lockstep; a successful connection resets it. A connection from the peer
 * ends the wait, so a restarted node has links in both directions at once. One line is logged when
 * the link comes up and one when it goes down, none for the attempts in between.
 *
 * <p>Threads: the mesh's event loop, except for address resolution.
 */
final class OutboundPeer {
  private static final Logger log = LoggerFactory.getLogger(OutboundPeer.class);

  /** Short enough to find a restarted peer within a fraction of an election timeout. */
  private static final long MIN_BACKOFF_MILLIS = 50;

  /** Long enough that a permanently lost node costs almost nothing. */
  private static final long MAX_BACKOFF_MILLIS = 2_000;

  /**
   * The old address of a pod drops packets, so an attempt gives way to the next route this soon.
   */
  private static final long MIN_FALLBACK_MILLIS = 300;

  private static final long MAX_FALLBACK_MILLIS = 60_000;

  /** Doubles with each failed sequence, so that slow lookups and networks succeed eventually. */
  private long fallbackMillis = MIN_FALLBACK_MILLIS;

  private final DialSequence sequence;
  private Route route = Route.ADVERTISED;
  private final PeerMesh mesh;
  private final NodeId peer;

  /** Candidate addresses, most likely first; never empty. */
  private List<InetSocketAddress> addresses;

  /** Index of the address that is connected or being tried. */
  private int addressIndex;

  private State state = State.DOWN;
  private long sinceMillis = System.currentTimeMillis();
  private String lastError = "no connection attempt yet";
  private long lastReceivedMillis;
  private long lastReceivedNanos;
  private long roundTripNanos = -1;
  private final MinRoundTrip minRoundTrip = new MinRoundTrip();
  private long backoffMillis = MIN_BACKOFF_MILLIS;
  private @Nullable Link link;
  private boolean downLogged;
  private boolean removed;

  /** Counts attempts, so that late results of an older attempt are ignored. */
  private long attempt;

  OutboundPeer(PeerMesh mesh, NodeId peer, List<InetSocketAddress> addresses) {
    if (addresses.isEmpty()) {
      throw new IllegalArgumentException("address of node " + peer + " not found");
    }
    this.mesh = mesh;
    this.peer = peer;
    this.sequence = new DialSequence(mesh, peer);
    this.addresses = addresses;
  }

  boolean write(FrameKind kind, int bytes, Consumer<ByteBuffer> body) {
    Link up = link;
    if (up == null || state != State.UP) {
      mesh.counters().dropped();
      return false;
    }
    return up.write(kind, bytes, body);
  }

  void flush() {
    if (link != null) {
      link.flush();
    }
  }

  void flushSoon() {
    if (link != null) {
      link.flushSoon();
    }
  }

  @Nullable PeerConnection connection() {
    return isUp() ? link : null;
  }

  boolean isUp() {
    return state == State.UP;
  }

  private InetSocketAddress address() {
    return addresses.get(addressIndex);
  }

  private String hostAndPort() {
    InetSocketAddress address = address();
    return address.getHostString() + ":" + address.getPort();
  }

  private void publishStatus() {
    mesh.updateStatus(
        new LinkStatus(
            peer,
            hostAndPort(),
            state,
            sinceMillis,
            lastReceivedMillis,
            lastReceivedNanos,
            roundTripNanos,
            state == State.UP ? minRoundTrip.nanos() : -1,
            state == State.UP ? "" : lastError));
  }

  /**
   * Replaces the candidate addresses. An established connection is kept if its address is among
   * them.
   */
  void updateAddresses(List<InetSocketAddress> newAddresses) {
    if (newAddresses.equals(addresses) || newAddresses.isEmpty()) {
      return;
    }
    int currentIndex = newAddresses.indexOf(address());
    if (currentIndex < 0 || state != State.UP) {
      backoffMillis = MIN_BACKOFF_MILLIS;
      down("peer addresses changed");
      currentIndex = 0;
    }
    addresses = newAddresses;
    addressIndex = currentIndex;
  }

  /** Stops connecting because the peer was removed. */
  void forget() {
    removed = true;
    down("peer was removed");
  }

  private void setState(State next) {
    state = next;
    sinceMillis = System.currentTimeMillis();
    publishStatus();
  }

  // ------------------------------------------------------------------------------ connecting

  /** Stops waiting, for the next attempt or for a stale address, because the peer is running. */
  void skipBackoff() {
    fallbackMillis = MIN_FALLBACK_MILLIS;
    if (state == State.DOWN && !removed) {
      connect();
    } else if (state == State.CONNECTING) {
      scheduleFallback(attempt);
    }
  }

  void connect() {
    setState(State.CONNECTING);
    dial(new Target(Route.ADVERTISED, address()));
  }

  private void dial(Target target) {
    long attemptId = ++attempt;
    route = target.route();
    sequence.attempted(target);
    scheduleFallback(attemptId);
    if (route == Route.SOURCE) {
      open(attemptId, target.address());
      return;
    }
    String host = target.address().getHostString();
    mesh.dnsExecutor()
        .execute(() -> {
          try {
            InetAddress found = mesh.hosts().resolve(host).getFirst();
            mesh.onLoop(
                () -> open(attemptId, new InetSocketAddress(found, target.address().getPort())));
          } catch (UnknownHostException e) {
            mesh.onLoop(() -> failed(attemptId, "unknown host " + host));
          }
        });
  }

  private void scheduleFallback(long attemptId) {
    mesh.schedule(
        () -> {
          if (link == null && sequence.next(address()) != null) {
            failed(attemptId, "connection timed out");
          }
        },
        TimeUnit.MILLISECONDS.toNanos(fallbackMillis));
  }

  /** Tries the next route if there is one. The status shows why the advertised address failed. */
  private void failed(long attemptId, String reason) {
    if (attemptId != attempt) {
      return;
    }
    if (state == State.UP || mesh.isClosed()) {
      down(reason);
      return;
    }
    if (route == Route.ADVERTISED) {
      lastError = reason;
    }
    Target next = sequence.next(address());
    if (next == null) {
      fallbackMillis = Math.min(MAX_FALLBACK_MILLIS, 2 * fallbackMillis);
      down(lastError);
    } else {
      endAttempt();
      dial(next);
    }
  }

  private void endAttempt() {
    attempt++;
    Link old = link;
    link = null;
    if (old != null) {
      old.closeChannel();
    }
  }

  private void open(long attemptId, InetSocketAddress target) {
    if (attemptId != attempt) {
      return;
    }
    Bootstrap bootstrap =
        mesh.bootstrap()
            .handler(
                new ChannelInitializer<Channel>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    mesh.tls().connecting(channel);
                    channel.pipeline().addLast(new Link(attemptId, target.getAddress()));
                  }
                });
    ChannelFuture connecting = bootstrap.connect(target);
    var unused =
        connecting.addListener(done -> {
          if (!done.isSuccess()) {
            failed(attemptId, "connection failed: " + done.cause().getMessage());
          }
        });
  }

  private void up(Link newLink) {
    link = newLink;
    sequence.connected();
    fallbackMillis = MIN_FALLBACK_MILLIS;
    if (route == Route.ADVERTISED || (route == Route.SOURCE && newLink.authenticated)) {
      newLink.onClose(mesh.hosts().addLink(peer, address().getHostString(), newLink.ip));
    }
    lastReceivedMillis = System.currentTimeMillis();
    lastReceivedNanos = System.nanoTime();
    setState(State.UP);
    backoffMillis = MIN_BACKOFF_MILLIS;
    downLogged = false;
    mesh.counters().connected();
    log.info(
        "{} to a peer is up: node={} address={} ip={}",
        mesh.linkName(),
        peer.brief(),
        hostAndPort(),
        newLink.ip.getHostAddress());
    mesh.linkIsUp(peer);
  }

  private void down(String reason) {
    boolean wasUp = state == State.UP;
    boolean connectFailed = state == State.CONNECTING;
    lastError = reason;
    setState(State.DOWN);
    endAttempt();
    if (wasUp) {
      mesh.counters().disconnected();
      mesh.linkIsDown(peer);
    }
    if (!downLogged && !mesh.isClosed()) {
      downLogged = true;
      log.info(
          "{} to a peer is down: node={} address={} cause={}",
          mesh.linkName(),
          peer.brief(),
          hostAndPort(),
          reason);
    }
    if (connectFailed) {
      addressIndex = (addressIndex + 1) % addresses.size();
    }
    if (!removed && !mesh.isClosed()) {
      long wait = backoffMillis / 2 + ThreadLocalRandom.current().nextLong(backoffMillis);
      if (addressIndex == 0) {
        backoffMillis = Math.min(MAX_BACKOFF_MILLIS, backoffMillis * 2);
      }
      long attemptId = attempt;
      mesh.schedule(
          () -> {
            if (attemptId == attempt && !removed) {
              connect();
            }
          },
          TimeUnit.MILLISECONDS.toNanos(wait));
    }
  }

  /** The connection of one attempt. */
  private final class Link extends FrameChannel {
    private final long attemptId;
    private final InetAddress ip;
    private final byte[] hello = mesh.handshake().hello(peer);
    private @Nullable HandshakeProofs proofs;
    private boolean authenticated;
    private boolean handshakeDone;
    private String reason = "closed by peer";

    Link(long attemptId, InetAddress ip) {
      super(OutboundPeer.this.mesh);
      this.attemptId = attemptId;
      this.ip = ip;
    }

    @Override
    void opened() {
      if (attemptId != attempt) {
        closeChannel();
        return;
      }
      link = this;
      write(FrameKind.HELLO, hello);
    }

    @Override
    void received(int kind, ByteBuffer body) {
      if (attemptId != attempt) {
        return;
      }
      if (!handshakeDone) {
        handleHandshakeFrame(kind, body);
      } else if (mesh().handshake().history().isSuspended()) {
        down(Handshake.SUSPENDED);
      } else if (kind == FrameKind.PONG.number()) {
        PingFrames.Pong pong = PingFrames.decode(body);
        if (pong != null) {
          roundTripNanos = System.nanoTime() - pong.sentNanos();
          mesh().recordClock(peer, pong);
          minRoundTrip.record(roundTripNanos);
          lastReceivedMillis = System.currentTimeMillis();
          lastReceivedNanos = System.nanoTime();
          publishStatus();
        }
      } else {
        mesh().dispatch(peer, kind, body, this);
      }
    }

    private void handleHandshakeFrame(int kind, ByteBuffer body) {
      ClusterSecret secret = mesh().handshake().secret();
      if (kind == FrameKind.CHALLENGE.number() && secret.exists() && proofs == null) {
        proofs = new HandshakeProofs(secret, ByteString.copyFrom(hello), ByteString.copyFrom(body));
        write(FrameKind.PROOF, proofs.of(HandshakeProofs.End.CONNECTS).toByteArray());
        return;
      }
      Handshake.WelcomeResult result = mesh().handshake().read(peer, kind, body);
      authenticated = proofs != null && proofs.verify(HandshakeProofs.End.ACCEPTS, result.proof());
      if (result.error() != null || lacksProof()) {
        mesh().counters().rejected();
        failed(attemptId, Objects.requireNonNullElse(result.error(), Handshake.NO_PROOF));
        return;
      }
      String refusal = mesh().handshake().history().verify(peer, result.lastSeen(), result.runs());
      if (refusal != null) {
        down(refusal);
        return;
      }
      handshakeDone = true;
      handshakeCompleted();
      mesh().setEntryLimit(peer, result.maxEntryBytes());
      // The peer's clock then arrives before any vote.
      write(FrameKind.PING, PingFrames.ping(System.nanoTime()));
      up(this);
    }

    private boolean lacksProof() {
      return !authenticated && mesh().handshake().secret().isRequired();
    }

    @Override
    void tick(long nowNanos) {
      if (readTimedOut(nowNanos)) {
        onError("read timed out");
        closeChannel();
      } else if (handshakeDone && lacksProof()) {
        onError(Handshake.NO_PROOF);
        closeChannel();
      } else if (handshakeDone) {
        write(FrameKind.PING, PingFrames.ping(nowNanos));
      }
    }

    @Override
    void onError(String message) {
      reason = message;
    }

    @Override
    void closed() {
      failed(attemptId, reason);
    }

    @Override
    public String toString() {
      return "node " + peer.brief() + " at " + hostAndPort();
    }
  }
}
