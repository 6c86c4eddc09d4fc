package io.flotilla.node.tls;

import io.flotilla.node.audit.Audit;
import io.flotilla.node.audit.AuditRecord;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.PeerAuthentication;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.proto.text.AdminTokens;
import io.flotilla.statemachine.command.FeatureLevel;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The secret shared by a cluster's nodes: the admin token (decision 0020). It is never sent on the
 * Raft and peer ports; a node sends a proof instead, an HMAC (RFC 2104) of a statement keyed with
 * the token. Thread-safe.
 */
public final class ClusterSecret {
  /** For a cluster without a token: all connections are accepted. */
  public static final ClusterSecret NONE =
      new ClusterSecret(List.of(), PeerAuthentication.ACCEPTED);

  private static final Logger log = LoggerFactory.getLogger(ClusterSecret.class);

  private static final String ALGORITHM = "HmacSHA256";

  private volatile List<String> tokens;
  private final PeerAuthentication mode;
  private final AtomicLong rejections = new AtomicLong();
  private final LogThrottle logThrottle = new LogThrottle(Duration.ofSeconds(10));
  private volatile boolean required;
  private volatile Map<String, Caller> operators = Map.of();
  private volatile List<Credential> credentials = List.of();
  private volatile Audit audit = Audit.NONE;

  /** An Authorization header that is accepted. */
  private static final class Credential {
    final byte[] header;
    final Caller caller;

    Credential(String token, Caller caller) {
      this.header = ("Bearer " + token).getBytes(StandardCharsets.UTF_8);
      this.caller = caller;
    }
  }

  /** Accepts all of the given tokens and uses the first for its own proofs. */
  public ClusterSecret(List<String> tokens, PeerAuthentication mode) {
    this.tokens = List.copyOf(tokens);
    this.mode = mode;
    this.required = mode == PeerAuthentication.REQUIRED;
    updateCredentials();
  }

  private synchronized void updateCredentials() {
    List<Credential> all = new ArrayList<>();
    BiConsumer<String, Caller> accept =
        (token, caller) -> {
          all.add(new Credential(token, caller));
          Caller viewer = new Caller(caller.name(), Caller.Role.VIEWER);
          all.add(new Credential(AdminTokens.forViewing(token), viewer));
        };
    tokens.forEach(token -> accept.accept(token, Caller.ADMIN));
    operators.forEach(accept);
    credentials = all;
  }

  /** Reads the files that the settings name. */
  public static ClusterSecret of(NodeConfig config) throws ConfigException {
    List<String> tokens = TokenFiles.read(config);
    OperatorsFile operators = OperatorsFile.read(config, tokens);
    if (!operators.problems().isEmpty()) {
      throw new ConfigException(config.of(ConfigKeys.ADMIN_OPERATORS_FILE), operators.problems());
    }
    ClusterSecret secret = new ClusterSecret(tokens, config.of(ConfigKeys.PEERS_AUTHENTICATION));
    secret.setOperators(operators.callersByToken());
    return secret;
  }

  /** Whether this node has a secret. */
  public boolean exists() {
    return !tokens.isEmpty();
  }

  /** Returns the accepted tokens; the first is this node's own. */
  List<String> tokens() {
    return tokens;
  }

  /** Replaces the tokens for later calls and handshakes. Must not change {@link #exists}. */
  void setTokens(List<String> next) {
    tokens = List.copyOf(next);
    updateCredentials();
  }

  /** Returns the token for this node's calls; null if there is none. */
  public @Nullable String ownToken() {
    return exists() ? tokens.getFirst() : null;
  }

  Map<String, Caller> operators() {
    return operators;
  }

  void setOperators(Map<String, Caller> callersByToken) {
    operators = callersByToken;
    updateCredentials();
  }

  /** Call before a port opens. */
  public void auditTo(Audit log) {
    audit = log;
  }

  /** Returns the holder of the token in an Authorization header. Comparisons take constant time. */
  public Optional<Caller> callerOf(@Nullable String authorization) {
    if (!exists()) {
      return Optional.of(Caller.ANONYMOUS);
    }
    byte[] given = String.valueOf(authorization).getBytes(StandardCharsets.UTF_8);
    return credentials.stream()
        .filter(each -> MessageDigest.isEqual(given, each.header))
        .map(each -> each.caller)
        .findFirst();
  }

  /** Like {@link #callerOf}, and records a wrong token. Clients may first ask without any. */
  public Optional<Caller> httpCallerOf(@Nullable String authorization, SocketAddress from) {
    Optional<Caller> caller = callerOf(authorization);
    if (caller.isEmpty() && authorization != null) {
      recordRejection("an HTTP request from " + from);
      audit.record(new AuditRecord("", AuditRecord.addressOf(from), "http", "", "UNAUTHENTICATED"));
    }
    return caller;
  }

  /** Records that the cluster has reached this feature level. */
  public synchronized void onFeatureLevel(int featureLevel) {
    if (!required
        && mode == PeerAuthentication.AUTO
        && exists()
        && featureLevel >= FeatureLevel.PEER_AUTHENTICATION) {
      required = true;
      log.info("peers must now authenticate with the admin token");
    }
  }

  /** Whether peers must present a proof. Once true, it stays true. */
  public boolean isRequired() {
    return required;
  }

  /** Returns this node's proof. Requires that a secret {@link #exists}. */
  public byte[] proof(byte[] statement) {
    return proof(tokens.getFirst(), statement);
  }

  private static byte[] proof(String token, byte[] statement) {
    try {
      Mac mac = Mac.getInstance(ALGORITHM);
      mac.init(new SecretKeySpec(token.getBytes(StandardCharsets.UTF_8), ALGORITHM));
      return mac.doFinal(statement);
    } catch (GeneralSecurityException e) {
      throw new AssertionError("every JDK provides " + ALGORITHM, e);
    }
  }

  /** Verifies another node's proof with a constant-time comparison. */
  public boolean verify(byte[] given, byte[] statement) {
    return tokens.stream().anyMatch(token -> MessageDigest.isEqual(proof(token, statement), given));
  }

  /**
   * Counts a rejected peer. Logging is throttled, so that repeated attempts cannot fill the disk.
   */
  public void recordRejection(String peer) {
    long total = rejections.incrementAndGet();
    if (logThrottle.isDue(System.nanoTime())) {
      log.warn(
          "rejected a caller that did not authenticate with the admin token: caller=[{}]"
              + " totalRejections={}. Check that the caller uses the token in {}",
          peer,
          total,
          ConfigKeys.ADMIN_TOKEN_FILE);
    }
  }

  /** Returns the number of rejected peers. */
  public long rejections() {
    return rejections.get();
  }
}
