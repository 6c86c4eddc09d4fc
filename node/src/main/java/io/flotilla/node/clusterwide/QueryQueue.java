package io.flotilla.node.clusterwide;

import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.NodeReplyLimit;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one connection's {@link PeerQueries} sequentially; a transaction may queue several. Confined
 * to the connection's event loop.
 */
final class QueryQueue implements SessionFeature {
  private static final Logger log = LoggerFactory.getLogger(QueryQueue.class);

  private record Task(
      Supplier<CompletableFuture<List<List<byte[]>>>> answers,
      Function<List<List<byte[]>>, Reply> merge,
      ReplyCallback callback) {}

  private final Session session;
  private final Queue<Task> pending = new ArrayDeque<>();
  private final UnfinishedWork work;

  /** The size of the answers since the queue was last empty. */
  private long answerBytes;

  QueryQueue(Session session) {
    this.session = session;
    this.work = new UnfinishedWork(session);
  }

  /** Records the heap that the running query holds until the other nodes have answered. */
  void holds(long bytes) {
    work.started(bytes);
  }

  @Override
  public void closed() {
    work.update();
  }

  /** Queues a query, which {@code answers} starts. */
  void add(
      Supplier<CompletableFuture<List<List<byte[]>>>> answers,
      Function<List<List<byte[]>>, Reply> merge,
      ReplyCallback callback) {
    pending.add(new Task(answers, merge, callback));
    if (pending.size() == 1) {
      session.hold(true);
      answerBytes = 0;
      startFirst();
    }
  }

  private void startFirst() {
    Task task = pending.element();
    if (answerBytes > NodeReplyLimit.MAX_BYTES) {
      finish(NodeReplyLimit.EXCEEDED);
      return;
    }
    var unused =
        task.answers()
            .get()
            .thenApplyAsync(answers -> merge(task, answers), session.connection().loop()::execute)
            .exceptionally(QueryQueue::errorOf)
            .thenAcceptAsync(this::finish, session.connection().loop()::execute);
  }

  private Reply merge(Task task, List<List<byte[]>> answers) {
    answerBytes += answers.stream().mapToLong(PeerQueries::encodedBytes).sum();
    return task.merge().apply(answers);
  }

  private static Reply errorOf(Throwable failure) {
    if (failure.getCause() instanceof CommandException rejected) {
      return rejected.reply();
    }
    log.error("cannot merge the answers of the nodes to a client's command", failure);
    return Reply.error("ERR the command failed; see the node's log");
  }

  private void finish(Reply reply) {
    Task done = pending.remove();
    work.finished();
    if (pending.isEmpty()) {
      session.hold(false);
    } else {
      session.connection().loop().schedule(this::startFirst, 1); // yields to other sockets
    }
    done.callback().complete(reply);
  }
}
