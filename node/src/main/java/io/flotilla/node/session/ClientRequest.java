package io.flotilla.node.session;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.routing.Route;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A client's request from its arrival until its reply is written: the command, and its entry in the
 * {@link ReplyQueue}.
 *
 * <p>It is completed once, at any time, by the code that has the reply; the queue preserves the
 * order. Confined to the connection's loop.
 */
public final class ClientRequest implements ReplyCallback {
  static final byte[][] NO_ARGUMENTS = {};

  private @Nullable Reply errorInExec;

  /** Bounds the work of {@link #mayUse}. */
  private static final int MAX_KEY_COMPARISONS = 64;

  /** Sentinel for a request that replies with pushes or not at all. Never written. */
  private static final Reply NO_REPLY = new Reply.Simple("");

  private final Session session;
  private final @Nullable BoundCommand entry;
  private final byte[][] arguments;
  private final long cost;
  private final long sinceNanos;
  private final int database;
  private boolean muted;

  /** The user who sent it, while the audit log still needs its record. */
  private @Nullable String auditedUser;

  /**
   * Whether it was rejected or queued instead of run, so that it does not count as a call in any
   * statistics.
   */
  private boolean notRun;

  /** Whether it is an EXEC that has reached a CLIENT PAUSE, and so has run its shard commands. */
  private boolean pausesClients;

  /** Whether part of its reply exists, which may become stale while the rest is pending. */
  private volatile boolean replyStarted;

  /** Whether it is known to be at the head of its reply queue; see {@link ReplyFlowControl}. */
  private volatile boolean first;

  /** The bytes that {@link ReplyFlowControl} has counted for its reply. */
  private volatile long pendingBytes;

  /** The size of the same parts of its reply by content. */
  private long replyBytes;

  /** The heap that it occupies beyond its cost, as reported to its connection. */
  private long extraHeapBytes;

  /** Whether it has started work that continues, and completes it, even after a close. */
  private boolean outlivesConnection;

  private boolean cached;

  /** Whether it is a script that goes to its shard although memory is over the limit. */
  private boolean overLimit;

  /** Whether it spans slots at the cluster port; see {@link CrossSlotAccess}. */
  private boolean forwarded;

  private int slot = KeySlot.NO_KEYS;
  private Route.@Nullable Local route;
  private @Nullable Reply reply;
  private long executionNanos;
  private boolean timeRecorded;

  /**
   * Creates a request that has just arrived.
   *
   * @param entry its command; null if the name is unknown
   * @param cost the bytes that it counts as in flight
   * @param muted whether the client wants no reply (CLIENT REPLY)
   * @param sinceNanos the {@code nanoTime} at which processing started
   */
  ClientRequest(
      Session session,
      @Nullable BoundCommand entry,
      byte[][] arguments,
      long cost,
      boolean muted,
      long sinceNanos) {
    this.session = session;
    this.entry = entry;
    this.arguments = arguments;
    this.cost = cost;
    this.muted = muted;
    this.sinceNanos = sinceNanos;
    this.database = session.client().database();
    if (entry != null && entry.isAudited()) {
      auditedUser = session.context().registry().authenticator().userOf(session);
    }
    for (int i = 0; cost >= HeapSize.MIN_PADDED_BYTES && i < arguments.length; i++) {
      holdHeap(HeapSize.paddingOf(arguments[i].length));
    }
  }

  // ------------------------------------------------------------------ request

  void overLimit() {
    overLimit = true;
  }

  boolean isOverLimit() {
    return overLimit;
  }

  void setForwarded(boolean value) {
    forwarded = value;
  }

  boolean isForwarded() {
    return forwarded;
  }

  /** Its command. */
  public BoundCommand entry() {
    if (entry == null) {
      throw new IllegalStateException("an unknown command passed validation");
    }
    return entry;
  }

  /** Its command; null if the name is unknown. */
  @Nullable BoundCommand entryIfKnown() {
    return entry;
  }

  /** The command's name and its arguments; never changed. */
  public byte[][] arguments() {
    return arguments;
  }

  /** The database that was selected when it arrived. */
  int database() {
    return database;
  }

  /** The slot of its keys; negative if it has none. */
  public int slot() {
    return slot;
  }

  /** The shard of its keys, which has a replica here; null if it has no keys. */
  public Route.@Nullable Local route() {
    return route;
  }

  /** The Raft group of {@link #route}; null if it has no keys. */
  @Nullable GroupId group() {
    Route.Local local = route;
    return local == null ? null : local.shard().group();
  }

  /** Sets the slot of EXEC, which has no keys of its own. */
  void setSlot(int newSlot) {
    slot = newSlot;
  }

  void setRoute(int newSlot, Route.Local newRoute) {
    slot = newSlot;
    route = newRoute;
  }

  /** Sets, before it runs, whether the client caches what it reads (CLIENT TRACKING). */
  public void cached(boolean value) {
    cached = value;
  }

  boolean isCached() {
    return cached;
  }

  /** Whether it may read or write one of these keys. */
  boolean mayUse(List<byte[]> keys) {
    if (entry == null || notRun || !(entry.isExec() || entry.isShardCommand())) {
      return false;
    }
    if (entry.target() != CommandRunner.Target.KEYS
        || entry.command().runsScript()
        || (long) keys.size() * arguments.length > MAX_KEY_COMPARISONS) {
      return true;
    }
    for (byte[] key : keys) {
      for (byte[] argument : arguments) {
        if (Arrays.equals(key, argument)) {
          return true;
        }
      }
    }
    return false;
  }

  long cost() {
    return cost;
  }

  /** Keeps further heap reserved until its reply is written. */
  void holdHeap(long bytes) {
    extraHeapBytes += bytes;
    session.connection().addHeap(bytes);
  }

  /** Like {@link #holdHeap}, if the node has that memory now. */
  public boolean tryHoldHeap(long bytes) {
    boolean fits = session.connection().tryReserve(bytes);
    holdHeap(fits ? bytes : 0);
    return fits;
  }

  /** Keeps it and its partial reply charged until it completes; see {@link ReplyFlowControl}. */
  void outliveConnection() {
    outlivesConnection = true;
  }

  boolean outlivesConnection() {
    return outlivesConnection;
  }

  /** Its cost and the heap that it holds beyond that. */
  long heapBytes() {
    return cost() + extraHeapBytes;
  }

  /** Releases that heap, and returns its size. */
  long releaseHeap() {
    long bytes = extraHeapBytes;
    holdHeap(-bytes);
    return bytes;
  }

  /** CLIENT REPLY also controls its own reply. */
  void muted(boolean value) {
    muted = value;
  }

  long sinceNanos() {
    return sinceNanos;
  }

  // ------------------------------------------------------------------ outcome

  /** Completes the request. The reply is written after all earlier ones. */
  @Override
  public void complete(Reply value) {
    BoundCommand bound = entryIfKnown();
    if (bound != null && bound.target() == CommandRunner.Target.NODE) {
      bound.recordReply(this, ReplySize.of(value));
    }
    setReply(value);
    session.flushCompleted();
  }

  @Override
  public void holdsReplyBytes(long bytes) {
    entry().recordReply(this, bytes);
    if (reply == null) {
      session.flow().hold(this, bytes);
    }
  }

  /**
   * Completes the request without a reply, for commands that replied with {@link Session#push} or
   * need no reply.
   */
  public void completeWithoutReply() {
    complete(NO_REPLY);
  }

  /**
   * Records that part of its reply exists, so nothing newer may reach the client before it. May be
   * called from any thread.
   */
  void replyStarted() {
    replyStarted = true;
  }

  /** Whether its reply, or part of it, exists. */
  boolean hasStartedReply() {
    return replyStarted || reply != null;
  }

  boolean pausesClients() {
    return pausesClients;
  }

  void markPausesClients() {
    pausesClients = true;
  }

  boolean isFirst() {
    return first;
  }

  void markFirst() {
    first = true;
  }

  long pendingBytes() {
    return pendingBytes;
  }

  void pendingBytes(long bytes) {
    pendingBytes = bytes;
  }

  /** The size of its reply, or 0 if unknown: the parts of a reply need not add up to it. */
  long replyBytes() {
    return outlivesConnection ? 0 : replyBytes;
  }

  void addReplyBytes(long bytes) {
    replyBytes += bytes;
  }

  /** Counts it as a rejected call, because its shard's leader is out of memory. */
  void rejectedByLeader() {
    notRun = true;
    entry().recordRejection();
  }

  /** Completes a request that was rejected or queued instead of run. */
  void completeNotRun(Reply value) {
    notRun = true;
    complete(value);
  }

  /**
   * Sets the reply without writing it. A caller that sets several triggers the write after the last
   * one.
   */
  void setReply(Reply value) {
    if (reply != null) {
      throw new IllegalStateException("request completed twice");
    }
    reply = value;
    if (auditedUser != null && !value.equals(Reply.QUEUED)) {
      audit(value);
    }
    if (outlivesConnection && session.isClosed()) {
      session.flow().completedAfterClose(this);
    }
  }

  /** Records the outcome once, if the command is audited. Null stands for an unknown one. */
  void audit(@Nullable Reply outcome) {
    String user = auditedUser;
    if (user != null) {
      audit(user, database, outcome);
    }
  }

  /** The same for a queued command, whose user and database an earlier one may have changed. */
  void auditInExec(int selectedDatabase, Reply outcome) {
    if (auditedUser != null) {
      String now = session.context().registry().authenticator().userOf(session);
      audit(now.isEmpty() ? auditedUser : now, selectedDatabase, outcome);
    }
  }

  /** Records that it takes over the connection, before its outcome is known. */
  public void auditStart() {
    audit(CommandAudit.STARTED);
  }

  private void audit(String user, int inDatabase, @Nullable Reply outcome) {
    auditedUser = null;
    CommandAudit.record(session, this, user, inDatabase, outcome);
  }

  /** The reply; null while it is pending. */
  @Nullable Reply reply() {
    return reply;
  }

  @SuppressWarnings("ReferenceEquality") // a sentinel
  boolean isSilent() {
    return muted || reply == NO_REPLY;
  }

  boolean hasRun() {
    return !notRun && entry != null;
  }

  /** Adds execution time spent in a state machine or on the node. */
  @Override
  public void addExecutionTime(long nanos) {
    executionNanos += nanos;
  }

  @Override
  public void recordTime() {
    session.replyQueue().recordTime(this);
    timeRecorded = true;
  }

  boolean isTimeRecorded() {
    return timeRecorded;
  }

  /** The execution time in a state machine or on the node, as reported by SLOWLOG. */
  long executionNanos() {
    return executionNanos;
  }

  /** Makes EXEC return this error for the queued command, and still run the other commands. */
  public void failInExec(Reply error) {
    errorInExec = error;
  }

  @Nullable Reply errorInExec() {
    return errorInExec;
  }
}
