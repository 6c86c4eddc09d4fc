package io.flotilla.node.session;

import io.flotilla.statemachine.reply.Reply;

/** A node command that changes nothing and needs no connection, so that scripts can call it too. */
public interface ServerQuery extends NodeCommand.Sync {
  /** Returns the reply. May be called from any thread. */
  Reply reply(SessionContext context, byte[][] argv);

  @Override
  default Reply execute(Session session, byte[][] argv) {
    return reply(session.context(), argv);
  }
}
