package io.flotilla.node.session;

import io.flotilla.node.proposal.ConnectionListener;
import io.flotilla.node.proposal.LocalShard;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.resp.ProtocolException;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.routing.Route;
import io.flotilla.node.session.WaitReasons.Reason;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.reply.Reply;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * One connection's conversation: what the socket and the shards call, handed to the parts that know
 * what to do.
 *
 * <pre>
 *   socket ─▶ Session ─▶ CommandPath ─▶ CommandRunner ─▶ ShardRequests ─▶ shards
 *     ▲                      │               │                              │
 *     └──── ReplyLine ◀──────┴───────────────┴──────────────────────────────┘
 * </pre>
 *
 * <p>The package's description says how a feature is added; this class need not change for one.
 *
 * <p>Threads: everything on the connection's loop, but for what says "any thread".
 */
public final class Session implements ConnectionHandler, ConnectionListener {
  /** How long a connection's commands run before the loop serves its other sockets. */
  static final long MAX_BUSY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private final Front front;
  private final Connection connection;
  private final long id;
  private final ClientState client;
  private final ReplyFlow flow;
  private final ReplyLine line;
  private final WaitReasons waits;
  private final OutputLimits outputLimits;
  private final ClientMemory.Account memory;
  private final Transactions transactions;
  private final ShardRequests shards;
  private final CommandPath path;
  private final FeatureStates features = new FeatureStates();

  private boolean authenticated;
  private boolean muteAll;
  private boolean muteNext;
  private boolean inputEnded;
  private boolean blockedInShard;
  private boolean closed;

  /** When the requests of this pass over the socket arrived; 0 until it is asked for. */
  private long passNanos;

  /** How long the node's own commands have run in this pass. */
  private long busyNanos;

  private long requests;
  private long reportedIn;
  private long reportedReads;
  private long reportedOut;

  Session(Front front, Connection connection) {
    this.front = front;
    this.connection = connection;
    this.id = front.clients().nextId();
    this.client = new ClientState(front);
    this.flow = new ReplyFlow(this);
    this.line = new ReplyLine(front, connection, client, flow);
    this.waits = new WaitReasons(connection);
    this.outputLimits = new OutputLimits(this);
    this.memory = front.clientMemory().new Account(this);
    this.transactions = new Transactions(this);
    this.shards = new ShardRequests(this);
    this.path = new CommandPath(this);
    authenticate(front.book().logins().isOpen(front));
  }

  // ------------------------------------------------------------------ what comes from the socket

  @Override
  public void request(byte[][] argv, long cost) {
    if (cost > ClientMemory.LITTLE_BYTES) {
      countMemory();
    }
    if (waits.has(Reason.LEAVING)) {
      connection.settled(cost);
      return;
    }
    if (passNanos == 0) {
      passNanos = front.nanoTime();
      client.active(passNanos);
    }
    requests++;
    path.arrive(argv, cost, takeMuted(), passNanos);
    if (!line.isEmpty()) {
      drain();
    }
  }

  @Override
  public void dropped(Drop why) {
    requests++;
    transactions.spoil();
    answerUnread(
        takeMuted(),
        switch (why) {
          case TOO_LARGE -> Refusals.TOO_LARGE;
          case OVERLOADED -> Refusals.OVERLOADED;
        });
  }

  @Override
  public void malformed(ProtocolException error) {
    answerUnread(false, Reply.error(error.reply()));
    leave();
  }

  private void answerUnread(boolean muted, Reply reply) {
    ClientRequest unread =
        new ClientRequest(this, null, ClientRequest.NO_ARGUMENTS, 0, muted, front.nanoTime());
    line.add(unread);
    unread.answerNotRun(reply);
  }

  @Override
  public void readComplete() {
    passNanos = 0;
    busyNanos = 0;
  }

  /** A command has kept the loop busy. A long pipeline of such lets the other sockets in. */
  public void keptLoopBusy(long nanos) {
    busyNanos += nanos;
    if (busyNanos > MAX_BUSY_NANOS && !waits.has(Reason.YIELDING)) {
      waits.begin(Reason.YIELDING);
      connection.loop().schedule(this::endYield, 1);
    }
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
    outputLimits.checkAfterMuch();
    countMemory();
    flow.wake(false);
  }

  private void countMemory() {
    // Unread replies count in full, as in Redis and in tot-mem, even if they share their bytes.
    if (!memory.holds(
        connection.requestBytes() + connection.outputBytes() + features.heldBytes())) {
      waits.begin(Reason.LEAVING);
    }
  }

  @Override
  public void inputEnded() {
    inputEnded = true;
    features.forEach(SessionFeature::inputEnded);
    endIfBlocked();
  }

  /** As in Redis: nobody would take what the client waits for. */
  private void endIfBlocked() {
    if (inputEnded && waits.has(Reason.BLOCKED) && !blockedInShard) {
      connection.closeAfterReplies();
    }
  }

  @Override
  public void tick() {
    long now = front.nanoTime();
    reportTraffic();
    path.tick(now);
    shards().forgetClosed();
    if (isIdleTooLong(now)
        || (!authenticated
            && connection.outputBytes() > RequestLimits.MAX_UNAUTHENTICATED_OUTPUT_BYTES)) {
      connection.abort();
    } else {
      outputLimits.check(now);
      flow.wake(true);
    }
  }

  /** Who listens to others may be silent himself. */
  private boolean isIdleTooLong(long nowNanos) {
    long seconds = front.settings().timeoutSeconds();
    return seconds > 0
        && line.isEmpty()
        && !path.keepsRequest()
        && !closed
        && !client.isMonitoring()
        && client.type() != ClientType.PUBSUB
        && client.idleNanos(nowNanos) > TimeUnit.SECONDS.toNanos(seconds);
  }

  @Override
  public void closed() {
    closed = true;
    reportTraffic();
    memory.end();
    waits.begin(Reason.LEAVING);
    path.close();
    line.clear();
    transactions.forget();
    features.forEach(SessionFeature::closed);
    front.clients().leave(this);
    flow.close();
  }

  private void reportTraffic() {
    long in = connection.bytesIn();
    long out = connection.bytesOut();
    front.counters().bytesIn.add(in - reportedIn);
    front.counters().bytesOut.add(out - reportedOut);
    front.counters().reads.add(connection.reads() - reportedReads);
    reportedReads = connection.reads();
    reportedIn = in;
    reportedOut = out;
  }

  // ------------------------------------------------------------------ what comes from the shards

  @Override
  public void settled() {
    if (!closed) {
      line.inRun(true);
      drain();
      line.inRun(false);
      connection.flush();
    }
  }

  @Override
  public void relieved() {
    waits.end(Reason.PRESSED);
    waits.resume();
  }

  @Override
  public void whenDrained(Runnable task) {
    flow.whenRoom(null, task);
  }

  /** A request was answered by something else than a run of a shard's completions. */
  void answered() {
    if (!path.isBusy() && !closed) {
      drain();
      connection.flush();
    }
  }

  /** Lets the replies leave that are next in order, and goes on with who waited for them. */
  private void drain() {
    do {
      line.drain();
    } while (line.isEmpty() && goOn());
  }

  private boolean goOn() {
    if (waits.has(Reason.LEAVING)) {
      connection.closeAfterReplies();
      return false;
    }
    return path.takeInTurn();
  }

  /** Something that a request may have waited for has changed. Any thread. */
  void lookAgainSoon() {
    connection.loop().execute(path::lookAgain);
  }

  // ------------------------------------------------------------------ the parts

  ReplyLine line() {
    return line;
  }

  ReplyFlow flow() {
    return flow;
  }

  WaitReasons waits() {
    return waits;
  }

  Transactions transactions() {
    return transactions;
  }

  ShardRequests shards() {
    return shards;
  }

  ClientMemory.Account memory() {
    return memory;
  }

  /** The bytes that the node holds for this client, as of its last read or reply. Any thread. */
  public long heldBytes() {
    return memory.bytes();
  }

  CommandPath path() {
    return path;
  }

  /** What all sessions share. Any thread. */
  public Front front() {
    return front;
  }

  /** The socket. */
  public Connection connection() {
    return connection;
  }

  /** The client's number, never used again. Any thread. */
  public long id() {
    return id;
  }

  /** What the client has told of itself, and what it is doing. Any thread may read it. */
  public ClientState client() {
    return client;
  }

  // ------------------------------------------------------------------ for features

  /** What a feature remembers of this session, made now if there is nothing yet. */
  public <T extends SessionFeature> T feature(Class<T> type, Function<Session, T> maker) {
    T known = features.find(type);
    return known == null ? features.add(maker.apply(this)) : known;
  }

  /** What a feature remembers of this session; null if it never was used. Any thread. */
  public <T extends SessionFeature> @Nullable T featureIfUsed(Class<T> type) {
    return features.find(type);
  }

  /** What its user may do now. */
  Rights rights() {
    return front.book().logins().rights(this);
  }

  /** Its user may have lost rights: features end what goes on without them. */
  public void recheck(Rights rights) {
    features.forEach(each -> each.recheck(rights));
  }

  /** Adds to a line of CLIENT LIST what the features know. Any thread. */
  public void describe(ClientDescription description) {
    features.forEach(each -> each.describe(description));
  }

  /**
   * Sends something that no request asked for: at once, unless an answered reply still waits for
   * those before it; then behind the last such one. Heard by those too who want no replies.
   */
  public void push(Reply reply) {
    pushMore(reply);
    if (!closed && !path.isBusy()) {
      connection.flush();
    }
  }

  /** As {@link #push}, but it leaves with {@link #flushPushes}: for whoever says much at once. */
  public void pushMore(Reply reply) {
    if (!closed && !waits.has(Reason.LEAVING)) {
      line.push(reply);
    }
  }

  /** Sends what {@link #pushMore} has gathered; a client that takes too little of it is closed. */
  public void flushPushes() {
    if (!closed) {
      connection.flush();
    }
  }

  /**
   * Sends a request to the shard of its keys, and answers it when the shard has, however late.
   *
   * @param told is given the shard's reply, on the loop, and says what the client is told
   */
  public void ask(ClientRequest request, UnaryOperator<Reply> told) {
    Route.Local route = request.route();
    if (route == null) {
      throw new IllegalArgumentException("a request without keys is of no shard");
    }
    shards.submit(request, route, told);
  }

  /** Does what is done with any command of a shard. */
  public void askAsUsual(ClientRequest request) {
    KeyedCommand.BY_KEYS.run(this, request);
  }

  /**
   * Sends a request through the log to the shard of its keys, which may let its client wait there.
   *
   * @param told is given the reply, on the loop, however late, and says what the client is told
   * @return ends the wait, from the loop: the shard then answers as if the time were over
   */
  public Runnable askToWait(ClientRequest request, UnaryOperator<Reply> told) {
    return shards.submitToWait(request, told);
  }

  /** What clients that wait for keys of the request's shard take there already, bytes. */
  public long waitingBytes(ClientRequest request) {
    return shards.waitingBytes(request);
  }

  /** A command that waits blocks its connection: nothing behind it is taken until it has ended. */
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
   * As {@code block(true)}, for a command that may already have taken an element. The connection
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
   * As {@link #block}, for what ends by itself: a client that has ended its sending is still
   * answered.
   */
  public void hold(boolean value) {
    if (value) {
      waits.begin(Reason.HELD);
    } else {
      waits.end(Reason.HELD);
      waits.resume();
    }
  }

  /** Whether the command that begins now is part of a transaction, where nothing blocks. */
  public boolean isInTransaction() {
    return transactions.isAssembling();
  }

  /** Whether the client is told nothing new any more: it has said QUIT, or is gone. */
  public boolean isLeaving() {
    return waits.has(Reason.LEAVING);
  }

  /** How many requests have arrived, the refused ones too. */
  public long requests() {
    return requests;
  }

  /** Whether the connection is gone. */
  public boolean isGone() {
    return closed;
  }

  /**
   * How many replicas have all on disk that this connection has written, at the least: over the
   * shards to which it wrote, or those that this node leads if it wrote to none.
   */
  public int replicasHolding() {
    return shards.leastReplicas(LocalShard::replicasHolding);
  }

  /** As {@link #replicasHolding}, of those that have applied it too. */
  public int replicasShowing() {
    return shards.leastReplicas(LocalShard::replicasShowing);
  }

  /** READONLY and READWRITE: whether replicas may answer this connection's reads. */
  public void readReplicas(boolean value) {
    client().readOnly(value);
    shards.expectReplicaReads();
  }

  // ------------------------------------------------------------------ what a client sets

  /** Says whether the client has said who it is. */
  public void authenticate(boolean value) {
    authenticated = value;
    connection.authenticated(value);
  }

  /** Whether the client has said who it is, or need not. */
  public boolean isAuthenticated() {
    return authenticated;
  }

  /** CLIENT REPLY ON and OFF: whether replies are wanted from now on. */
  public void mute(boolean value) {
    muteAll = value;
  }

  /** CLIENT REPLY SKIP: no reply to this command, nor to the next. */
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

  /** MONITOR: the session is told of every command from now on. */
  public void monitor() {
    client.monitoring(true);
    front.clients().monitor(this);
  }

  /** RESET: what the client has set is as on a new connection. */
  public void reset() {
    transactions.end();
    client.monitoring(false);
    front.clients().stopMonitor(this);
    features.forEach(SessionFeature::reset);
    client.reset();
    mute(false);
    muteNext = false;
    authenticate(front.book().logins().isOpen(front));
  }

  // ------------------------------------------------------------------ the end

  /** Closes behind the reply to the command that is being answered, and takes no further one. */
  public void leave() {
    waits.begin(Reason.LEAVING);
    features.forEach(SessionFeature::leaving);
    if (!path.isBusy()) {
      drain();
    }
  }

  /** As {@link #leave}, but the request that is being answered gets no reply. */
  public void leaveWithoutReply(ClientRequest request) {
    request.muted(true);
    leave();
  }

  /** Closes the connection from elsewhere, at once. Any thread. */
  public void kill() {
    connection.loop().execute(connection::abort);
  }

  /** Says why and closes, before any request. */
  void refuse(Reply why) {
    connection.reply(why, Protocol.RESP2);
    waits.begin(Reason.LEAVING);
    connection.closeAfterReplies();
  }
}
