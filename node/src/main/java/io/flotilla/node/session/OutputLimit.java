package io.flotilla.node.session;

import java.util.Map;

/**
 * Redis's client-output-buffer-limit for a class of clients.
 *
 * @param hardBytes the client is disconnected immediately above this; 0 disables it
 * @param softBytes the client is disconnected after exceeding this for {@code softSeconds}; 0
 *     disables it
 * @param softSeconds how long the soft limit may be exceeded
 */
public record OutputLimit(long hardBytes, long softBytes, long softSeconds) {
  static final OutputLimit NONE = new OutputLimit(0, 0, 0);

  /**
   * Redis's defaults. Subscribers have a limit because publishers cannot be slowed down for them.
   */
  static final Map<ClientType, OutputLimit> DEFAULTS =
      Map.of(
          ClientType.NORMAL, NONE,
          ClientType.REPLICA, new OutputLimit(256L << 20, 64L << 20, 60),
          ClientType.PUBSUB, new OutputLimit(32L << 20, 8L << 20, 60));
}
