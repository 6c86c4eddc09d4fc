package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.resp.ProtocolException;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * One client connection's session. Receives the calls from the socket and the shards, and delegates
 * them to its components.
 *
 * <pre>
 *   socket ─▶ Session ─▶ CommandDispatcher ─▶ CommandRunner ─▶ ShardAccess ───▶ shards
 *     ▲                          │                  │                             │
 *     └──── ReplyQueue ◀─────────┴──────────────────┴─────────────────────────────┘
 * </pre>
 *
 * <p>The package documentation explains how to add a feature, which needs no change to this class.
 *
 * <p>Confined to the connection's loop, except for methods documented as thread-safe.
 */
public final class Session implements ConnectionHandler, ConnectionListener {
  /** How long a connection's commands run before the loop serves its other sockets. */
  static final long MAX_BUSY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private final SessionContext context;
  private final Connection connection;
  private final long id;
  private final boolean plain;
  private final ClientState client;
  private final ReplyFlowControl flow;
  private final ReplyQueue replyQueue;
  private final SessionPauseReasons waits;
  private final OutputLimits outputLimits;
  private final ClientMemory.Account memory;
  private final TransactionState transactions;
  private final ShardAccess shards;
  private final CommandDispatcher dispatcher;
  private final FeatureStates features = new FeatureStates();
  private final WithheldReplies withheldReplies = new WithheldReplies(this);
  private final PipelinedPublish pipelinedPublish = new PipelinedPublish(this);
  private final Runnable routeWaiter = this::scheduleRecheck;

  private volatile @Nullable PushSource pushSource;
  private volatile @Nullable MonitorLines monitorLines;
  private boolean authenticated;
  private boolean muteAll;
  private boolean muteNext;
  private boolean inputEnded;
  private volatile boolean gaveUp;
  private boolean blockedInShard;
  private boolean closed;
  private boolean hasTracked;
  private boolean hasAwaitedRoutes;
  private @Nullable CompletableFuture<Boolean> drained;

  /** Arrival time of the requests in the current pass over the socket; 0 until it is needed. */
  private long passNanos;

  /** How long the node's own commands have run in this pass. */
  private long busyNanos;

  private long requests;
  private long reportedIn;
  private long reportedReads;
  private long reportedOut;

  Session(SessionContext context, Connection connection, boolean plain) {
    this.context = context;
    this.connection = connection;
    this.plain = plain;
    this.id =
        plain
            ? context.clients().nextPlainId(context.router().table().self())
            : context.clients().nextId();
    this.client = new ClientState(context);
    this.flow = new ReplyFlowControl(this);
    this.replyQueue = new ReplyQueue(context, connection, client, flow);
    this.waits = new SessionPauseReasons(connection);
    this.outputLimits = new OutputLimits(this);
    this.memory = context.clientMemory().new Account(this);
    this.transactions = new TransactionState(this);
    this.shards = plain ? new ForwardingShardAccess(this) : new LocalShardAccess(this);
    this.dispatcher = new CommandDispatcher(this);
    authenticate(context.registry().authenticator().isOpen(context));
    context.registry().authenticator().authenticateByCertificate(this);
  }

  // ------------------------------------------------------------------ socket events

  @Override
  public void request(byte[][] argv, long cost) {
    if (cost > ClientMemory.MIN_COUNTED_BYTES) {
      countMemory();
    }
    if (waits.has(Reason.CLOSING)) {
      connection.releaseRequest(cost);
      return;
    }
    if (client.type() == ClientType.REPLICA && !isKeepAlive(argv)) {
      connection.releaseRequest(cost);
      connection.abort(); // The command could put replies or pushes into the replication stream.
      return;
    }
    if (passNanos == 0) {
      passNanos = context.nanoTime();
      client.active(passNanos);
    }
    requests++;
    dispatcher.onRequest(argv, cost, takeMuted(), passNanos);
    if (!replyQueue.isEmpty()) {
      drain();
    }
  }

  private static boolean isKeepAlive(byte[][] argv) {
    return Ascii.equalsIgnoreCase(argv[0], "REPLCONF") || Ascii.equalsIgnoreCase(argv[0], "PING");
  }

  @Override
  public void dropped(Drop reason) {
    requests++;
    transactions.abandon();
    rejectUnparsed(
        takeMuted(),
        switch (reason) {
          case TOO_LARGE -> ErrorReplies.TOO_LARGE;
          case OVERLOADED -> ErrorReplies.OVERLOADED;
          case OUT_OF_MEMORY -> Meter.OUT_OF_MEMORY;
        });
  }

  @Override
  public void releaseMemory() {
    transactions.abandon();
  }

  @Override
  public void malformed(ProtocolException error) {
    rejectUnparsed(false, Reply.error(error.reply()));
    closeAfterReply();
  }

  private void rejectUnparsed(boolean muted, Reply reply) {
    ClientRequest unparsed =
        new ClientRequest(this, null, ClientRequest.NO_ARGUMENTS, 0, muted, context.nanoTime());
    replyQueue.add(unparsed);
    unparsed.completeNotRun(reply);
  }

  @Override
  public void readComplete() {
    passNanos = 0;
    busyNanos = 0;
  }

  /** A client that has sent EXEC has no use for OK and QUEUED before its result. */
  @Override
  public boolean repliesMayWait() {
    return replyQueue.awaitsExec();
  }

  /**
   * Records time that a command spent on the loop, so that a long pipeline of slow commands yields
   * to other sockets.
   */
  public void addBusyTime(long nanos) {
    busyNanos += nanos;
    if (busyNanos > MAX_BUSY_NANOS && !waits.has(Reason.YIELDING)) {
      waits.begin(Reason.YIELDING);
      connection.loop().schedule(this::endYield, 1);
    }
  }

  /** Whether its commands have used up their time in this pass of the loop. */
  public boolean isYielding() {
    return waits.has(Reason.YIELDING);
  }

  private void endYield() {
    busyNanos = 0;
    waits.end(Reason.YIELDING);
    waits.resume();
  }

  @Override
  public boolean maySend(long outputBytes) {
    return outputLimits.maySend(outputBytes);
  }

  @Override
  public void flushed() {
    outputLimits.checkIfGrown();
    countMemory();
    flow.wake(false);
  }

  private void countMemory() {
    // Unread replies count in full, as in Redis and in tot-mem, even if they share their bytes.
    if (!memory.update(
        connection.requestBytes() + connection.outputBytes() + features.heldBytes())) {
      waits.begin(Reason.CLOSING);
    }
  }

  /** Only requests for keys can be dropped, and no other request may run after a dropped one. */
  @Override
  public void gaveUp() {
    if (waits.hasAnyExcept(Reason.BACKPRESSURE)) {
      return;
    }
    for (ClientRequest request : replyQueue.requests()) {
      if (request.reply() == null && (request.slot() < 0 || request.isSilent())) {
        return;
      }
    }
    gaveUp = true;
    shards.abandon();
  }

  /** Whether the client has stopped waiting for its replies. Thread-safe. */
  boolean hasGivenUp() {
    return gaveUp;
  }

  @Override
  public void inputEnded() {
    inputEnded = true;
    features.forEach(SessionFeature::inputEnded);
    endIfBlocked();
  }

  /**
   * Closes a blocked client whose input has ended, as Redis does: it would never receive what it
   * waits for.
   */
  private void endIfBlocked() {
    if (inputEnded && waits.has(Reason.BLOCKED) && !blockedInShard) {
      connection.closeAfterReplies();
    }
  }

  @Override
  public void tick() {
    long now = context.nanoTime();
    reportTraffic();
    dispatcher.tick(now);
    if (isIdleTooLong(now)
        || (!authenticated
            && connection.outputBytes() > RequestLimits.MAX_UNAUTHENTICATED_OUTPUT_BYTES)) {
      connection.abort();
    } else {
      outputLimits.check(now);
      flow.wake(true);
    }
  }

  /** Subscribers, monitors and replicas are exempt from the idle timeout. */
  private boolean isIdleTooLong(long nowNanos) {
    long seconds = context.settings().timeoutSeconds();
    return seconds > 0
        && replyQueue.isEmpty()
        && !dispatcher.holdsRequest()
        && !closed
        && !client.isMonitoring()
        && client.type() == ClientType.NORMAL
        && client.idleNanos(nowNanos) > TimeUnit.SECONDS.toNanos(seconds);
  }

  @Override
  public void closed() {
    closed = true;
    reportTraffic();
    memory.end();
    waits.begin(Reason.CLOSING);
    dispatcher.close();
    List<ClientRequest> unanswered = replyQueue.clear();
    unanswered.stream().filter(each -> each.reply() == null).forEach(each -> each.audit(null));
    pipelinedPublish.closed();
    transactions.close();
    features.forEach(SessionFeature::closed);
    flow.close(unanswered);
    ParkedRequests parked = shards.parked();
    if (parked != null) {
      parked.close();
    }
    if (hasAwaitedRoutes) { // The router is locked while it rebuilds the routes.
      context.router().stopWaiting(routeWaiter);
    }
    context.clients().unregister(this);
    notifyDrained();
  }

  private void reportTraffic() {
    long in = connection.bytesIn();
    long out = connection.bytesOut();
    context.counters().bytesIn.add(in - reportedIn);
    context.counters().bytesOut.add(out - reportedOut);
    context.counters().reads.add(connection.reads() - reportedReads);
    reportedReads = connection.reads();
    reportedIn = in;
    reportedOut = out;
  }

  // ------------------------------------------------------------------ shard events

  @Override
  public void onRequestsCompleted() {
    if (closed) {
      pipelinedPublish.runReady();
      shards().releaseIfDrained();
    } else {
      replyQueue.inRun(true);
      drain();
      replyQueue.inRun(false);
      connection.flush();
    }
  }

  @Override
  public void onBackpressureReleased() {
    waits.end(Reason.BACKPRESSURE);
    waits.resume();
  }

  @Override
  public boolean readsSocket() {
    return !closed;
  }

  @Override
  public void whenDrained(Runnable task) {
    flow.whenCapacityAvailable(null, task);
  }

  /**
   * Writes the ready replies after a request has completed outside a shard's run of completions.
   */
  void flushCompleted() {
    if (closed) {
      pipelinedPublish.runReady();
    } else if (!dispatcher.isBusy() && !pipelinedPublish.isRunning()) {
      drain();
      connection.flush();
    }
  }

  /** Writes the replies that are next in order, and dispatches any request that waited for them. */
  private void drain() {
    queuePendingPushes();
    do {
      replyQueue.drain();
      if (pipelinedPublish.runReady()) {
        replyQueue.drain();
      }
    } while (replyQueue.isEmpty() && continueAfterDrain());
  }

  void queuePendingPushes() {
    PushSource source = pushSource;
    if (source != null) {
      source.queuePending();
    }
  }

  private boolean continueAfterDrain() {
    if (waits.has(Reason.CLOSING)) {
      connection.closeAfterReplies();
      notifyDrained();
      return false;
    }
    return dispatcher.dispatchInOrder();
  }

  /**
   * Schedules a recheck of waiting requests after something they may wait for has changed.
   * Thread-safe.
   */
  void scheduleRecheck() {
    connection.loop().execute(dispatcher::recheck);
  }

  /** Rechecks the waiting requests at the first change of these routes. */
  void awaitRouteChange(RouteTable seen) {
    if (!closed) {
      hasAwaitedRoutes = true;
      context.router().onChange(seen, routeWaiter);
    }
  }

  // ------------------------------------------------------------------ components

  ReplyQueue replyQueue() {
    return replyQueue;
  }

  @Nullable PushSource pushSource() {
    return pushSource;
  }

  PipelinedPublish pipelinedPublish() {
    return pipelinedPublish;
  }

  ReplyFlowControl flow() {
    return flow;
  }

  SessionPauseReasons waits() {
    return waits;
  }

  TransactionState transactions() {
    return transactions;
  }

  /** Whether an EXEC is running whose commands may change the protocol or the subscriptions. */
  public boolean isChangedByTransaction() {
    return waits.has(Reason.CHANGING_SESSION);
  }

  void transactionEnded() {
    features.forEach(SessionFeature::transactionEnded);
  }

  ShardAccess shards() {
    return shards;
  }

  ClientMemory.Account memory() {
    return memory;
  }

  /** The bytes that the node holds for this client, as of its last read or reply. Thread-safe. */
  public long heldBytes() {
    return memory.bytes();
  }

  CommandDispatcher dispatcher() {
    return dispatcher;
  }

  /** The state shared by all sessions. Thread-safe. */
  public SessionContext context() {
    return context;
  }

  /** The socket. */
  public Connection connection() {
    return connection;
  }

  /** The client ID, which only the plain port reuses, after 2^32 connections. Thread-safe. */
  public long id() {
    return id;
  }

  /** Whether the client is connected to the plain port. Thread-safe. */
  public boolean isPlain() {
    return plain;
  }

  /** The client's attributes and current activity. May be read from any thread. */
  public ClientState client() {
    return client;
  }

  // ------------------------------------------------------------------ for features

  /** Returns a feature's state for this session, creating it on first use. */
  public <T extends SessionFeature> T feature(Class<T> type, Function<Session, T> factory) {
    T known = features.find(type);
    return known == null ? features.add(factory.apply(this)) : known;
  }

  /**
   * Returns a feature's state for this session; null if the feature was never used. Thread-safe.
   */
  public <T extends SessionFeature> @Nullable T featureIfUsed(Class<T> type) {
    return features.find(type);
  }

  /** Lets a command delay its reply. */
  public WithheldReplies withheldReplies() {
    return withheldReplies;
  }

  /** The current permissions of its user. */
  Permissions permissions() {
    return context.registry().authenticator().permissions(this);
  }

  /**
   * Called when its user may have lost permissions, so that features stop what is no longer
   * allowed.
   */
  public void recheck(Permissions permissions) {
    features.forEach(each -> each.recheck(permissions));
  }

  /** Adds the features' fields to a line of CLIENT LIST. Thread-safe. */
  public void describe(ClientDescription description) {
    features.forEach(each -> each.describe(description));
  }

  /**
   * Sends an unsolicited message: immediately or, if completed replies are still waiting for
   * earlier ones, after the last of those. Also delivered to clients that turned replies off.
   */
  public void push(Reply reply) {
    queuePush(reply);
    if (!closed && !dispatcher.isBusy()) {
      connection.flush();
    }
  }

  /**
   * Like {@link #push}, but sent only by {@link #flushPushes}. For sending many messages at once.
   */
  public void queuePush(Reply reply) {
    if (acceptsPushes()) {
      replyQueue.push(reply, null);
    }
  }

  /**
   * Like {@link #queuePush}, for a push about these keys. It overtakes waiting replies that cannot
   * depend on them, so that it is sent together with the reply to the write that caused it.
   */
  public void queuePushAbout(List<byte[]> keys, Reply reply) {
    if (acceptsPushes()) {
      replyQueue.push(reply, keys);
    }
  }

  private boolean acceptsPushes() {
    return !closed && !waits.has(Reason.CLOSING) && client.type() != ClientType.REPLICA;
  }

  /** Keeps replies from overtaking the source's pushes. A session has one source. Thread-safe. */
  public void orderRepliesAfter(PushSource source) {
    pushSource = source;
  }

  /**
   * Sends the messages queued by {@link #queuePush}. A client that falls too far behind is
   * disconnected.
   */
  public void flushPushes() {
    if (!closed) {
      connection.flush();
    }
  }

  /**
   * Submits a request to the shard of its keys, and completes it whenever the shard replies.
   *
   * @param replyMapper maps the shard's reply to the client's, on the loop
   */
  public void submitToShard(ClientRequest request, UnaryOperator<Reply> replyMapper) {
    Route.Local route = request.route();
    if (route == null) {
      throw new IllegalArgumentException("a request without keys has no shard");
    }
    shards.submitRouted(request, route, replyMapper);
  }

  /** Runs the request like any ordinary shard command. */
  public void runOnShard(ClientRequest request) {
    KeyedCommand.BY_KEYS.run(this, request);
  }

  /**
   * Submits a request through the log to the shard of its keys, where its client may block.
   *
   * @param replyMapper maps the shard's reply to the client's, on the loop, whenever it arrives
   * @return a task, to run on the loop, that unblocks the client; the shard then gives the timeout
   *     reply
   */
  public Runnable submitBlocking(ClientRequest request, UnaryOperator<Reply> replyMapper) {
    return shards.submitBlocking(request, replyMapper);
  }

  /** The bytes already used by the clients blocked on the request's shard. */
  public long blockedBytes(ClientRequest request) {
    return shards.blockedBytes(request);
  }

  /**
   * Blocks or unblocks the connection for a blocking command. No later request is processed while
   * it is blocked.
   */
  public void block(boolean value) {
    if (value) {
      waits.begin(Reason.BLOCKED);
      connection.blocked(true);
      endIfBlocked();
    } else {
      blockedInShard = false;
      connection.blocked(false);
      waits.end(Reason.BLOCKED);
      waits.resume();
    }
  }

  /**
   * Like {@code block(true)}, for a command that may already have popped an element. The connection
   * stays open at the end of the input: the caller must withdraw the command and await its reply.
   */
  public void blockInShard() {
    blockedInShard = true;
    block(true);
  }

  /** Whether the client has closed its sending side. */
  public boolean hasInputEnded() {
    return inputEnded;
  }

  /**
   * Like {@link #block}, for a command that always finishes on its own: a client that has closed
   * its sending side still gets the reply.
   */
  public void hold(boolean value) {
    if (value) {
      waits.begin(Reason.HELD);
    } else {
      waits.end(Reason.HELD);
      waits.resume();
    }
  }

  /** Whether the command that is starting is part of a transaction, where nothing blocks. */
  public boolean isInTransaction() {
    return transactions.isInExec();
  }

  /** The checks that the transaction of the starting command has passed; null without any. */
  public @Nullable TransactionLimits passedLimits() {
    return transactions.passedLimits();
  }

  /** Whether the client gets no new messages, because it sent QUIT or disconnected. */
  public boolean isClosing() {
    return waits.has(Reason.CLOSING);
  }

  /** The number of requests received, including rejected ones. */
  public long requests() {
    return requests;
  }

  /** Whether the connection has closed. */
  public boolean isClosed() {
    return closed;
  }

  /**
   * The minimum number of replicas that have all of this connection's writes on disk. Covers the
   * shards it wrote to or, if there are none, those that this node leads.
   */
  public int replicasPersisted() {
    return shards.replicasPersisted();
  }

  /** Like {@link #replicasPersisted}, counting only replicas that have also applied the writes. */
  public int replicasApplied() {
    return shards.replicasApplied();
  }

  /** Whether it has ever called {@link #trackAtLeaders}. */
  boolean hasTracked() {
    return hasTracked;
  }

  /** Asks the shards' leaders to report changed keys, because this plain client tracks keys. */
  public void trackAtLeaders() {
    hasTracked = true;
    requireNonNull(context.forwarder(), "the node does not forward commands").startTracking();
  }

  /** Sets whether replicas may serve this connection's reads (READONLY and READWRITE). */
  public void readReplicas(boolean value) {
    client().readOnly(value);
    shards.expectReplicaReads();
  }

  // ------------------------------------------------------------------ client settings

  /** Sets whether the client is authenticated. */
  public void authenticate(boolean value) {
    authenticated = value;
    connection.authenticated(value);
  }

  /** Whether the client has authenticated, or does not need to. */
  public boolean isAuthenticated() {
    return authenticated;
  }

  /** Turns replies off or on (CLIENT REPLY OFF and ON). */
  public void mute(boolean value) {
    muteAll = value;
  }

  /** Suppresses the replies to this command and the next (CLIENT REPLY SKIP). */
  public void muteNext() {
    muteNext = !muteAll;
  }

  boolean isMuted() {
    return muteAll || muteNext;
  }

  private boolean takeMuted() {
    boolean muted = isMuted();
    muteNext = false;
    return muted;
  }

  /** Starts sending every executed command to this session (MONITOR). */
  public void monitor() {
    client.monitoring(true);
    if (monitorLines == null) {
      monitorLines = new MonitorLines(this);
    }
    context.clients().monitor(this);
  }

  /** The lines of a client that has run MONITOR. Thread-safe. */
  MonitorLines monitorLines() {
    return Objects.requireNonNull(monitorLines);
  }

  /** Disconnects a client that has run MONITOR. The cause is a clause for a log line. */
  public void disconnectMonitor(String cause) {
    monitorLines().disconnect(cause);
  }

  /** Restores the settings of a new connection (RESET). */
  public void reset() {
    transactions.end();
    client.monitoring(false);
    context.clients().stopMonitor(this);
    features.forEach(SessionFeature::reset);
    client.reset();
    mute(false);
    muteNext = false;
    authenticate(context.registry().authenticator().isOpen(context));
  }

  // ------------------------------------------------------------------ closing

  /** Closes the connection after the current command's reply, and accepts no further commands. */
  public void closeAfterReply() {
    waits.begin(Reason.CLOSING);
    features.forEach(SessionFeature::closing);
    if (!dispatcher.isBusy()) {
      drain();
    }
  }

  /** Like {@link #closeAfterReply}, but the current request gets no reply. */
  public void closeWithoutReply(ClientRequest request) {
    request.muted(true);
    closeAfterReply();
  }

  /**
   * Stops reading, ends a blocking command, and closes after the pending replies. Thread-safe.
   *
   * @return completes when those replies have been written, or the connection has closed
   */
  public CompletableFuture<Boolean> drainAndClose() {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    connection
        .loop()
        .execute(() -> {
          drained = done;
          if (closed) {
            done.complete(true);
          } else {
            inputEnded();
            closeAfterReply();
          }
        });
    return done;
  }

  /** Whether the node, rather than the client, has ended its input. */
  public boolean isDraining() {
    return drained != null;
  }

  private void notifyDrained() {
    if (drained != null) {
      drained.complete(true);
    }
  }

  /** Closes the connection immediately. Thread-safe. */
  public void kill() {
    connection.loop().execute(connection::abort);
  }

  /** Sends an error and closes the connection, before any request. */
  void reject(Reply error) {
    connection.reply(error, Protocol.RESP2);
    waits.begin(Reason.CLOSING);
    connection.closeAfterReplies();
  }
}
