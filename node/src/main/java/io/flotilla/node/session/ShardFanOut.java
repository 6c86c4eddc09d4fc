package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.routing.Route;
import java.util.List;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandException;

/**
 * Runs a command without keys: sends it to the shards selected by its {@link ShardCoverage} and
 * merges their replies.
 */
final class ShardFanOut implements CommandRunner {
  /** The command that returns a shard's key count. */
  private static final byte[][] DBSIZE = {Ascii.bytes("DBSIZE")};

  private final ShardCoverage coverage;

  ShardFanOut(ShardCoverage coverage) {
    this.coverage = coverage;
  }

  @Override
  public Target target() {
    return Target.SHARDS;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    RouteTable routes = session.context().router().table();
    ShardRequests shards = session.shards();
    if (session.isPlain() && runsOnOneShard(session, request, routes.view())) {
      return;
    }
    boolean useReplicas = coverage.readsKeys() && shards.coversReplicas(routes);
    if (useReplicas && routes.held().stream().anyMatch(shards::isCatchingUp)) {
      request.complete(ErrorReplies.LOADING);
      return;
    }
    Kind read = useReplicas ? shards.replicaRead() : Kind.READ;
    if (coverage == ShardCoverage.WALK) {
      walk(session, request, routes, read);
      return;
    }
    SubRequestGroup group =
        new SubRequestGroup(
            session,
            request,
            replies -> {
              if (coverage.readsKeys() && haveSlotsMoved(session, routes)) {
                run(session, request);
              } else {
                request.complete(
                    replies.isEmpty()
                        ? coverage.replyWithoutShards(request.arguments())
                        : coverage.fold(replies));
              }
            });
    Command command = request.entry().command();
    Kind kind = command.body() instanceof Body.Write ? Kind.WRITE : read;
    List<Shard> covered = useReplicas ? routes.held() : coverage.shards(routes);
    for (Shard shard : session.isPlain() ? routes.view().shardsWithSlots() : covered) {
      group.add(shard, ShardRequest.NO_SLOT, kind, command, request.arguments());
      if (coverage == ShardCoverage.CHOICE) {
        Command size = session.context().registry().command(DBSIZE);
        group.add(shard, ShardRequest.NO_SLOT, read, size, DBSIZE);
      }
    }
    group.begin();
  }

  /** Submits a plain client's command if one shard has all of its keys, as it usually does. */
  private static boolean runsOnOneShard(Session session, ClientRequest request, ClusterView view) {
    int slot =
        PlainRouting.slotOfKeyless(view, request.database(), request.entry(), request.arguments());
    Shard shard = slot == ShardRequest.NO_SLOT ? null : view.shardOf(slot);
    if (shard != null) {
      Route.Local route = new Route.Local(shard, true);
      request.setRoute(slot, route);
      session.shards().submit(request, route, null);
    }
    return shard != null;
  }

  /** If slots have moved, a shard may have replied before they arrived or after they left, and their
   * keys would be missed.
   */
  static boolean haveSlotsMoved(Session session, RouteTable since) {
    return session.context().router().table().view().slotsEpoch() != since.view().slotsEpoch();
  }

  private static void walk(Session session, ClientRequest request, RouteTable routes, Kind read) {
    byte[][] argv = request.arguments();
    ScanStep step;
    try {
      step =
          session.isPlain()
              ? ScanStep.ofCluster(routes, argv)
              : ScanStep.from(routes, read != Kind.READ, argv);
    } catch (CommandException e) {
      request.complete(e.reply());
      return;
    }
    if (step == null) {
      request.complete(ScanStep.EMPTY_REPLY);
      return;
    }
    SubRequest scan =
        new SubRequest(
            session,
            step.shard(),
            ShardRequest.NO_SLOT,
            step.ofReplica() ? Kind.REPLICA_READ : read,
            step.command(),
            argv,
            request,
            reply -> {
              if (haveSlotsMoved(session, routes)) {
                walk(session, request, session.context().router().table(), read);
              } else {
                request.complete(
                    session.isPlain() ? step.nextInCluster(reply) : step.next(routes, reply));
              }
            });
    scan.scanSlots = new ClusterView.SlotRange(step.first(), step.last());
    session.shards().submit(scan);
  }
}
