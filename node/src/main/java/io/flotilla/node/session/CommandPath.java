package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.CommandBook.BoundCommand;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.Gate.Station;
import io.flotilla.node.session.WaitReasons.Reason;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The way of each request from its arrival until it runs.
 *
 * <pre>
 *   known? arity? password? in MULTI? ─▶ rights ─▶ slot and route ─▶ memory, disk ─▶ mode ─▶ paused?
 *      │                                                                                        │
 *      ▼ refusal                                     run ◀── in turn? ◀── queued by MULTI? ◀────┘
 * </pre>
 *
 * <p>Everything is checked before anything is done, in the order of Redis's {@code processCommand},
 * so that the error is the one that Redis gives. A request that must wait for something is kept
 * here, at most one, and taken from the beginning when that has come: see {@link WaitReasons}.
 */
final class CommandPath {
  /** With more than this in line, the node answers its own commands only in their turn. */
  private static final long MAX_AHEAD_BYTES = 1 << 20;

  private final Session session;
  private final Front front;
  private final CommandBook book;
  private final ClientState client;
  private final ReplyLine line;
  private final WaitReasons waits;
  private final ShardRequests shards;
  private final Transactions transactions;

  /** The command that was asked for last, in the book. */
  private @Nullable BoundCommand lastEntry;

  /** What waits for its turn, a leader or the end of a pause. */
  private @Nullable ClientRequest kept;

  /** Whether requests are being looked at: their replies leave when that is done. */
  private boolean busy;

  /** Of the owners by which the requests in the line were sent. */
  private long slotsEpoch;

  CommandPath(Session session) {
    this.session = session;
    this.front = session.front();
    this.book = front.book();
    this.client = session.client();
    this.line = session.line();
    this.waits = session.waits();
    this.shards = session.shards();
    this.transactions = session.transactions();
    this.slotsEpoch = front.router().table().view().slotsEpoch();
  }

  boolean isBusy() {
    return busy;
  }

  boolean keepsRequest() {
    return kept != null;
  }

  /** A request has arrived. */
  void arrive(byte[][] argv, long cost, boolean muted, long sinceNanos) {
    busy = true;
    take(new ClientRequest(session, find(argv), argv, cost, muted, sinceNanos));
    busy = false;
  }

  /** The command that is asked for, in the book; often the one that was asked for last. */
  @SuppressWarnings("ReferenceEquality") // of one table
  private @Nullable BoundCommand find(byte[][] argv) {
    Command command = book.table().find(argv);
    BoundCommand last = lastEntry;
    if (command == null || (last != null && last.command() == command)) {
      return command == null ? null : last;
    }
    if (!isKnown(command)) {
      return null;
    }
    lastEntry = book.entry(command);
    return lastEntry;
  }

  /**
   * Whether the command's feature level has been reached, so that all replicas of the shard will
   * understand it; never lowered again. Where nothing is known of the cluster yet, the request
   * waits for that anyway.
   */
  private boolean isKnown(Command command) {
    ClusterView view = front.router().table().view();
    return view.version() == 0 || command.isKnownAt(view.featureLevel());
  }

  // ------------------------------------------------------------------ the stations

  private void take(ClientRequest request) {
    if (request.entryIfKnown() == null && WebPageGuard.isHttp(request.arguments()[0])) {
      front.webPageGuard().warn(session.connection().remote(), front.nanoTime());
      session.connection().abort();
      return;
    }
    Reply refusal = refusal(request);
    if (refusal != null) {
      refuse(request, refusal);
      return;
    }
    BoundCommand entry = request.entry();
    client.lastCommand(entry.command().fullName());
    if ((entry.target() == Target.KEYS || entry.target() == Target.SLOT)
        && !findShard(request, entry)) {
      return;
    }
    refusal = entry.denyOom() ? refusalOfGrowth(request) : null;
    if (refusal == null && request.cost() > Admission.LARGE_BYTES) {
      refusal = front.admission().refusalOfLarge();
    }
    if (refusal == null) {
      refusal = book.refusal(Station.MODE, session, request);
    }
    if (refusal != null) {
      refuse(request, refusal);
    } else if (isPaused(entry)) {
      pause(request);
    } else if (transactions.isOpen() && entry.isQueued()) {
      transactions.queue(request);
    } else if (!line.isEmpty() && waitsForTurn(entry)) {
      keep(request, Reason.IN_TURN);
    } else {
      if (!entry.isExec()) { // it does both itself, once it is clear what it runs
        Monitor.feed(session, request);
        line.add(request);
      }
      entry.runner().run(session, request);
    }
  }

  /**
   * Only its shard can tell whether a script adds data: one that releases a lock or empties a queue
   * must run when memory is short.
   */
  private @Nullable Reply refusalOfGrowth(ClientRequest request) {
    Command command = request.entry().command();
    Reply refusal = front.admission().refusal(command);
    if (refusal instanceof Reply.Error error
        && error.code().equals("OOM")
        && command.runsScriptThatWrites()
        && !transactions.isOpen()) {
      request.overLimit();
      return null;
    }
    return refusal;
  }

  /** What is wrong with the request itself, or with who asks; null if nothing is. */
  private @Nullable Reply refusal(ClientRequest request) {
    BoundCommand entry = request.entryIfKnown();
    byte[][] argv = request.arguments();
    // Asked again: it may have been found before the node knew its cluster's level.
    if (entry == null
        || !(entry.command().isKnownAt(FeatureLevel.FIRST) || isKnown(entry.command()))) {
      return front.unsupported(argv, transactions.isOpen(), Refusals.unknownCommand(argv));
    }
    int count = argv.length;
    if (count > 1 && entry.command().hasSubcommands()) {
      return front.unsupported(argv, transactions.isOpen(), Refusals.unknownSubcommand(argv));
    }
    if (!entry.command().acceptsCount(count)) {
      return Errors.wrongArity(entry.command().fullName());
    }
    if (!session.isAuthenticated() && !entry.noAuth()) {
      return Refusals.NOT_AUTHENTICATED;
    }
    if (transactions.isOpen() && entry.noMulti()) {
      return entry.isWatch() ? Refusals.WATCH_IN_MULTI : Refusals.NOT_IN_MULTI;
    }
    return book.refusal(Station.RIGHTS, session, request);
  }

  /** Answers a request that does not run. */
  void refuse(ClientRequest request, Reply refusal) {
    BoundCommand entry = request.entryIfKnown();
    if (entry != null) {
      entry.refused();
    }
    transactions.refused(entry, refusal);
    line.add(request);
    request.answerNotRun(refusal);
  }

  private boolean waitsForTurn(BoundCommand entry) {
    return switch (entry.turn()) {
      case AT_ONCE ->
          entry.target() == Target.NODE && session.flow().pendingBytes() > MAX_AHEAD_BYTES;
      case BEHIND_WATCHES -> transactions.awaitsVersions();
      case IN_TURN -> true;
    };
  }

  // ------------------------------------------------------------------ where to

  /** Finds the shard of the request's keys; false if the request has ended, or waits. */
  private boolean findShard(ClientRequest request, BoundCommand entry) {
    boolean named = entry.target() == Target.SLOT;
    byte[][] argv = request.arguments();
    int slot = named ? KeySlot.named(argv) : KeySlot.of(entry, argv);
    if (slot == KeySlot.SEVERAL) {
      refuse(request, Refusals.CROSS_SLOT);
      return false;
    }
    if (slot < 0) {
      return named || reachesAnyShard(request);
    }
    if (named && !isCovered(slot)) {
      line.add(request);
      request.answer(KeyedCommand.nothing(request));
      return false;
    }
    Route.Local local = reach(request, slot, entry.readsReplicas() && client.isReadOnly());
    if (local == null) {
      return false;
    }
    request.goesTo(slot, local);
    return true;
  }

  /**
   * A script without keys runs on any shard. A node that leads none sends it to the leader of the
   * first slot; in a transaction the other commands decide.
   */
  private boolean reachesAnyShard(ClientRequest request) {
    return !front.router().table().led().isEmpty()
        || transactions.isOpen()
        || reach(request, 0, false) != null;
  }

  /** Whether the slot's keys count as this node's, for this connection. */
  private boolean isCovered(int slot) {
    RouteTable routes = front.router().table();
    return routes.route(slot, shards.coversReplicas(routes)) instanceof Route.Local;
  }

  /**
   * The slot's shard, if it is served here. Else the request has been told where to go, or waits
   * until that is known.
   *
   * @param ofReplica whether a replica will do
   */
  Route.@Nullable Local reach(ClientRequest request, int slot, boolean ofReplica) {
    RouteTable routes = front.router().table();
    Route route = routes.route(slot, ofReplica);
    if (ofReplica && route instanceof Route.Local here && shards.isCatchingUp(here.shard())) {
      route = routes.route(slot, false);
    }
    boolean inCutOver =
        route instanceof Route.Local local && shards.isInCutOver(local.shard(), slot);
    // What is under way may yet come back from the slot's last shard, and must not be overtaken.
    if ((inCutOver || routes.view().slotsEpoch() != slotsEpoch) && !line.isEmpty()) {
      keep(request, Reason.IN_TURN);
      return null;
    }
    slotsEpoch = routes.view().slotsEpoch();
    if (route instanceof Route.Local local && !inCutOver) {
      return local;
    }
    boolean outdated =
        inCutOver || (route instanceof Route.Moved && shards.isOutdated(routes, slot));
    if ((outdated || isTransient(route))
        && front.nanoTime() - request.sinceNanos() < front.settings().parkNanos()) {
      keep(request, Reason.NO_LEADER);
      front.router().onChange(routes, session::lookAgainSoon);
    } else {
      refuse(request, outdated ? Refusals.CLUSTER_DOWN : KeyedCommand.elsewhere(request, route));
    }
    return null;
  }

  private static boolean isTransient(Route route) {
    return route instanceof Route.Down down && down.reason() != Route.Reason.NOT_SERVED;
  }

  // ------------------------------------------------------------------ what waits

  private void keep(ClientRequest request, Reason reason) {
    kept = request;
    waits.begin(reason);
  }

  private boolean isPaused(BoundCommand entry) {
    Clients.Pause pause = front.clients().pause();
    return pause.untilMillis() > 0
        && pause.untilMillis() > front.wallMillis()
        && (pause.all() || entry.changes() || (entry.isExec() && transactions.changes()));
  }

  private void pause(ClientRequest request) {
    keep(request, Reason.PAUSED);
    front.clients().addPaused(session);
    long millis = Math.max(1, front.clients().pause().untilMillis() - front.wallMillis());
    session.connection().loop().schedule(this::lookAgain, TimeUnit.MILLISECONDS.toNanos(millis));
  }

  /** Takes the request that waited for the replies before it; false if nothing has come of it. */
  boolean takeInTurn() {
    if (!waits.has(Reason.IN_TURN)) {
      return false;
    }
    takeKept();
    return !line.isEmpty();
  }

  private void takeKept() {
    ClientRequest request = kept;
    if (request == null) {
      return;
    }
    forgetKept();
    boolean outer = busy;
    busy = true;
    take(request);
    busy = outer;
    waits.resume();
  }

  private void forgetKept() {
    kept = null;
    if (waits.has(Reason.PAUSED)) {
      front.clients().removePaused(session);
    }
    waits.end(Reason.IN_TURN);
    waits.end(Reason.NO_LEADER);
    waits.end(Reason.PAUSED);
  }

  /** Looks again after whatever waits for something else than the replies before it. */
  void lookAgain() {
    if (session.isGone()) {
      return;
    }
    Parking parking = shards.parking();
    if (!parking.isEmpty()) {
      boolean outer = busy;
      busy = true; // replies leave when all has been looked at
      parking.look();
      busy = outer;
      session.answered();
    }
    // What is kept came after what is parked, and must not overtake it.
    if (!session.isGone() && parking.isEmpty() && !waits.has(Reason.IN_TURN) && kept != null) {
      takeKept();
      session.answered();
    }
    waits.resume();
  }

  /** Some time has passed, which may be all that something has waited for. */
  void tick(long nowNanos) {
    shards.parking().forgetAnswered();
    ClientRequest request = kept;
    boolean over =
        request != null
            && waits.has(Reason.NO_LEADER)
            && nowNanos - request.sinceNanos() >= front.settings().parkNanos();
    if (over || !shards.parking().isEmpty()) {
      lookAgain();
    }
  }

  /** The connection is gone: what waits will not run. */
  void close() {
    forgetKept();
    shards.parking().close();
  }
}
