package io.flotilla.node.session;

import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.statemachine.bytes.Ascii;
import java.time.Duration;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects cross-protocol attacks: any web page can make a browser post text to a port on its own
 * host. As in Redis, the connection is closed on a command named POST or {@code Host:}, a header
 * that every browser sends before the page's payload.
 *
 * <p>Thread-safe.
 */
final class CrossProtocolGuard {
  private static final Logger log = LoggerFactory.getLogger(CrossProtocolGuard.class);

  /** A page can try thousands of times. Redis also logs this once per minute. */
  private final LogThrottle throttle = new LogThrottle(Duration.ofMinutes(1));

  /** Whether this command name is part of an HTTP request. */
  static boolean isHttp(byte[] command) {
    String name = Ascii.text(command).toLowerCase(Locale.ROOT);
    return name.equals("post") || name.startsWith("host:");
  }

  /** Logs a rate-limited warning. */
  void warn(String remote, long nowNanos) {
    if (throttle.isDue(nowNanos)) {
      log.warn(
          "received an HTTP request on the Redis client port, closing the connection:"
              + " client={}. A web page may be trying to send commands; set a password to prevent"
              + " this",
          remote);
    }
  }
}
