package io.flotilla.node.session;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.routing.Route;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.Locale;
import java.util.Set;

/**
 * Error replies for commands that did not run or may not have run, implementing the table in
 * docs/internals/replication.md#writes.
 *
 * <p>Clients act on the error code. Many retry automatically after MOVED, ASK, TRYAGAIN,
 * CLUSTERDOWN, LOADING, READONLY, MASTERDOWN or NOREPLICAS, so those codes are used only for
 * commands that definitely had no effect. An unknown outcome is always {@code TIMEOUT}.
 */
public final class ErrorReplies {
  /** Reply from a replica that has not caught up, to a command with no key by which to redirect. */
  static final Reply LOADING = Reply.error("LOADING Redis is loading the dataset in memory");

  static final Reply.Error CLUSTER_DOWN = new Reply.Error("CLUSTERDOWN The cluster is down");
  static final Reply.Error NOT_SERVED = new Reply.Error("CLUSTERDOWN Hash slot not served");
  static final Reply.Error CROSS_SLOT =
      new Reply.Error("CROSSSLOT Keys in request don't hash to the same slot");
  static final Reply.Error NOT_AUTHENTICATED = new Reply.Error("NOAUTH Authentication required.");
  static final Reply.Error NOT_IN_MULTI =
      new Reply.Error("ERR Command not allowed inside a transaction");
  static final Reply.Error WATCH_IN_MULTI =
      new Reply.Error("ERR WATCH inside MULTI is not allowed");
  static final Reply.Error NESTED_MULTI = new Reply.Error("ERR MULTI calls can not be nested");
  static final Reply.Error EXEC_WITHOUT_MULTI = new Reply.Error("ERR EXEC without MULTI");
  static final Reply.Error DISCARD_WITHOUT_MULTI = new Reply.Error("ERR DISCARD without MULTI");
  static final Reply.Error EXEC_ABORTED =
      new Reply.Error("EXECABORT Transaction discarded because of previous errors.");
  static final Reply.Error TOO_LARGE =
      new Reply.Error(
          "ERR the request is larger than write.max-command-mebibytes"
              + " or an eighth of the heap; it was not run");
  static final Reply.Error OVERLOADED =
      new Reply.Error(
          "TRYAGAIN overloaded: in-flight requests hold too much memory; this one was not run");
  static final Reply.Error NO_LONGER_MASTER =
      new Reply.Error(
          "CLUSTERDOWN This node no longer leads a shard. Ask the current masters, or send READONLY first");
  static final Reply.Error CURSOR_LOST =
      new Reply.Error("ERR the keys for this cursor have moved to other nodes; restart the scan");
  static final Reply.Error TOO_MANY_CLIENTS = new Reply.Error("ERR max number of clients reached");

  static final Reply.Error PLAIN_NEEDS_UPGRADE =
      new Reply.Error(
          "ERR the plain port needs feature level 3; upgrade all nodes, then run"
              + " 'flotilla upgrade finalize'");

  /** Redis echoes at most this many bytes of an unknown command. */
  private static final int SHOWN_BYTES = 128;

  private static final Set<String> CODES =
      Set.of("MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "TIMEOUT");

  private ErrorReplies() {}

  static Reply.Error of(Route route) {
    return switch (route) {
      case Route.Local local -> CLUSTER_DOWN; // it was rejected here, and no other node is known
      case Route.Moved moved -> redirect(moved.slot(), moved.to());
      case Route.Down down ->
          switch (down.reason()) {
            case NO_VIEW, NO_LEADER -> CLUSTER_DOWN;
            case NOT_SERVED -> NOT_SERVED;
          };
    };
  }

  private static Reply.Error redirect(int slot, Endpoint to) {
    return new Reply.Error("MOVED " + slot + " " + to.host() + ":" + to.port());
  }

  /** The reply for a failure that cannot be redirected to another node. */
  static Reply of(Failure failure) {
    return switch (failure) {
      case Failure.NotLeader notLeader -> CLUSTER_DOWN;
      case Failure.NotOwned notOwned -> NOT_SERVED;
      case Failure.NotReady notReady ->
          Reply.error("CLUSTERDOWN The shard's leader is not ready: " + notReady.reason());
      case Failure.Overloaded overloaded ->
          Reply.error("TRYAGAIN overloaded: " + overloaded.reason() + "; the command was not run");
      case Failure.TooLarge tooLarge ->
          Reply.error("ERR " + tooLarge.reason() + "; it was not run");
      case Failure.Unknown unknown -> Reply.error("TIMEOUT outcome unknown: " + unknown.reason());
      case Failure.Unconfirmed unconfirmed ->
          Reply.error("CLUSTERDOWN The read could not be confirmed: " + unconfirmed.reason());
    };
  }

  /** Whether the error means that the command may have taken effect. */
  static boolean isOutcomeUnknown(Reply.Error error) {
    return error.code().equals("TIMEOUT");
  }

  /**
   * Whether the reply means that a command did not run on this node, or that its outcome is
   * unknown. A state machine never returns such a reply to a read.
   */
  static boolean isRejection(Reply reply) {
    return reply instanceof Reply.Error error && CODES.contains(error.code());
  }

  public static Reply unknownCommand(byte[][] argv) {
    StringBuilder text =
        new StringBuilder("ERR unknown command '")
            .append(shown(argv[0], SHOWN_BYTES))
            .append("', with args beginning with: ");
    int length = 0;
    for (int i = 1; i < argv.length && length < SHOWN_BYTES; i++) {
      String argument = "'" + shown(argv[i], SHOWN_BYTES - length) + "' ";
      text.append(argument);
      length += argument.length();
    }
    return Reply.error(text.toString());
  }

  public static Reply unknownSubcommand(byte[][] argv) {
    return Reply.error(
        "ERR unknown subcommand '"
            + shown(argv[1], SHOWN_BYTES)
            + "'. Try "
            + Ascii.text(argv[0]).toUpperCase(java.util.Locale.ROOT)
            + " HELP.");
  }

  private static String shown(byte[] bytes, int limit) {
    int end = 0;
    while (end < bytes.length && end < limit && bytes[end] != 0) {
      end++;
    }
    return new String(bytes, 0, end, java.nio.charset.StandardCharsets.ISO_8859_1);
  }

  /** The error for a subcommand that has more than its optional arguments. */
  public static Reply tooManyArguments(byte[][] argv) {
    return Reply.error(
        "ERR unknown subcommand or wrong number of arguments for '%s'. Try %s HELP."
            .formatted(Ascii.text(argv[1]), Ascii.text(argv[0]).toUpperCase(Locale.ROOT)));
  }
}
