package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.RequestGate.Stage;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Validates, routes and dispatches each request of a session.
 *
 * <pre>
 *   known? arity? password? in MULTI? ─▶ ACL ─▶ slot and route ─▶ memory, disk ─▶ mode ─▶ paused?
 *      │                                                                                     │
 *      ▼ rejection                               run ◀── in order? ◀── queued by MULTI? ◀────┘
 * </pre>
 *
 * <p>All checks run before anything executes, in the order of Redis's {@code processCommand}, so
 * that errors match Redis's. A request that must wait is held here, at most one at a time, and is
 * dispatched again from the start when the wait ends; see {@link SessionPauseReasons}.
 */
final class CommandDispatcher {
  /**
   * With more reply bytes than this queued, even immediate node commands wait for the earlier
   * replies.
   */
  private static final long MAX_AHEAD_BYTES = 1 << 20;

  private static final Reply OUTDATED_USERS =
      Reply.error("LOADING This node has not loaded the cluster's ACL users yet; retry");

  private final Session session;
  private final SessionContext context;
  private final CommandRegistry registry;
  private final ClientState client;
  private final ReplyQueue replyQueue;
  private final SessionPauseReasons waits;
  private final ShardAccess shards;
  private final TransactionState transactions;

  /** The registry entry of the most recent command. */
  private @Nullable BoundCommand lastEntry;

  /** The request that is waiting for earlier replies, a leader or the end of a pause. */
  private @Nullable ClientRequest held;

  private Runnable cancelPauseTimer = () -> {};

  /** Whether requests are being dispatched. Their replies are written when that finishes. */
  private boolean busy;

  CommandDispatcher(Session session) {
    this.session = session;
    this.context = session.context();
    this.registry = context.registry();
    this.client = session.client();
    this.replyQueue = session.replyQueue();
    this.waits = session.waits();
    this.shards = session.shards();
    this.transactions = session.transactions();
  }

  boolean isBusy() {
    return busy;
  }

  boolean holdsRequest() {
    return held != null;
  }

  /** Dispatches a new request. */
  void onRequest(byte[][] argv, long cost, boolean muted, long sinceNanos) {
    busy = true;
    ClientRequest request = new ClientRequest(session, find(argv), argv, cost, muted, sinceNanos);
    PushSource source = session.pushSource();
    if (source == null) {
      dispatch(request);
    } else {
      dispatchAfterPushes(request, source);
    }
    busy = false;
  }

  private void dispatchAfterPushes(ClientRequest request, PushSource source) {
    CompletableFuture<?> fetched = source.fetchEarlier();
    if (fetched == null) {
      source.queuePending();
      dispatch(request);
      return;
    }
    hold(request, Reason.PUSHES);
    var unused =
        fetched.whenComplete(
            (result, failure) -> session.connection().loop().execute(this::onPushesFetched));
  }

  private void onPushesFetched() {
    if (!session.isClosing()) {
      session.queuePendingPushes();
      waits.end(Reason.PUSHES);
      recheck();
    }
  }

  /** Looks up the request's command, which is often the same as the last one. */
  @SuppressWarnings("ReferenceEquality") // commands are unique within a table
  private @Nullable BoundCommand find(byte[][] argv) {
    Command command = registry.table().find(argv);
    BoundCommand last = lastEntry;
    if (command == null || (last != null && last.command() == command)) {
      return command == null ? null : last;
    }
    if (!isKnown(command)) {
      Command older = registry.table().find(argv, context.router().table().view().featureLevel());
      return older == null ? null : registry.entry(older);
    }
    lastEntry = registry.entry(command);
    return lastEntry;
  }

  /**
   * Whether the cluster has reached the command's feature level, so that all replicas of the shard
   * support it. The level never decreases. Before the first cluster view, the request waits for the
   * view anyway.
   */
  private boolean isKnown(Command command) {
    ClusterView view = context.router().table().view();
    return view.version() == 0 || command.isAvailableAt(view.featureLevel());
  }

  // ------------------------------------------------------------------ checks

  private void dispatch(ClientRequest request) {
    if (request.entryIfKnown() == null && CrossProtocolGuard.isHttp(request.arguments()[0])) {
      context.crossProtocolGuard().warn(session.connection().remote(), context.nanoTime());
      session.connection().abort();
      return;
    }
    Reply rejection = rejection(request);
    if (rejection != null) {
      reject(request, withExecAbort(request, rejection));
      return;
    }
    BoundCommand entry = request.entry();
    client.lastCommand(entry.command().fullName());
    if ((entry.target() == Target.KEYS || entry.target() == Target.SLOT)
        && !shards.route(request, entry)) {
      return;
    }
    if (registry.authenticator().awaitsUsers(entry.command())) {
      awaitUsers(request);
      return;
    }
    rejection = entry.denyOom() ? shards.growthRejection(request) : null;
    if (rejection == null && request.cost() > WriteAdmission.LARGE_BYTES) {
      rejection = context.admission().largeRequestRejection();
    }
    if (rejection == null) {
      rejection = registry.rejection(Stage.MODE, session, request);
    }
    if (rejection != null) {
      reject(request, withExecAbort(request, rejection));
    } else if (isPaused(request)) {
      pause(request);
    } else if (transactions.isOpen() && entry.isQueued()) {
      transactions.queue(request);
    } else if (!replyQueue.isEmpty() && waitsForEarlierReplies(entry)) {
      if (!session.pipelinedPublish().tryDefer(request)) {
        hold(request, Reason.IN_ORDER);
      }
    } else if (awaitsCommits(entry)) {
      hold(request, Reason.COMMITS);
    } else if (expectsLargeReply(request) && !session.flow().hasCapacityForNext()) {
      hold(request, Reason.REPLY_MEMORY);
    } else {
      if (!entry.isExec()) { // EXEC does both itself, once it knows what it runs
        Monitor.feed(session, request);
        replyQueue.add(request);
      }
      entry.runner().run(session, request);
    }
  }

  /**
   * Checks the request itself and the client's permissions; returns the error, or null if there is
   * none.
   */
  private @Nullable Reply rejection(ClientRequest request) {
    BoundCommand entry = request.entryIfKnown();
    byte[][] argv = request.arguments();
    // Check again: the command may have been looked up before the node knew the cluster's level.
    if (entry == null
        || !(entry.command().isAvailableAt(FeatureLevel.FIRST) || isKnown(entry.command()))) {
      return context.unsupported(argv, transactions.isOpen(), ErrorReplies.unknownCommand(argv));
    }
    int count = argv.length;
    if (count > 1 && entry.command().hasSubcommands()) {
      return context.unsupported(argv, transactions.isOpen(), ErrorReplies.unknownSubcommand(argv));
    }
    if (!entry.command().acceptsCount(count)) {
      return RedisErrors.wrongArity(entry.command().fullName());
    }
    if (!session.isAuthenticated() && !entry.noAuth()) {
      return ErrorReplies.NOT_AUTHENTICATED;
    }
    if (transactions.isOpen() && entry.noMulti()) {
      return entry.isWatch() ? ErrorReplies.WATCH_IN_MULTI : ErrorReplies.NOT_IN_MULTI;
    }
    return registry.rejection(Stage.PERMISSIONS, session, request);
  }

  /**
   * As in Redis, the error of an EXEC that fails a check says that its transaction is discarded.
   */
  private static Reply withExecAbort(ClientRequest request, Reply rejection) {
    BoundCommand entry = request.entryIfKnown();
    return entry != null
            && entry.isExec()
            && rejection instanceof Reply.Error error
            && !error.code().equals("EXECABORT")
        ? RedisErrors.execAbort(new Reply.Error(error.text().replaceFirst("^ERR ", "")))
        : rejection;
  }

  /** Rejects a request without running it. */
  void reject(ClientRequest request, Reply rejection) {
    BoundCommand entry = request.entryIfKnown();
    if (entry != null) {
      entry.recordRejection();
    }
    transactions.onRejected(entry, rejection);
    replyQueue.add(request);
    request.completeNotRun(rejection);
  }

  /** Shards have flow control of their own. */
  private boolean expectsLargeReply(ClientRequest request) {
    BoundCommand entry = request.entry();
    return entry.isExec()
        ? transactions.anyQueued(queued -> queued.entry().expectsLargeReply(queued))
        : entry.expectsLargeReply(request);
  }

  private boolean waitsForEarlierReplies(BoundCommand entry) {
    if (session.pipelinedPublish().delays(entry)) {
      return true;
    }
    if (replyQueue.isWithheld()) {
      return !session.withheldReplies().admits(entry);
    }
    return switch (entry.ordering()) {
      case IMMEDIATE ->
          entry.target() == Target.NODE && session.flow().pendingBytes() > MAX_AHEAD_BYTES;
      case AFTER_WATCHES ->
          transactions.awaitsVersions() || (entry.isExec() && transactions.hasOnlyNodeCommands());
      case IN_ORDER -> true;
    };
  }

  /**
   * Node commands such as INFO and WAIT do not wait for locks, but must find the connection's
   * writes. If it returns true, a recheck follows.
   */
  private boolean awaitsCommits(BoundCommand entry) {
    boolean needsWrites =
        entry.isExec()
            ? transactions.anyQueued(queued -> observesEarlierWrites(queued.entry()))
            : observesEarlierWrites(entry);
    CompletableFuture<?> commits = needsWrites ? shards.pendingCommits() : null;
    if (commits != null) {
      var unused = commits.thenRunAsync(this::recheck, session.connection().loop()::execute);
    }
    return commits != null;
  }

  private static boolean observesEarlierWrites(BoundCommand entry) {
    return entry.ordering() == Ordering.IN_ORDER && !entry.command().group().equals("pubsub");
  }

  // ------------------------------------------------------------------ waiting

  /** Makes a request wait, to be dispatched again from the start. */
  void hold(ClientRequest request, Reason reason) {
    held = request;
    waits.begin(reason);
  }

  /** Waits as long as for a leader. A redirect needs no users, so this follows the routing. */
  private void awaitUsers(ClientRequest request) {
    if (context.nanoTime() - request.sinceNanos() < context.settings().parkNanos()) {
      hold(request, Reason.NO_LEADER);
    } else {
      reject(request, withExecAbort(request, OUTDATED_USERS));
    }
  }

  private boolean isPaused(ClientRequest request) {
    Pause pause = context.clients().pauseOf(session);
    return pause.untilMillis() > 0
        && session.client().type() != ClientType.REPLICA
        && pause.untilMillis() > context.wallMillis()
        && (pause.all() ? !isNeededToUnpause(request) : isPausedAsWrite(request));
  }

  /** A restart ends Redis's pause, but here the other nodes would pass it on again. */
  private boolean isNeededToUnpause(ClientRequest request) {
    return switch (request.entry().command().fullName()) {
      case "client|unpause", "auth", "hello" -> session.isPlain();
      default -> false;
    };
  }

  private boolean isPausedAsWrite(ClientRequest request) {
    BoundCommand entry = request.entry();
    if (entry.isExec()) {
      return transactions.anyQueued(this::isPausedAsWrite);
    }
    Command command = entry.command();
    if (!entry.changes()) {
      return command.has(CommandTrait.PAUSED_AS_WRITE);
    }
    PauseExemption exemption = registry.pauseExemption();
    return !exemption.exempts(command, request.arguments(), session::scheduleRecheck);
  }

  private void pause(ClientRequest request) {
    hold(request, Reason.PAUSED);
    context.clients().addPaused(session);
    long millis =
        Math.max(1, context.clients().pauseOf(session).untilMillis() - context.wallMillis());
    long delayNanos = TimeUnit.MILLISECONDS.toNanos(millis);
    cancelPauseTimer = session.connection().loop().scheduleCancelable(this::recheck, delayNanos);
  }

  /**
   * Dispatches the request that waited for earlier replies; returns false if that queued nothing.
   */
  boolean dispatchInOrder() {
    if (!waits.has(Reason.IN_ORDER)) {
      return false;
    }
    dispatchHeld();
    return !replyQueue.isEmpty();
  }

  private void dispatchHeld() {
    ClientRequest request = held;
    if (request == null) {
      return;
    }
    clearHeld();
    boolean outer = busy;
    busy = true;
    dispatch(request);
    busy = outer;
    waits.resume();
  }

  private void clearHeld() {
    held = null;
    if (waits.has(Reason.PAUSED)) {
      context.clients().removePaused(session);
      cancelPauseTimer.run();
    }
    waits.end(Reason.IN_ORDER);
    waits.end(Reason.COMMITS);
    waits.end(Reason.NO_LEADER);
    waits.end(Reason.PAUSED);
    waits.end(Reason.REPLY_MEMORY);
    waits.end(Reason.LIMIT_CHECKS);
  }

  /** Rechecks the requests that wait for anything other than earlier replies. */
  void recheck() {
    if (session.isClosed()) {
      return;
    }
    ParkedRequests parked = shards.parked();
    if (parked != null) {
      boolean outer = busy;
      busy = true; // replies are written after all requests have been rechecked
      parked.recheck();
      busy = outer;
      session.flushCompleted();
    }
    // The held request arrived after the parked ones, and must not overtake them.
    if (!session.isClosed()
        && shards.parked() == null
        && !waits.has(Reason.IN_ORDER)
        && !waits.has(Reason.PUSHES)
        && held != null) {
      dispatchHeld();
      session.flushCompleted();
    }
    waits.resume();
  }

  /** Called periodically to recheck requests whose wait may have timed out. */
  void tick(long nowNanos) {
    shards.tick();
    ClientRequest request = held;
    boolean timedOut =
        request != null
            && waits.has(Reason.NO_LEADER)
            && nowNanos - request.sinceNanos() >= context.settings().parkNanos();
    if (timedOut || waits.has(Reason.REPLY_MEMORY) || shards.parked() != null) {
      recheck();
    }
  }

  /** Called when the connection has closed. Waiting requests will not run. */
  void close() {
    clearHeld();
    shards.close();
  }
}
