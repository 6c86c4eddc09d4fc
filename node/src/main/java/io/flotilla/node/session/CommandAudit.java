package io.flotilla.node.session;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.node.audit.AuditRecord;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.reply.Reply;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Selects the Redis commands for the audit log, and describes them without their values. */
final class CommandAudit {
  /** All other administrative commands are audited, including those of later versions. */
  private static final Set<String> UNAUDITED =
      Set.of(
          "acl|dryrun",
          "acl|getuser",
          "acl|list",
          "acl|log",
          "acl|users",
          "client|list",
          "client|no-evict",
          "commandlog",
          "config|get",
          "ft._list",
          "lastsave",
          "latency",
          "replconf",
          "role",
          "slowlog");

  private static final Set<String> ALSO_AUDITED =
      Set.of(
          "flushall",
          "flushdb",
          "ft.aliasadd",
          "ft.aliasdel",
          "ft.aliasupdate",
          "ft.alter",
          "ft.create",
          "ft.drop",
          "ft.dropindex",
          "function|delete",
          "function|flush",
          "function|load",
          "function|restore",
          "migrate",
          "psync",
          "script|flush",
          "swapdb",
          "sync");

  /** Stands for the reply of a command that takes over its connection. */
  static final Reply STARTED = new Reply.Simple("STARTED");

  private CommandAudit() {}

  static boolean covers(Command command) {
    String name = command.fullName();
    return ALSO_AUDITED.contains(name)
        || (command.has(CommandFlag.ADMIN)
            && !UNAUDITED.contains(name)
            && !UNAUDITED.contains(name.replaceFirst("\\|.*", "")));
  }

  /**
   * Records a request.
   *
   * @param user empty if the client has not authenticated, which makes any error a refusal
   * @param reply null if the connection has closed before it
   */
  static void record(
      Session session, ClientRequest request, String user, int database, @Nullable Reply reply) {
    String name = request.entry().command().fullName();
    byte[][] argv = request.arguments();
    String target =
        switch (name) {
          case "acl|setuser", "function|delete" -> names(argv, 2, argv.length);
          case "acl|deluser" -> names(argv, 2, 1);
          // In a mistyped command, a value can have the position of a name.
          case "config|set" -> Reply.OK.equals(reply) ? names(argv, 2, 2) : "";
          case "flushdb" -> Integer.toString(database);
          default -> name.startsWith("ft.") ? names(argv, 1, argv.length) : "";
        };
    String outcome = user.isEmpty() ? "NOAUTH" : outcome(reply);
    session.context().audit(session.connection(), user, name, target, outcome);
  }

  /** Records that a script has called the command. A limit may have undone the script since. */
  static void recordScriptCall(Session session, String name) {
    SessionContext context = session.context();
    String user = context.registry().authenticator().userOf(session);
    context.audit(session.connection(), user, name, "script", "called");
  }

  private static String names(byte[][] argv, int first, int step) {
    return IntStream.iterate(first, i -> i < argv.length, i -> i + step)
        .limit(AuditRecord.MAX_CHARS)
        .mapToObj(
            i -> new String(argv[i], 0, Math.min(argv[i].length, 4 * AuditRecord.MAX_CHARS), UTF_8))
        .map(AuditRecord::nameIn)
        .collect(Collectors.joining(" "));
  }

  private static String outcome(@Nullable Reply reply) {
    if (reply instanceof Reply.Error error) {
      return error.code(); // Its text can repeat an argument.
    }
    if (STARTED.equals(reply)) {
      return "started";
    }
    return reply == null ? "unknown" : reply.equals(Reply.NIL_ARRAY) ? "not-run" : "ok";
  }
}
