package io.flotilla.node.peer;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.ids.NodeId;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection opened by a peer. Waits for the peer's hello and proof, then dispatches its frames
 * and responds over the same connection.
 */
final class InboundPeer extends FrameChannel {
  private static final Logger log = LoggerFactory.getLogger(InboundPeer.class);

  /** A valid hello whose proof is pending. */
  private record Challenged(Handshake.HelloResult result, HandshakeProofs proofs) {}

  private @Nullable Challenged challenged;
  private boolean authenticated;
  private boolean errorLogged;
  private @Nullable NodeId peer;
  private volatile @Nullable InboundLink link;
  private final @Nullable SocketAddress remoteAddress;

  InboundPeer(PeerMesh mesh, @Nullable SocketAddress remoteAddress) {
    super(mesh);
    this.remoteAddress = remoteAddress;
  }

  /** Null until the handshake has completed. Thread-safe. */
  @Nullable InboundLink link() {
    return link;
  }

  /**
   * Records this connection's source as a possible address of the host that the peer advertises.
   */
  void advertises(String host) {
    if (authenticated && peer != null && remoteAddress instanceof InetSocketAddress source) {
      onClose(mesh().hosts().addSource(peer, host, source.getAddress()));
    }
  }

  @Override
  void opened() {
    mesh().accepted(this);
  }

  @Override
  void received(int kind, ByteBuffer body) {
    NodeId from = peer;
    if (from != null) {
      if (mesh().handshake().history().isSuspended()) {
        closeChannel();
      } else if (kind == FrameKind.PING.number()) {
        write(FrameKind.PONG, PingFrames.pong(body, mesh()::readClock));
      } else {
        mesh().dispatch(from, kind, body, this);
      }
      return;
    }
    Challenged pending = challenged;
    if (pending != null) {
      authenticated =
          kind == FrameKind.PROOF.number()
              && pending.proofs().verify(HandshakeProofs.End.CONNECTS, ByteString.copyFrom(body));
      maybeWelcome(
          pending.result(),
          authenticated ? pending.proofs().of(HandshakeProofs.End.ACCEPTS) : ByteString.EMPTY);
    } else if (kind == FrameKind.HELLO.number()) {
      handleHello(ByteString.copyFrom(body));
    } else {
      reject("expected HELLO, received frame kind " + kind);
    }
  }

  private void handleHello(ByteString hello) {
    Handshake.HelloResult result = mesh().handshake().checkHello(hello.asReadOnlyByteBuffer());
    if (result.peer() == null) {
      reject(result.rejection(), result.meantOtherNode());
    } else if (result.bothHaveSecrets()) {
      ByteString challenge = HandshakeProofs.newChallenge();
      challenged =
          new Challenged(
              result, new HandshakeProofs(mesh().handshake().secret(), hello, challenge));
      write(FrameKind.CHALLENGE, challenge.toByteArray());
    } else {
      maybeWelcome(result, ByteString.EMPTY);
    }
  }

  private void maybeWelcome(Handshake.HelloResult result, ByteString ownProof) {
    if (lacksProof()) {
      rejectUnauthenticated();
      return;
    }
    NodeId from = Objects.requireNonNull(result.peer());
    String refusal = mesh().handshake().history().verify(from, result.lastSeen(), result.runs());
    if (refusal != null) {
      reject(refusal);
      return;
    }
    peer = from;
    link = new InboundLink(peer, System.currentTimeMillis());
    handshakeCompleted();
    mesh().setEntryLimit(peer, result.maxEntryBytes());
    write(FrameKind.WELCOME, mesh().handshake().welcome(from, result.version(), ownProof));
    mesh().peerConnected(peer);
  }

  private boolean lacksProof() {
    return !authenticated && mesh().handshake().secret().isRequired();
  }

  private void rejectUnauthenticated() {
    mesh().handshake().secret().recordRejection(toString());
    mesh().counters().rejected();
    sendAndClose(FrameKind.REFUSED, Handshake.rejected(Handshake.NO_PROOF));
  }

  private void reject(String reason) {
    reject(reason, false);
  }

  private void reject(String reason, boolean meantOtherNode) {
    mesh().counters().rejected();
    if (mesh().shouldLog(reason, meantOtherNode)) {
      log.warn("rejected a connection from a peer: address={} cause={}", remoteAddress, reason);
    }
    sendAndClose(FrameKind.REFUSED, Handshake.rejected(reason));
  }

  @Override
  void tick(long nowNanos) {
    if (readTimedOut(nowNanos)) {
      onError("read timed out");
      closeChannel();
    } else if (peer != null && lacksProof()) {
      rejectUnauthenticated(); // It connected before authentication became required.
    } else if (peer != null && isReceivingFrame(nowNanos)) {
      write(FrameKind.PONG, new byte[0]); // On a slow link, the peer's pings wait behind the frame.
    }
  }

  /** Logs only the first error, because every queued or later write fails too. */
  @Override
  void onError(String reason) {
    if (!errorLogged) {
      errorLogged = true;
      log.info("closing a connection from a peer: peer={} cause={}", this, reason);
    }
  }

  @Override
  void closed() {
    mesh().inboundClosed(this);
  }

  @Override
  public String toString() {
    return peer == null
        ? "unidentified peer at " + remoteAddress
        : "node " + peer.brief() + " at " + remoteAddress;
  }
}
