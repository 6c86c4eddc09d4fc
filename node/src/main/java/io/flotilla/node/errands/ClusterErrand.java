package io.flotilla.node.errands;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.Later;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a command that waits for other nodes, on a virtual thread. Its connection takes nothing
 * further meanwhile: so a call that is sent right behind a load finds what was loaded, and there
 * are no more threads than clients.
 *
 * @param target {@code SHARDS} for what a shard answers instead within a transaction, else {@code
 *     NODE}
 * @param work from the arguments to the reply, or to a {@link CommandException}
 */
public record ClusterErrand(Target target, Function<byte[][], Reply> work)
    implements CommandRunner {
  private static final Logger log = LoggerFactory.getLogger(ClusterErrand.class);

  @Override
  public Turn turn() {
    return Turn.IN_TURN;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    runInExec(session, request, request);
  }

  @Override
  public void runInExec(Session session, ClientRequest request, Later later) {
    byte[][] argv = request.arguments();
    session.feature(Errands.class, Errands::new).add(new Errand(() -> answer(argv), later));
  }

  private record Errand(Supplier<Reply> work, Later later) {}

  /** Those of one connection, one after the other: a transaction may bring several. On its loop. */
  private static final class Errands implements SessionFeature {
    private final Session session;
    private final Queue<Errand> open = new ArrayDeque<>();

    Errands(Session session) {
      this.session = session;
    }

    void add(Errand errand) {
      open.add(errand);
      if (open.size() == 1) {
        session.hold(true);
        begin(errand);
      }
    }

    private void begin(Errand errand) {
      Thread.ofVirtual()
          .name("errand")
          .start(() -> {
            Reply reply = errand.work().get();
            session.connection().loop().execute(() -> end(reply));
          });
    }

    private void end(Reply reply) {
      Errand done = open.remove();
      if (open.isEmpty()) {
        session.hold(false);
      } else {
        begin(open.element());
      }
      done.later().answer(reply);
    }
  }

  private Reply answer(byte[][] argv) {
    try {
      return work.apply(argv);
    } catch (CommandException refused) {
      return refused.reply();
    } catch (RuntimeException e) {
      log.error("a command for the whole cluster has failed", e);
      return Reply.error("TIMEOUT outcome unknown: see the node's log");
    }
  }
}
