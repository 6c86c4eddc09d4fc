package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.proposal.Request.Kind;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandException;

/**
 * Runs a command without keys: asks the shards that it covers, by its {@link ShardCoverage}, and
 * folds their replies into one.
 */
final class FanOut implements CommandRunner {
  /** What tells how many keys a shard has. */
  private static final byte[][] DBSIZE = {Ascii.bytes("DBSIZE")};

  private final ShardCoverage spread;

  FanOut(ShardCoverage spread) {
    this.spread = spread;
  }

  @Override
  public Target target() {
    return Target.SHARDS;
  }

  @Override
  public Turn turn() {
    return Turn.IN_TURN;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    RouteTable routes = session.front().router().table();
    ShardRequests shards = session.shards();
    boolean ofReplicas = spread.readsKeys() && shards.coversReplicas(routes);
    if (ofReplicas && routes.held().stream().anyMatch(shards::isCatchingUp)) {
      request.answer(Refusals.LOADING);
      return;
    }
    Kind read = ofReplicas ? shards.replicaRead() : Kind.READ;
    if (spread == ShardCoverage.WALK) {
      walk(session, request, routes, read);
      return;
    }
    ShardRound round =
        new ShardRound(
            session,
            request,
            replies -> {
              if (spread.readsKeys() && haveSlotsMoved(session, routes)) {
                run(session, request);
              } else {
                request.answer(
                    replies.isEmpty() ? spread.ofNone(request.arguments()) : spread.fold(replies));
              }
            });
    Command command = request.entry().command();
    Kind kind = command.body() instanceof Body.Write ? Kind.WRITE : read;
    for (Shard shard : ofReplicas ? routes.held() : spread.shards(routes)) {
      round.add(shard, ShardRequest.NO_SLOT, kind, command, request.arguments());
      if (spread == ShardCoverage.CHOICE) {
        Command size = session.front().book().command(DBSIZE);
        round.add(shard, ShardRequest.NO_SLOT, read, size, DBSIZE);
      }
    }
    round.begin();
  }

  /**
   * Then a shard may have answered before slots came, or after they left, and their keys would be
   * missed.
   */
  private static boolean haveSlotsMoved(Session session, RouteTable since) {
    return session.front().router().table().view().slotsEpoch() != since.view().slotsEpoch();
  }

  private static void walk(Session session, ClientRequest request, RouteTable routes, Kind read) {
    byte[][] argv = request.arguments();
    ScanStep step;
    try {
      step = ScanStep.from(routes, read != Kind.READ, argv);
    } catch (CommandException e) {
      request.answer(e.reply());
      return;
    }
    if (step == null) {
      request.answer(ScanStep.NOTHING);
    } else {
      session
          .shards()
          .submit(
              new PartRequest(
                  session,
                  step.shard(),
                  ShardRequest.NO_SLOT,
                  step.ofReplica() ? Kind.REPLICA_READ : read,
                  step.command(),
                  argv,
                  request,
                  reply -> {
                    if (haveSlotsMoved(session, routes)) {
                      walk(session, request, session.front().router().table(), read);
                    } else {
                      request.answer(step.next(routes, reply));
                    }
                  }));
    }
  }
}
