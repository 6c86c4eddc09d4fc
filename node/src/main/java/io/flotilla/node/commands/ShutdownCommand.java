package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.NO_MULTI;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * SHUTDOWN. As in Redis, it has no reply if it succeeds: libraries take any reply for a failure.
 * SAVE has no effect: all writes are on disk, and a dump needs a quorum, which the last nodes lack.
 */
final class ShutdownCommand implements CommandRunner {
  static final CommandSpec SPEC =
      CommandSpec.node("SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]")
          .summary("Stops the node.")
          .complexity("O(1)")
          .flags(ADMIN, NOSCRIPT, LOADING, STALE, NO_MULTI, ALLOW_BUSY);

  private static final Set<String> OPTIONS = Set.of("NOSAVE", "SAVE", "NOW", "FORCE", "ABORT");

  private final NodeInfo nodeInfo;

  ShutdownCommand(NodeInfo nodeInfo) {
    this.nodeInfo = nodeInfo;
  }

  @Override
  public Target target() {
    return Target.NODE;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    Set<String> options =
        Stream.of(request.arguments())
            .skip(1)
            .map(CommandUtils::upper)
            .distinct()
            .limit(OPTIONS.size() + 1L)
            .collect(Collectors.toSet());
    if (!OPTIONS.containsAll(options)
        || (options.contains("SAVE") && options.contains("NOSAVE"))
        || (options.contains("ABORT") && options.size() > 1)) {
      request.complete(RedisErrors.SYNTAX);
    } else if (options.contains("ABORT")) {
      request.complete(Reply.error("ERR No shutdown in progress."));
    } else {
      nodeInfo.shutDown(session.connection().remote());
      session.closeAfterReply();
      request.completeWithoutReply();
    }
  }
}
