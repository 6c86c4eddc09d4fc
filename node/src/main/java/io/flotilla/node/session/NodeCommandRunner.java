package io.flotilla.node.session;

import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;

/** Runs a command that the node executes itself. */
final class NodeCommandRunner implements CommandRunner {
  private final NodeCommand command;
  private final Ordering ordering;

  NodeCommandRunner(NodeCommand command, Ordering ordering) {
    this.command = command;
    this.ordering = ordering;
  }

  @Override
  public Target target() {
    return Target.NODE;
  }

  @Override
  public Ordering ordering() {
    return ordering;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    switch (command) {
      case NodeCommand.Sync sync -> {
        SessionContext context = session.context();
        long startNanos = context.nanoTime();
        Reply reply = sync.execute(session, request.arguments());
        if (request.entry().isClientReply()) {
          request.muted(session.isMuted());
        }
        long nanos = context.nanoTime() - startNanos;
        request.addExecutionTime(nanos);
        session.addBusyTime(nanos);
        if (!session.replyQueue().isFirst(request)) {
          session.flow().onReplyBuilt(request, reply, ReplySize.of(reply));
        }
        request.complete(reply);
      }
      case NodeCommand.Async async -> {
        long startNanos = session.context().nanoTime();
        async.begin(session, request.arguments(), request);
        session.addBusyTime(session.context().nanoTime() - startNanos);
      }
    }
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, ReplyCallback callback) {
    InExec inExec = new InExec(queued, callback);
    switch (command) {
      case NodeCommand.Sync sync -> {
        long startNanos = session.context().nanoTime();
        Reply reply = sync.execute(session, queued.arguments());
        queued.addExecutionTime(session.context().nanoTime() - startNanos);
        inExec.complete(reply);
      }
      case NodeCommand.Async async -> async.begin(session, queued.arguments(), inExec);
    }
  }

  /** Passes the reply to EXEC and charges the execution time to the queued command. */
  private record InExec(ClientRequest queued, ReplyCallback target) implements ReplyCallback {
    @Override
    public void complete(Reply reply) {
      queued.entry().recordReply(queued, ReplySize.of(reply));
      target.complete(reply);
    }

    @Override
    public void addExecutionTime(long nanos) {
      queued.addExecutionTime(nanos);
    }

    @Override
    public void holdsReplyBytes(long bytes) {
      queued.entry().recordReply(queued, bytes);
    }

    @Override
    public void recordTime() {
      queued.recordTime();
    }
  }
}
