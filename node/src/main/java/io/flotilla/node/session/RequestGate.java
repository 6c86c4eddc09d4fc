package io.flotilla.node.session;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * A feature's check of whether a request may proceed. The {@link CommandDispatcher} calls it for
 * every request, so it must be fast and cost almost nothing for sessions that do not use the
 * feature.
 *
 * <p>Bound with {@link CommandRegistry.Bindings#gate}. Called on the connection's loop.
 */
public interface RequestGate {
  /** The stage of dispatch at which a gate runs. */
  enum Stage {
    /**
     * After authentication and before routing: whether this client is allowed to run the command.
     */
    PERMISSIONS,
    /**
     * After the node's limits and before CLIENT PAUSE: whether the session's current mode allows
     * the command.
     */
    MODE
  }

  Stage stage();

  /** Whether this command's requests need the check. Called once per command, at startup. */
  default boolean appliesTo(Command command) {
    return true;
  }

  /** The error for the client, with Redis's text; null if the request may proceed. */
  @Nullable Reply rejection(Session session, ClientRequest request);
}
