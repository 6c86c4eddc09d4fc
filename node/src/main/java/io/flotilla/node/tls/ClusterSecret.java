package io.flotilla.node.tls;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.Keys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.PeerAuthentication;
import io.flotilla.node.config.TlsMode;
import io.flotilla.node.metrics.Seldom;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the nodes of a cluster know and others do not: the admin token (decision 0020). At the raft
 * and peer ports it is not shown; a node sends a proof, which is an HMAC (RFC 2104) under the token
 * of some statement. Any thread.
 */
public final class ClusterSecret {
  /** Of a cluster without a token: everybody is let in. */
  public static final ClusterSecret NONE =
      new ClusterSecret(List.of(), PeerAuthentication.ACCEPTED);

  private static final Logger log = LoggerFactory.getLogger(ClusterSecret.class);

  /** Programs of lower feature levels prove nothing. */
  private static final int LEVEL = 2;

  private static final String ALGORITHM = "HmacSHA256";

  private final List<String> tokens;
  private final PeerAuthentication mode;
  private final AtomicLong refusals = new AtomicLong();
  private final Seldom lines = new Seldom(Duration.ofSeconds(10));
  private volatile boolean required;

  /** All these tokens are taken, and the first is used. */
  public ClusterSecret(List<String> tokens, PeerAuthentication mode) {
    this.tokens = List.copyOf(tokens);
    this.mode = mode;
    this.required = mode == PeerAuthentication.REQUIRED;
  }

  /** Reads the files that the settings name. */
  public static ClusterSecret of(NodeConfig config) throws ConfigException {
    List<String> tokens =
        Stream.of(config.secret(Keys.ADMIN_TOKEN_FILE), config.secret(Keys.ADMIN_SECOND_TOKEN_FILE))
            .filter(Objects::nonNull)
            .toList();
    boolean hidden =
        config.of(Keys.LISTEN_RAFT).isLoopback() && config.of(Keys.LISTEN_PEER).isLoopback();
    if (tokens.isEmpty() && !hidden && config.of(Keys.TLS_NODES) != TlsMode.REQUIRED) {
      log.warn(
          "whoever reaches the raft and peer ports can pose as a node: set {}, or keep them on loopback",
          Keys.ADMIN_TOKEN_FILE);
    }
    return new ClusterSecret(tokens, config.of(Keys.PEERS_AUTHENTICATION));
  }

  /** Whether this node has one. */
  public boolean exists() {
    return !tokens.isEmpty();
  }

  /** The tokens that are taken; the first is this node's own. */
  public List<String> tokens() {
    return tokens;
  }

  /** The cluster has reached this feature level. */
  public synchronized void reached(int featureLevel) {
    if (!required && mode == PeerAuthentication.AUTO && exists() && featureLevel >= LEVEL) {
      required = true;
      log.info("other nodes must prove that they know the cluster's secret");
    }
  }

  /** Whether nobody is a node without a proof; once true, it stays so. */
  public boolean isRequired() {
    return required;
  }

  /** This node's proof; only where a secret {@link #exists}. */
  public byte[] proof(byte[] statement) {
    return proof(tokens.getFirst(), statement);
  }

  private static byte[] proof(String token, byte[] statement) {
    try {
      Mac mac = Mac.getInstance(ALGORITHM);
      mac.init(new SecretKeySpec(token.getBytes(StandardCharsets.UTF_8), ALGORITHM));
      return mac.doFinal(statement);
    } catch (GeneralSecurityException e) {
      throw new AssertionError("every JDK has " + ALGORITHM, e);
    }
  }

  /** Whether that is another node's proof; in a time that does not tell where it differs. */
  public boolean isProof(byte[] given, byte[] statement) {
    return tokens.stream().anyMatch(token -> MessageDigest.isEqual(proof(token, statement), given));
  }

  /** Counts somebody who is turned away, and logs few enough that nobody fills a disk by trying. */
  public void refused(String who) {
    long all = refusals.incrementAndGet();
    if (lines.isDue(System.nanoTime())) {
      log.warn(
          "{} is refused, for want of the token of {} ({} in all)",
          who,
          Keys.ADMIN_TOKEN_FILE,
          all);
    }
  }

  /** How many were turned away. */
  public long refusals() {
    return refusals.get();
  }
}
