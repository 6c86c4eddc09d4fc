package io.flotilla.node.tls;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps the {@link ClusterSecret} equal to the token files. Not thread-safe. */
public final class TokenFiles {
  private static final Logger log = LoggerFactory.getLogger(TokenFiles.class);

  private final NodeConfig config;
  private final ClusterSecret secret;
  private List<String> lastRead;
  private String lastError = "";
  private OperatorsFile operatorsRead;
  private OperatorsFile operatorsInForce;

  public TokenFiles(NodeConfig config, ClusterSecret secret) {
    this.config = config;
    this.secret = secret;
    this.lastRead = secret.tokens();
    this.operatorsInForce = new OperatorsFile(secret.operators(), List.of());
    this.operatorsRead = operatorsInForce;
  }

  /** The second file may be missing or empty, so that its setting can stay between rotations. */
  static List<String> read(NodeConfig config) throws ConfigException {
    return Stream.of(
            config.secret(ConfigKeys.ADMIN_TOKEN_FILE),
            config.optionalSecret(ConfigKeys.ADMIN_SECOND_TOKEN_FILE))
        .filter(Objects::nonNull)
        .toList();
  }

  /**
   * Called periodically. A change applies once two calls have read it, because one may see a partly
   * written file, or only one half of a swap.
   */
  public void reloadIfChanged() {
    reloadSecret();
    reloadOperators();
  }

  private void reloadOperators() {
    OperatorsFile now = OperatorsFile.read(config, secret.tokens());
    if (now.equals(operatorsRead) && !now.equals(operatorsInForce)) {
      operatorsInForce = now;
      secret.setOperators(now.callersByToken());
      log.info("reloaded the operators' tokens: tokens={}", now.callersByToken().size());
      now.problems().forEach(problem -> log.warn("an operator has no access: cause={}", problem));
    }
    operatorsRead = now;
  }

  private void reloadSecret() {
    try {
      List<String> tokens = read(config);
      if (tokens.equals(lastRead) && !tokens.equals(secret.tokens())) {
        secret.setTokens(tokens);
        log.info("reloaded the admin token files: tokens={}", tokens.size());
      }
      lastRead = tokens;
      lastError = "";
    } catch (ConfigException e) {
      String error = String.valueOf(e.getMessage());
      if (!error.equals(lastError)) {
        lastError = error;
        log.warn(
            "cannot reload the admin token files, keeping the current tokens: cause={}", error);
      }
    }
  }
}
