package io.flotilla.node.raft;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import java.util.List;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Marker;

/**
 * Suppresses Ratis warnings and errors that are expected during a normal leader change, startup or
 * shutdown, each of which Flotilla logs itself in one line.
 *
 * <p>Referenced by logback.xml; use a configuration without it to see all Ratis output. Messages
 * not listed here pass through.
 */
public final class RatisLogFilter extends TurboFilter {
  private static final String RATIS = "org.apache.ratis.";

  /** An expected message: its logger, a substring of its text, and why it is harmless. */
  private record ExpectedMessage(String logger, String text, String reason) {}

  private static final List<ExpectedMessage> EXPECTED =
      List.of(
          new ExpectedMessage(
              "GrpcLogAppender",
              " is interrupted",
              "a leader stepped down, which stops its appenders"),
          new ExpectedMessage(
              "GrpcLogAppender", " reply with term ", "a follower has voted for another leader"),
          new ExpectedMessage(
              "GrpcLogAppender",
              " reply with nextIndex ",
              "a new leader is probing for the end of a follower's log"),
          new ExpectedMessage(
              "GrpcLogAppender",
              "Failed to resetClient",
              "the follower's connection closed after the leader's own server did"),
          new ExpectedMessage(
              "GrpcServerProtocolService",
              "onError, lastRequest",
              "the remote leader stepped down or stopped"),
          new ExpectedMessage(
              "RaftServer$Division", "Failed to recognize", "a late RPC from a deposed leader"));

  @Override
  public FilterReply decide(
      @Nullable Marker marker,
      @Nullable Logger logger,
      @Nullable Level level,
      @Nullable String format,
      Object @Nullable [] arguments,
      @Nullable Throwable thrown) {
    if (logger == null
        || format == null
        || level == null
        || !level.isGreaterOrEqual(Level.WARN)
        || !logger.getName().startsWith(RATIS)) {
      return FilterReply.NEUTRAL;
    }
    return isExpected(logger.getName(), format, arguments, thrown)
        ? FilterReply.DENY
        : FilterReply.NEUTRAL;
  }

  private static boolean isExpected(
      String logger, String format, Object @Nullable [] arguments, @Nullable Throwable thrown) {
    if (isNotReady(thrown)) {
      return true; // The replica is still opening; the caller gets this error and retries.
    }
    if (arguments != null) {
      for (Object argument : arguments) {
        if (argument instanceof Throwable t && isNotReady(t)) {
          return true;
        }
      }
    }
    // Ratis passes some messages as the format and others as its first argument.
    String message =
        arguments != null && arguments.length > 0 && arguments[0] instanceof String first
            ? format + ' ' + first
            : format;
    for (ExpectedMessage expected : EXPECTED) {
      if (logger.endsWith(expected.logger) && message.contains(expected.text)) {
        return true;
      }
    }
    return false;
  }

  private static boolean isNotReady(@Nullable Throwable thrown) {
    for (Throwable t = thrown; t != null; t = t.getCause()) {
      if (t instanceof ServerNotReadyException) {
        return true;
      }
    }
    return false;
  }
}
