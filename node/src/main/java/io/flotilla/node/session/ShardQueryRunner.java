package io.flotilla.node.session;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;

/**
 * Runs a node command that reads from shards. By default it cannot be part of a transaction,
 * because its reads would not be in the transaction's log entry.
 */
abstract class ShardQueryRunner implements CommandRunner {
  /**
   * Starts the reads, and completes the request when they have replied.
   *
   * @throws CommandException before any read has started, if the arguments are invalid
   */
  abstract void query(Session session, ClientRequest request, Arguments arguments);

  @Override
  public final void run(Session session, ClientRequest request) {
    try {
      query(session, request, new Arguments(request.arguments()));
    } catch (CommandException e) {
      request.complete(e.reply());
    }
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, NodeCommand.ReplyCallback callback) {
    callback.complete(Reply.error("ERR Command not allowed inside a transaction"));
  }

  @Override
  public final Target target() {
    return Target.NODE;
  }

  @Override
  public final Ordering ordering() {
    return Ordering.IN_ORDER;
  }

  /** Parses a slot number. */
  static int slot(Arguments arguments, int index) {
    Reply.Error invalid = new Reply.Error("ERR Invalid or out of range slot");
    return (int) arguments.integer(index, 0, HashSlot.COUNT - 1, invalid);
  }
}
