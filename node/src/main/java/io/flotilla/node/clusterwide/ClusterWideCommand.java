package io.flotilla.node.clusterwide;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a command that waits for other nodes on a virtual thread. The connection processes no
 * further requests meanwhile, so a call pipelined after a load sees what was loaded, and a client
 * has at most one thread. A command that outlives its connection keeps a reservation.
 *
 * @param target {@code SHARDS} if a shard executes the command instead when it is in a transaction,
 *     otherwise {@code NODE}
 * @param work computes the reply from the arguments, or throws {@link CommandException}
 */
public record ClusterWideCommand(Target target, Function<byte[][], Reply> work)
    implements CommandRunner {
  private static final Logger log = LoggerFactory.getLogger(ClusterWideCommand.class);

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    runInExec(session, request, request);
  }

  @Override
  public void runInExec(Session session, ClientRequest request, ReplyCallback callback) {
    start(session, request.arguments(), callback);
  }

  /** Starts the work for these arguments. The callback is called on the session's loop. */
  public void start(Session session, byte[][] argv, ReplyCallback callback) {
    start(session, () -> work.apply(argv), argv, callback);
  }

  static void start(Session session, Supplier<Reply> work, byte[][] argv, ReplyCallback callback) {
    session
        .feature(TaskQueue.class, TaskQueue::new)
        .add(new Task(() -> computeReply(work, argv), argv, callback));
  }

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Task(Supplier<Reply> work, byte[][] argv, ReplyCallback callback) {
    long heapBytes() {
      return Stream.of(argv).mapToLong(each -> HeapSize.ofArray(each.length) + Long.BYTES).sum();
    }
  }

  /**
   * Runs one connection's tasks sequentially; a transaction may queue several. Confined to the
   * connection's event loop.
   */
  private static final class TaskQueue implements SessionFeature {
    private final Session session;
    private final Queue<Task> pending = new ArrayDeque<>();
    private final UnfinishedWork work;

    TaskQueue(Session session) {
      this.session = session;
      this.work = new UnfinishedWork(session);
    }

    void add(Task task) {
      pending.add(task);
      if (pending.size() == 1) {
        session.hold(true);
        start(task);
      }
    }

    @Override
    public void closed() {
      work.update();
    }

    private void start(Task task) {
      work.started(task.heapBytes());
      Thread.ofVirtual()
          .name("cluster-wide-command")
          .start(() -> {
            Reply reply = task.work().get();
            session.connection().loop().execute(() -> finish(reply));
          });
    }

    private void finish(Reply reply) {
      Task done = pending.remove();
      work.finished();
      if (pending.isEmpty()) {
        session.hold(false);
      } else {
        start(pending.element());
      }
      done.callback().complete(reply);
    }
  }

  private static Reply computeReply(Supplier<Reply> work, byte[][] argv) {
    try {
      return work.get();
    } catch (CommandException rejected) {
      return rejected.reply();
    } catch (RejectedExecutionException e) {
      return Reply.error("TIMEOUT outcome unknown: the node is overloaded");
    } catch (RuntimeException e) {
      log.error(
          "cluster-wide command failed unexpectedly and may or may not have taken effect;"
              + " the client receives TIMEOUT: command={}",
          new String(argv[0], StandardCharsets.US_ASCII),
          e);
      return Reply.error("TIMEOUT outcome unknown: see the node's log");
    }
  }
}
