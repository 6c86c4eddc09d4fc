package io.flotilla.cli.redis;

import java.io.IOException;
import java.util.regex.Pattern;

/**
 * The result of a write that changes nothing, which tests whether a server accepts writes.
 *
 * @param reply the server's error, if any
 */
public record WriteProbe(Outcome outcome, String reply) {
  static final String KEY = "flotilla:follow:probe";

  private static final Pattern REFUSAL = Pattern.compile("(NOREPLICAS|READONLY|MISCONF|OOM) ");

  /** What the server does with writes. It is unknown if this user may not write. */
  public enum Outcome {
    ACCEPTS,
    REFUSES,
    UNKNOWN
  }

  static WriteProbe run(RedisConnection connection, String key) throws IOException {
    RedisReply reply = connection.tryCall("SETRANGE", key, "0", "");
    if (!reply.isError()) {
      return new WriteProbe(Outcome.ACCEPTS, "");
    }
    return new WriteProbe(
        REFUSAL.matcher(reply.text()).lookingAt() ? Outcome.REFUSES : Outcome.UNKNOWN,
        reply.text().strip());
  }
}
