package io.flotilla.node.commands;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Argument parsing and reply helpers shared by the node commands. */
final class CommandUtils {
  private static final int MAX_LOOKUPS = 1024;
  private static final int MAX_LOOKUP_BYTES = 64 << 10;
  static final Reply.Error TOO_MANY_LOOKUPS =
      new Reply.Error(
          "ERR this command takes at most "
              + MAX_LOOKUPS
              + " arguments totaling "
              + MAX_LOOKUP_BYTES
              + " bytes");

  private CommandUtils() {}

  /** Returns the argument in upper case, for switching on keywords. */
  static String upper(byte[] argument) {
    return Ascii.text(argument).toUpperCase(Locale.ROOT);
  }

  /** Parses an integer in Redis's strict notation; returns null if it is invalid. */
  static @Nullable Long integer(byte[] argument) {
    return Integers.isStrict(argument) ? (Long) Integers.parseStrict(argument) : null;
  }

  /** Validates a timeout in milliseconds; returns null if it is valid. */
  static @Nullable Reply timeoutError(SessionContext context, byte[] argument) {
    Long millis = integer(argument);
    if (millis == null) {
      return Reply.error("ERR timeout is not an integer or out of range");
    }
    if (millis < 0) {
      return Reply.error("ERR timeout is negative");
    }
    return millis > Long.MAX_VALUE - context.wallMillis()
        ? Reply.error("ERR timeout is out of range")
        : null;
  }

  /** Creates a verbatim text reply, as used by INFO and similar commands. */
  static Reply text(String text) {
    return new Reply.Verbatim("txt", text.getBytes(java.nio.charset.StandardCharsets.UTF_8));
  }

  /** Returns the Redis version that the cluster reports. */
  static String redisVersion(SessionContext context) {
    ClusterView view = context.router().table().view();
    return ClusterSettings.redisVersion(view.settings().values(), view.featureLevel()).toString();
  }

  /** Returns the kind of Redis server that the client's port presents. */
  static String redisMode(Session session) {
    return session.isPlain() ? "standalone" : "cluster";
  }

  /** Gives a lambda the type of a command that replies immediately, for overload resolution. */
  static NodeCommand.Sync prompt(NodeCommand.Sync command) {
    return command;
  }

  /**
   * Like {@link #prompt}, but limits the arguments of a subcommand that searches a table or
   * produces a large reply for each one.
   */
  static NodeCommand.Sync lookup(NodeCommand.Sync command) {
    return (session, argv) ->
        hasTooManyLookups(argv) ? TOO_MANY_LOOKUPS : command.execute(session, argv);
  }

  static boolean hasTooManyLookups(byte[][] argv) {
    return argv.length - 2 > MAX_LOOKUPS
        || Arrays.stream(argv).skip(2).mapToLong(each -> each.length).sum() > MAX_LOOKUP_BYTES;
  }
}
