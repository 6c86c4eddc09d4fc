package io.flotilla.node.shard.hooks;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Receives the commands called by scripts, for MONITOR and statistics. Called on a shard loop; must
 * not block.
 */
public interface ScriptCallListener {
  /** Called after a script has run a command. */
  void called(Command command, int database, byte[][] argv, boolean failed);

  /** Called when a script's command is rejected before it runs. */
  void rejected(Command command);

  /** Called when a script has caught a command's error instead of returning it to its client. */
  void caught(Reply.Error error);

  /** Returns this node's reply to a call, without any effect; null if scripts cannot make it. */
  default @Nullable Reply nodeReply(NodeCall call) {
    return null;
  }

  /** Makes the change of a node command that a script has called. */
  default void applyNodeCommand(Command command) {}
}
