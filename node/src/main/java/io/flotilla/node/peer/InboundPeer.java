package io.flotilla.node.peer;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.metadata.NodeId;
import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection that a peer made to this node: waits for its hello and its proof, then takes its
 * frames in and answers over the same connection.
 */
final class InboundPeer extends FrameChannel {
  private static final Logger log = LoggerFactory.getLogger(InboundPeer.class);

  /** A hello that was in order, whose proof is awaited. */
  private record Challenged(Handshake.Verdict verdict, Proofs proofs) {}

  private @Nullable Challenged challenged;
  private boolean proved;
  private @Nullable NodeId peer;
  private String where = "an unknown address";

  InboundPeer(PeerMesh mesh, String where) {
    super(mesh);
    this.where = where;
  }

  @Override
  void opened() {
    mesh().accepted(this);
  }

  @Override
  void received(int kind, ByteBuffer body) {
    NodeId from = peer;
    if (from != null) {
      if (kind == FrameKind.PING.number()) {
        byte[] back = new byte[body.remaining()];
        body.get(back);
        write(FrameKind.PONG, back);
      } else {
        mesh().dispatch(from, kind, body, this);
      }
      return;
    }
    Challenged asked = challenged;
    if (asked != null) {
      proved =
          kind == FrameKind.PROOF.number()
              && asked.proofs().isOf(Proofs.End.CONNECTS, ByteString.copyFrom(body));
      maybeWelcome(
          asked.verdict(), proved ? asked.proofs().of(Proofs.End.ACCEPTS) : ByteString.EMPTY);
    } else if (kind == FrameKind.HELLO.number()) {
      answer(ByteString.copyFrom(body));
    } else {
      refuse("a hello was expected, not a frame of kind " + kind);
    }
  }

  private void answer(ByteString hello) {
    Handshake.Verdict verdict = mesh().handshake().judge(hello.asReadOnlyByteBuffer());
    if (verdict.peer() == null) {
      refuse(verdict.refusal());
    } else if (verdict.bothHaveSecrets()) {
      ByteString challenge = Proofs.drawChallenge();
      challenged =
          new Challenged(verdict, new Proofs(mesh().handshake().secret(), hello, challenge));
      write(FrameKind.CHALLENGE, challenge.toByteArray());
    } else {
      maybeWelcome(verdict, ByteString.EMPTY);
    }
  }

  private void maybeWelcome(Handshake.Verdict verdict, ByteString ownProof) {
    if (lacksProof()) {
      refuseUnproved();
      return;
    }
    peer = Objects.requireNonNull(verdict.peer());
    greeted();
    mesh().takes(peer, verdict.longestEntryBytes());
    write(FrameKind.WELCOME, mesh().handshake().welcome(verdict.version(), ownProof));
  }

  private boolean lacksProof() {
    return !proved && mesh().handshake().secret().isRequired();
  }

  private void refuseUnproved() {
    mesh().handshake().secret().refused(toString());
    mesh().counters().refused();
    sendLast(FrameKind.REFUSED, Handshake.refused(Handshake.NO_PROOF));
  }

  private void refuse(String why) {
    mesh().counters().refused();
    if (mesh().isNews(why)) {
      log.warn("a peer at {} was refused: {}", where, why);
    }
    sendLast(FrameKind.REFUSED, Handshake.refused(why));
  }

  @Override
  void tick(long nowNanos) {
    if (silenceNanos(nowNanos) > PeerMesh.SILENCE_NANOS) {
      trouble("nothing was heard for too long");
      closeChannel();
    } else if (peer != null && lacksProof()) {
      refuseUnproved(); // It came before a proof was required.
    }
  }

  @Override
  void trouble(String why) {
    log.info("the connection of {} is closed: {}", this, why);
  }

  @Override
  void closed() {
    mesh().gone(this);
  }

  @Override
  public String toString() {
    return peer == null ? "somebody at " + where : "node " + peer.brief() + " at " + where;
  }
}
