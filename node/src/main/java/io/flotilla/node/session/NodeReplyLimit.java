package io.flotilla.node.session;

import io.flotilla.statemachine.reply.Reply;

/**
 * The limit on the replies to one transaction's node commands, which are all kept until it ends.
 */
public final class NodeReplyLimit {
  /** No further node command runs once the replies exceed this size. */
  public static final long MAX_BYTES = 16 << 20;

  /** The reply to a command that did not run for that reason. */
  public static final Reply EXCEEDED =
      Reply.error(
          "ERR the command was not run: the replies to the server commands of one transaction"
              + " may total at most "
              + MAX_BYTES
              + " bytes");

  private NodeReplyLimit() {}
}
