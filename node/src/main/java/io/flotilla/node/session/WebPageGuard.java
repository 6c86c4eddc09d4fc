package io.flotilla.node.session;

import io.flotilla.node.metrics.Seldom;
import io.flotilla.statemachine.bytes.Ascii;
import java.time.Duration;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices a browser that was made to send commands: any web page can post text to a port of the
 * machine that shows it. A command that is called POST, or as the header {@code Host:}, which every
 * browser sends before what the page has chosen, ends the connection, as in Redis.
 *
 * <p>Any thread.
 */
final class WebPageGuard {
  private static final Logger log = LoggerFactory.getLogger(WebPageGuard.class);

  /** A page can try thousands of times: Redis tells of it once a minute too. */
  private final Seldom lines = new Seldom(Duration.ofMinutes(1));

  /** Whether no client but a browser says this in place of a command. */
  static boolean isHttp(byte[] command) {
    String word = Ascii.text(command).toLowerCase(Locale.ROOT);
    return word.equals("post") || word.startsWith("host:");
  }

  /** Warns whoever reads the log, if that was not done just now. */
  void warn(String remote, long nowNanos) {
    if (lines.isDue(nowNanos)) {
      log.warn(
          "{} speaks HTTP to the port for Redis clients: its connection is closed. A web page that"
              + " somebody has opened may be trying to send commands; a password keeps it out",
          remote);
    }
  }
}
