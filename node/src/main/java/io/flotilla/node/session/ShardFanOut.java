package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.node.transactions.Listings;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs a command without keys: sends it to the shards selected by its {@link Coverage} and merges
 * their replies.
 */
final class ShardFanOut implements CommandRunner {
  /** The command that returns a shard's key count. */
  static final byte[][] DBSIZE = {Ascii.bytes("DBSIZE")};

  /** How long a listing is repeated, like a search by default. */
  private static final long MAX_REPEAT_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** About the time in which a node learns of a slot move. */
  static final long MOVE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private final ReplyMerge merge;

  ShardFanOut(ReplyMerge merge) {
    this.merge = merge;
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
    session.shards().runKeyless(request, this);
  }

  /** Completes a command with the merged reply of its shards. */
  static void complete(Session session, ClientRequest request, Reply reply) {
    if (request.entry().flushesFirstDatabase(request.database()) && Reply.OK.equals(reply)) {
      session.context().registry().flushListener().onFlushed(session, request);
    } else {
      request.complete(reply);
    }
  }

  /** Whether it is a listing, such as KEYS, SCAN or DBSIZE. */
  boolean readsKeys(ClientRequest request) {
    Command command = request.entry().command();
    return !command.writes() && merge != ReplyMerge.NONE && command.coverage().hasUnnamedKeys();
  }

  /** Holds back the later commands meanwhile, because they must not overtake a repetition. */
  void fanOutInOrder(Session session, ClientRequest request) {
    session.hold(true);
    fanOut(
        session,
        request,
        /* repeatAny= */ true,
        reply -> {
          complete(session, request, reply);
          session.hold(false);
        });
  }

  /** Runs another attempt after this time, unless the request has taken too long by then. */
  static void repeat(
      Session session,
      ClientRequest request,
      long delayNanos,
      Runnable attempt,
      Consumer<Reply> done) {
    if (session.isClosed()
        || session.context().nanoTime() + delayNanos - request.sinceNanos() > MAX_REPEAT_NANOS) {
      done.accept(Listings.NOT_WHOLE);
    } else if (delayNanos == 0) {
      attempt.run();
    } else {
      session.connection().loop().schedule(attempt, delayNanos);
    }
  }

  /**
   * Sends the command to the shards, and again if slots have moved meanwhile and it reads keys.
   *
   * @param repeatAny whether to repeat other commands too
   */
  void fanOut(Session session, ClientRequest request, boolean repeatAny, Consumer<Reply> done) {
    RouteTable routes = session.context().router().table();
    ShardAccess shards = session.shards();
    Command command = request.entry().command();
    boolean readsKeys = readsKeys(request);
    if (readsKeys && routes.view().version() == 0) {
      done.accept(ErrorReplies.of(routes.route(0, false)));
      return;
    }
    boolean useReplicas = readsKeys && shards.coversReplicas(routes);
    if (useReplicas && routes.held().stream().anyMatch(shards::isCatchingUp)) {
      done.accept(ErrorReplies.LOADING);
      return;
    }
    Kind read = useReplicas ? shards.replicaRead() : Kind.READ;
    if (merge == ReplyMerge.CURSOR) {
      walk(session, request, routes, read, new ScanPage(request.arguments()), done);
      return;
    }
    Reply rejection = readsKeys && !useReplicas ? shards.listingRejection(routes) : null;
    if (rejection != null) {
      done.accept(rejection);
      return;
    }
    List<Shard> covered = useReplicas ? routes.held() : shards.coveredShards(routes);
    if (readsKeys
        && read != Kind.STALE_READ
        && (session.isPlain() || covered.size() > 1)
        && session.context().listings().isAvailable()) {
      new WholeListing(session, request, merge, read, done).attempt();
      return;
    }
    SubRequestGroup group =
        new SubRequestGroup(
            session,
            request,
            replies -> {
              if ((readsKeys || repeatAny) && haveSlotsMoved(session, routes)) {
                fanOut(session, request, repeatAny, done);
              } else {
                done.accept(
                    ShardReplies.merge(mergeFor(session, routes), replies, request.arguments()));
              }
            });
    Kind kind = command.writes() ? Kind.WRITE : read;
    for (Shard shard : covered) {
      group.add(shard, ShardRequest.NO_SLOT, kind, command, request.arguments());
      if (merge == ReplyMerge.NONE) {
        break;
      } else if (merge == ReplyMerge.RANDOM) {
        Command size = session.context().registry().command(DBSIZE);
        group.add(shard, ShardRequest.NO_SLOT, read, size, DBSIZE);
      }
    }
    group.begin();
  }

  /** A plain client can call a script that any shard has, and SCRIPT EXISTS must agree. */
  private ReplyMerge mergeFor(Session session, RouteTable routes) {
    boolean fetchesScripts =
        session.isPlain() && routes.view().featureLevel() >= FeatureLevel.SHARED_SCRIPTS;
    return merge == ReplyMerge.MIN && fetchesScripts ? ReplyMerge.MAX : merge;
  }

  /**
   * If slots have moved, a shard may have replied before they arrived or after they left, and their
   * keys would be missed.
   */
  static boolean haveSlotsMoved(Session session, RouteTable since) {
    return session.context().router().table().view().slotsEpoch() != since.view().slotsEpoch();
  }

  private static void walk(
      Session session,
      ClientRequest request,
      RouteTable routes,
      Kind read,
      ScanPage page,
      Consumer<Reply> done) {
    byte[][] argv = page.nextCall();
    ScanStep step;
    try {
      step = session.shards().scanStep(routes, read != Kind.READ, argv);
    } catch (CommandException e) {
      done.accept(page.endedBy(e.reply()));
      return;
    }
    if (step == null) {
      done.accept(page.endedBy(ScanStep.EMPTY_REPLY));
      return;
    }
    ShardAccess shards = session.shards();
    boolean isHeld = step.shard().replicas().contains(routes.self());
    boolean forwards =
        step.isForeign()
            && (!isHeld || shards.isCatchingUp(step.shard()))
            && shards.canForward(routes);
    if (step.isForeign() && !isHeld && !forwards) {
      done.accept(page.endedBy(ErrorReplies.CURSOR_LOST));
      return;
    }
    Runnable walkOn =
        () -> walk(session, request, session.context().router().table(), read, page, done);
    SubRequest scan =
        new SubRequest(
            session,
            step.shard(),
            ShardRequest.NO_SLOT,
            forwards ? Kind.READ : step.isForeign() ? Kind.REPLICA_READ : read,
            step.command(),
            argv,
            request,
            reply -> {
              Reply next = step.next(reply);
              if (Request.SLOTS_MOVED.equals(reply)) {
                repeat(
                    session, request, MOVE_NANOS, walkOn, last -> done.accept(page.endedBy(last)));
                return;
              }
              // A cluster client sends its next call to whichever node has the cursor's slot.
              if (haveSlotsMoved(session, routes)
                  || (ErrorReplies.CLUSTER_DOWN.equals(reply)
                      && !routes.led().equals(session.context().router().table().led()))
                  || (session.isPlain()
                      && ScanStep.endsRange(reply)
                      && page.continuesAfter(next))) {
                walkOn.run();
              } else {
                done.accept(page.endedBy(next));
              }
            });
    scan.scanSlots = new ClusterView.SlotRange(step.first(), step.last());
    scan.needsForwarding = forwards;
    shards.submit(scan);
  }
}
