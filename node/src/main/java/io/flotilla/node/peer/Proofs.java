package io.flotilla.node.peer;

import com.google.protobuf.ByteString;
import io.flotilla.node.tls.ClusterSecret;
import java.security.SecureRandom;

/**
 * How the two ends of one connection show each other that they know the {@link ClusterSecret}.
 *
 * <pre>
 *   connects                                     accepts
 *      HELLO with random bytes  ───────────────►
 *                               ◄───────────────  CHALLENGE: random bytes
 *      PROOF                    ───────────────►
 *                               ◄───────────────  WELCOME with a proof, or REFUSED
 * </pre>
 *
 * <p>A proof is of the end that gives it, the challenge, and the whole hello, which names the
 * cluster and both nodes: it is worth nothing on another connection, nor sent back. Who connects
 * proves first, so a stranger gets nothing against which to try guesses. Where either end has no
 * secret, or an older program, WELCOME follows HELLO at once.
 */
final class Proofs {
  /** Who gives a proof. The names are part of the protocol. */
  enum End {
    CONNECTS,
    ACCEPTS
  }

  /** So many that none is drawn twice. */
  private static final int CHALLENGE_BYTES = 32;

  private static final SecureRandom DICE = new SecureRandom();

  private final ClusterSecret secret;
  private final ByteString said;

  Proofs(ClusterSecret secret, ByteString hello, ByteString challenge) {
    if (challenge.size() != CHALLENGE_BYTES) {
      throw new MalformedFrameException("a challenge of " + challenge.size() + " bytes");
    }
    this.secret = secret;
    this.said = challenge.concat(hello);
  }

  static ByteString drawChallenge() {
    byte[] drawn = new byte[CHALLENGE_BYTES];
    DICE.nextBytes(drawn);
    return ByteString.copyFrom(drawn);
  }

  ByteString of(End self) {
    return ByteString.copyFrom(secret.proof(statement(self)));
  }

  boolean isOf(End other, ByteString proof) {
    return secret.isProof(proof.toByteArray(), statement(other));
  }

  private byte[] statement(End end) {
    return ByteString.copyFromUtf8("flotilla link " + end).concat(said).toByteArray();
  }
}
