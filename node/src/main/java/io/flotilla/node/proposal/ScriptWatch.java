package io.flotilla.node.proposal;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;

/**
 * Hears what the scripts of this node's clients call, for MONITOR and statistics. On a shard's
 * loop; must not block.
 */
public interface ScriptWatch {
  /** A script's command has run. */
  void called(Command command, byte[][] argv, boolean failed);

  /** A script has kept this error of a command from its client. */
  void caught(Reply.Error error);
}
