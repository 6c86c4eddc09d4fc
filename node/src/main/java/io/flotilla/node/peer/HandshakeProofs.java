package io.flotilla.node.peer;

import com.google.protobuf.ByteString;
import io.flotilla.node.tls.ClusterSecret;
import java.security.SecureRandom;

/**
 * Mutual challenge-response authentication with the {@link ClusterSecret}, for one connection.
 *
 * <pre>
 *   connects                                     accepts
 *      HELLO with random bytes  ───────────────►
 *                               ◄───────────────  CHALLENGE: random bytes
 *      PROOF                    ───────────────►
 *                               ◄───────────────  WELCOME with a proof, or REFUSED
 * </pre>
 *
 * <p>A proof covers the side that sends it, the challenge, and the whole hello, which names the
 * cluster and both nodes, so it cannot be replayed on another connection or reflected. The
 * connecting side proves first, so an unauthenticated client obtains nothing to test guesses
 * against. If either side has no secret or runs an older version, WELCOME follows HELLO directly.
 */
final class HandshakeProofs {
  /** The side that sends a proof. The names are part of the protocol. */
  enum End {
    CONNECTS,
    ACCEPTS
  }

  /** Long enough that no challenge repeats. */
  private static final int CHALLENGE_BYTES = 32;

  private static final SecureRandom RANDOM = new SecureRandom();

  private final ClusterSecret secret;
  private final ByteString transcript;

  HandshakeProofs(ClusterSecret secret, ByteString hello, ByteString challenge) {
    if (challenge.size() != CHALLENGE_BYTES) {
      throw new MalformedFrameException("invalid challenge length: " + challenge.size() + " bytes");
    }
    this.secret = secret;
    this.transcript = challenge.concat(hello);
  }

  static ByteString newChallenge() {
    byte[] bytes = new byte[CHALLENGE_BYTES];
    RANDOM.nextBytes(bytes);
    return ByteString.copyFrom(bytes);
  }

  ByteString of(End self) {
    return ByteString.copyFrom(secret.proof(statement(self)));
  }

  boolean verify(End other, ByteString proof) {
    return secret.verify(proof.toByteArray(), statement(other));
  }

  private byte[] statement(End end) {
    return ByteString.copyFromUtf8("flotilla link " + end).concat(transcript).toByteArray();
  }
}
