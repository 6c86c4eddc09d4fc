package io.flotilla.node.session;

import io.flotilla.node.session.NodeCommand.Later;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;

/** Runs what the node answers by itself. */
final class NodeCommandRunner implements CommandRunner {
  private final NodeCommand command;
  private final Turn turn;

  NodeCommandRunner(NodeCommand command, Turn turn) {
    this.command = command;
    this.turn = turn;
  }

  @Override
  public Target target() {
    return Target.NODE;
  }

  @Override
  public Turn turn() {
    return turn;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    switch (command) {
      case NodeCommand.Prompt prompt -> {
        Front front = session.front();
        long begun = front.nanoTime();
        Reply reply = prompt.answer(session, request.arguments());
        if (request.entry().ofReplies()) {
          request.muted(session.isMuted());
        }
        long nanos = front.nanoTime() - begun;
        request.ran(nanos);
        session.keptLoopBusy(nanos);
        if (!session.line().isFirst(request)) {
          session.flow().made(request, ReplySize.of(reply));
        }
        request.answer(reply);
      }
      case NodeCommand.Slow slow -> {
        long begun = session.front().nanoTime();
        slow.begin(session, request.arguments(), request);
        session.keptLoopBusy(session.front().nanoTime() - begun);
      }
    }
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, Later later) {
    switch (command) {
      case NodeCommand.Prompt prompt -> {
        long begun = session.front().nanoTime();
        Reply reply = prompt.answer(session, queued.arguments());
        queued.ran(session.front().nanoTime() - begun);
        later.answer(reply);
      }
      case NodeCommand.Slow slow ->
          slow.begin(session, queued.arguments(), new InExec(queued, later));
    }
  }

  /** The reply is EXEC's, the time the queued command's own. */
  private record InExec(ClientRequest queued, Later place) implements Later {
    @Override
    public void answer(Reply reply) {
      place.answer(reply);
    }

    @Override
    public void ran(long nanos) {
      queued.ran(nanos);
    }
  }
}
