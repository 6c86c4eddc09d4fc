package io.flotilla.node.session;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.Map;

/**
 * The limit on the replies to one transaction's node commands, which are all kept until it ends.
 */
public final class NodeReplyLimit {
  /** No further report runs once the replies exceed this size. */
  public static final long MAX_BYTES = 16 << 20;

  /** The reply to a command that did not run for that reason. */
  public static final Reply EXCEEDED =
      Reply.error(
          "ERR the command was not run: the replies to the server commands of one transaction"
              + " may total at most "
              + MAX_BYTES
              + " bytes");

  /**
   * A command whose own replies total less is not a report. It may change something, and must run
   * because the rest of its transaction has.
   */
  private static final long REPORT_BYTES = MAX_BYTES / 16;

  private final Map<String, Long> bytesByCommand = new HashMap<>();
  private long totalBytes;

  NodeReplyLimit() {}

  void add(Command command, long bytes) {
    totalBytes += bytes;
    bytesByCommand.merge(command.fullName(), bytes, Long::sum);
  }

  boolean refuses(Command command) {
    return totalBytes > MAX_BYTES
        && bytesByCommand.getOrDefault(command.fullName(), 0L) > REPORT_BYTES;
  }
}
