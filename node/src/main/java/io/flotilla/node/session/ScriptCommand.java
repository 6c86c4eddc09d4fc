package io.flotilla.node.session;

import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.statemachine.reply.Reply;

/** Implementation of a node command for scripts. Called on a shard's loop; must not block. */
public interface ScriptCommand {
  /** Returns the reply. Must change nothing, because the script may never make the call. */
  Reply reply(SessionContext context, NodeCall call);

  /** Makes the command's change, if it has one, once the script has made the call. */
  default void apply(SessionContext context) {}
}
