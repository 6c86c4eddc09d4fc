package io.flotilla.node.raft.transport;

import io.flotilla.node.raft.storage.LogRetention;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.node.timing.Ticks;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.retry.RetryPolicy;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.util.Timestamp;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Replicates the leader's log to one follower.
 *
 * <pre>
 *   entry appended    ──► sent by the appending thread, if the follower keeps up
 *   response received ──► match index ─► Ratis updates the commit index; the next entries are sent
 *   everything else   ──► the appender thread: heartbeats, a follower that is far behind
 *                         (its entries are read from disk), snapshots, retries
 * </pre>
 *
 * <p><b>In-flight appends</b> are limited in number and bytes, and form one <i>generation</i>. The
 * first failure ends the generation: its entries are resent, starting at the oldest unacknowledged
 * append, one request at a time until one succeeds. A response for an earlier generation still
 * updates the match index, but never moves the next index back.
 *
 * <p><b>A backlog</b> of committed entries is sent within the {@link LinkWindow}, like a snapshot.
 * A follower may have one from the start of a generation, or from when it reaches the limits above,
 * until it has been sent everything.
 *
 * <p><b>The commit index</b> is sent with the next entry or heartbeat. If a caller is waiting for
 * the follower to apply it ({@link #hurryCommits}), a heartbeat is sent early, even while later
 * entries are in flight. It is an ordinary heartbeat, so Raft's rules are unaffected.
 *
 * <p><b>A follower that is not needed for the quorum</b> receives its entries in batches while the
 * node is busy ({@link DeferredFollowers}).
 *
 * <p><b>Locks.</b> {@link #buildLock} is held while a request is built, which may read from disk
 * for a lagging follower; an appending thread never waits for it and leaves the work to the
 * appender thread. {@link #lock} guards the rest and is held briefly. Both are acquired under
 * Ratis's server lock (a commit index change wakes all appenders), so code that holds them must not
 * acquire that lock.
 */
public final class LinkedAppender extends LogAppenderBase {
  private static final Logger log = LoggerFactory.getLogger(LinkedAppender.class);

  /**
   * Limit on in-flight appends: a few keep the link busy, and more would only queue at the
   * follower.
   */
  private static final int MAX_IN_FLIGHT = 16;

  /** Limit on in-flight bytes. A larger append is sent alone. */
  private static final long MAX_IN_FLIGHT_BYTES = 8L << 20;

  /**
   * The appending thread sends directly to a follower that lags by at most this many entries, if
   * they are in memory.
   */
  private static final long MAX_DIRECT_SEND_LAG = MAX_IN_FLIGHT + 4;

  /** Pause between retries to a member that has been unresponsive for a long time. */
  public static final Duration MAX_RETRY_PAUSE = Duration.ofSeconds(1);

  /** The wakeup of a thread that has found the window full is lost if it is not waiting yet. */
  private static final long WINDOW_POLL_MILLIS = 10;

  /** How long one request for immediate commit notifications lasts; it is renewed every second. */
  public static final Duration EAGER_COMMIT_DURATION = Duration.ofSeconds(3);

  /** A heartbeat that is due this shortly before a tick waits for it, which saves a wakeup. */
  private static final long ROUNDING_MILLIS = 2;

  private final NodeId node;
  private final RaftLinks links;
  private final RetryPolicy retryPolicy;
  private final AppenderOwner owner;
  private final long heartbeatNanos;
  private final DeferredFollowers deferredFollowers;
  private final SnapshotTransfers transfers;
  private final LinkWindow window;
  private final Runnable wakeThread = super::notifyLogAppender;

  /** The last index of the log when this appender was created. */
  private final long initialIndex;

  private final ReentrantLock buildLock = new ReentrantLock();
  private final Object lock = new Object();

  private volatile long eagerUntilNanos = System.nanoTime();

  /** When the appender thread may read files again; accessed by that thread only. */
  private long nextReadNanos = System.nanoTime();

  private volatile boolean backlogged = true;
  private volatile boolean waitsForWindow;

  // The fields below are guarded by the lock.
  private final ArrayDeque<InFlightAppend> inFlight = new ArrayDeque<>();
  private long inFlightBytes;
  private long generation;
  private long lastCall;
  private int errors;
  private long retryNanos;
  private long sentCommit;

  /** True until a generation's first success: only one append is in flight. */
  private boolean probing = true;

  private boolean installing;

  LinkedAppender(
      RaftServer.Division server,
      LeaderState leader,
      FollowerInfo follower,
      RaftLinks links,
      LinkWindow window) {
    super(server, leader, follower);
    this.node = new NodeId(follower.getId().toString());
    this.links = links;
    this.owner = (AppenderOwner) server.getStateMachine();
    this.deferredFollowers = owner.deferredFollowers();
    this.transfers = owner.snapshotTransfers();
    this.window = window;
    this.initialIndex = follower.getNextIndex() - 1;
    RaftProperties properties = server.getRaftServer().getProperties();
    this.heartbeatNanos =
        TimeUnit.MILLISECONDS.toNanos(Math.max(1, server.properties().minRpcTimeoutMs() / 2));
    this.retryPolicy =
        RetryPolicy.parse(
            RaftServerConfigKeys.Log.Appender.retryPolicy(properties),
            RaftServerConfigKeys.Log.Appender.RETRY_POLICY_KEY);
  }

  /** An in-flight append. */
  private static final class InFlightAppend {
    final long generation;
    final long firstIndex;
    final boolean heartbeat;
    final int bytes;
    final Timestamp time = Timestamp.currentTime();

    InFlightAppend(long generation, long firstIndex, boolean heartbeat, int bytes) {
      this.generation = generation;
      this.firstIndex = firstIndex;
      this.heartbeat = heartbeat;
      this.bytes = bytes;
    }
  }

  @Override
  public long getCallId() {
    synchronized (lock) {
      return lastCall;
    }
  }

  @Override
  public Comparator<Long> getCallIdComparator() {
    return Comparator.naturalOrder();
  }

  @Override
  public boolean hasPendingDataRequests() {
    synchronized (lock) {
      return !inFlight.isEmpty();
    }
  }

  /**
   * The end of the follower's log. One that has acknowledged nothing in this term has at most what
   * the leader had at its election.
   */
  public LogRetention.LastIndex followerLastIndex() {
    long match = getFollower().getMatchIndex();
    return new LogRetention.LastIndex(
        match, match >= 0 ? match : Math.min(initialIndex, getFollower().getNextIndex() - 1));
  }

  /** Whether the last RPC to the follower failed. */
  public boolean isFailing() {
    synchronized (lock) {
      return errors > 0;
    }
  }

  // ------------------------------------------------------------ appending thread

  /**
   * Called when an entry is appended, a commit index changes or a heartbeat is requested. May be
   * called from any thread.
   */
  @Override
  public void notifyLogAppender() {
    if (hasAppendEntries()) {
      if (isHeldBack()) {
        return;
      }
      if (!buildLock.tryLock()) {
        super.notifyLogAppender();
        return;
      }
      try {
        sendEntries(false);
      } catch (RaftLogIOException | RuntimeException e) {
        // The appender thread will hit the same error, unless a snapshot resolves it.
        super.notifyLogAppender();
      } finally {
        buildLock.unlock();
      }
    } else if (getHeartbeatWaitTimeMs() <= 0) {
      super.notifyLogAppender();
    } else if (eagerUntilNanos - System.nanoTime() > 0) {
      maybeSendCommit();
    }
  }

  private boolean isHeldBack() {
    return deferredFollowers.holdsBack(node, getFollower().getNextIndex());
  }

  /** Sends every commit index change immediately, for a limited time. Thread-safe. */
  public void hurryCommits() {
    eagerUntilNanos = System.nanoTime() + EAGER_COMMIT_DURATION.toNanos();
    maybeSendCommit();
  }

  private void maybeSendCommit() {
    long commit = Math.min(getRaftLog().getLastCommittedIndex(), getFollower().getMatchIndex());
    try {
      synchronized (lock) {
        if (commit > sentCommit && maySend()) {
          sentCommit = commit;
          sendHeartbeat();
        }
      }
    } catch (RaftLogIOException | RuntimeException e) {
      super.notifyLogAppender(); // The appender thread will hit the same error.
    }
  }

  /** Whether the follower lacks only a few entries, all in memory, and needs no snapshot. */
  private boolean isNearlyCaughtUp() {
    RaftLog raftLog = getRaftLog();
    long next = getFollower().getNextIndex();
    return raftLog.getNextIndex() - next <= MAX_DIRECT_SEND_LAG
        && next > raftLog.getStartIndex()
        && !getLeaderState().isFollowerBootstrapping(getFollower())
        && ((SegmentedRaftLog) raftLog).isCachedFrom(next);
  }

  /**
   * Builds and sends appends while there are entries to send. Requires {@link #buildLock}.
   *
   * @param mayBlock if false, entries that may have to be read from disk are left to the appender
   *     thread
   */
  private void sendEntries(boolean mayBlock) throws RaftLogIOException {
    while (hasAppendEntries() && !isHeldBack()) {
      if (!mayBlock && !isNearlyCaughtUp()) {
        super.notifyLogAppender();
        return;
      }
      long currentGeneration;
      long call;
      synchronized (lock) {
        if (!maySend()) {
          backlogged = true;
          return;
        }
        currentGeneration = generation;
        call = ++lastCall;
      }
      LinkWindow.Permit permit = null;
      if (backlogged && getFollower().getNextIndex() <= getRaftLog().getLastCommittedIndex()) {
        permit = window.tryAcquire(LinkWindow.APPEND_DELAY_NANOS, wakeThread);
        if (permit == null) {
          waitsForWindow = true;
          return;
        }
      }
      if (!buildAndSend(currentGeneration, call, permit)) {
        return; // The previous entry was purged, so a snapshot is needed.
      }
    }
    backlogged = false;
  }

  /** Returns false if no request can be built. Releases the permit, now or after the response. */
  private boolean buildAndSend(
      long currentGeneration, long call, LinkWindow.@Nullable Permit permit)
      throws RaftLogIOException {
    boolean sent = false;
    try {
      AppendEntriesRequestProto request =
          permit == null ? newAppendEntriesRequest(call, false) : newBacklogRequest(call, permit);
      synchronized (lock) {
        if (request != null && generation == currentGeneration) {
          send(request, permit);
          sent = true;
        }
      }
      return request != null;
    } finally {
      if (permit != null && !sent) {
        permit.release(false);
      }
    }
  }

  /**
   * Builds an append of the permit's size, or of one entry if that is larger. As in Ratis's own
   * requests, the term is checked after the log has been read.
   */
  private @Nullable AppendEntriesRequestProto newBacklogRequest(long call, LinkWindow.Permit permit)
      throws RaftLogIOException {
    long next = getFollower().getNextIndex();
    TermIndex previous = getPrevious(next);
    if (previous == null && next > RaftLog.LEAST_VALID_LOG_INDEX) {
      return newAppendEntriesRequest(call, false);
    }
    List<LogEntryProto> entries = new ArrayList<>();
    long end = Math.min(getRaftLog().getNextIndex(), next + InboundRpcQueue.MAX_QUEUED_ENTRIES);
    long freeBytes = permit.bytes();
    for (long index = next; index < end && freeBytes > 0; index++) {
      LogEntryProto entry = getRaftLog().get(index);
      if (entry == null) {
        throw new RaftLogIOException("log entry " + index + " was not found");
      }
      freeBytes -= entry.getSerializedSize();
      if (freeBytes >= 0 || entries.isEmpty()) {
        entries.add(entry);
      }
    }
    return corrected(
        getLeaderState().newAppendEntriesRequestProto(getFollower(), entries, previous, call));
  }

  @Override
  public @Nullable AppendEntriesRequestProto newAppendEntriesRequest(
      long callId, boolean isHeartbeat) throws RaftLogIOException {
    AppendEntriesRequestProto request = super.newAppendEntriesRequest(callId, isHeartbeat);
    return request == null ? null : corrected(request);
  }

  private AppendEntriesRequestProto corrected(AppendEntriesRequestProto request) {
    return withInitializingFlag(
        capLeaderCommit(request), getServer().getRaftConf(), getFollower().getId());
  }

  /**
   * Caps the commit index of an append that has no previous entry, because Ratis then assumes that
   * entry 0 matches. A follower with a different entry 0, such as a deposed first leader, would
   * commit it and reject the correct one forever.
   */
  static AppendEntriesRequestProto capLeaderCommit(AppendEntriesRequestProto request) {
    long lastIndex = request.getEntriesCount() - 1L;
    return request.hasPreviousLog() || request.getLeaderCommit() <= lastIndex
        ? request
        : request.toBuilder().setLeaderCommit(lastIndex).build();
  }

  /**
   * Sets the request's initializing flag. A replica neither votes nor campaigns until its leader
   * clears the flag. Ratis clears it for followers that it has seen catch up, but may forget them,
   * so it is cleared here for every voter in the configuration. It stays set for a listener: one
   * that joined empty would campaign, find that it is not a voter, and be closed.
   */
  static AppendEntriesRequestProto withInitializingFlag(
      AppendEntriesRequestProto request, RaftConfiguration configuration, RaftPeerId follower) {
    if (configuration.getPeer(follower, RaftPeerRole.LISTENER) != null) {
      return request.toBuilder().setInitializing(true).build();
    }
    return request.getInitializing()
            && configuration.getPeer(follower, RaftPeerRole.FOLLOWER) != null
        ? request.toBuilder().setInitializing(false).build()
        : request;
  }

  /** Requires the lock. */
  private boolean maySend() {
    return !installing
        && (inFlight.isEmpty()
            || (!probing && inFlight.size() < MAX_IN_FLIGHT && inFlightBytes < MAX_IN_FLIGHT_BYTES))
        && (errors == 0 || System.nanoTime() - retryNanos >= 0)
        && isRunning();
  }

  /** Requires the lock. */
  private void send(AppendEntriesRequestProto request, LinkWindow.@Nullable Permit permit) {
    MessageBody body = new MessageBody(request);
    int count = request.getEntriesCount();
    InFlightAppend sent =
        new InFlightAppend(
            generation,
            count == 0 ? RaftLog.INVALID_LOG_INDEX : request.getEntries(0).getIndex(),
            count == 0,
            body.bytes());
    if (count > 0) {
      getFollower().updateNextIndex(request.getEntries(count - 1).getIndex() + 1);
      inFlight.add(sent);
      inFlightBytes += sent.bytes;
    }
    sentCommit = Math.max(sentCommit, request.getLeaderCommit());
    resetHeartbeatTrigger();
    getFollower().updateLastRpcSendTime(sent.heartbeat);
    if (permit != null) {
      permit.sending(sent.bytes);
    }
    var unused =
        links
            .call(node, Subject.APPEND, body, RpcTimeouts.REQUEST_TIMEOUT)
            .handle((response, failure) -> {
              if (permit != null) {
                permit.release(failure == null);
              }
              if (failure == null) {
                onResponse(sent, response);
              } else {
                failed(sent, failure);
              }
              return null;
            })
            .exceptionally(e -> {
              if (isRunning() && getServer().getInfo().isAlive()) {
                log.error(
                    "cannot process a follower's AppendEntries response, so replication to"
                        + " it may be delayed: appender={}",
                    this,
                    e);
              }
              return null;
            });
  }

  // ------------------------------------------------------------ responses

  private void onResponse(InFlightAppend sent, byte[] response) {
    if (!isRunning()) {
      return; // The next leader may be truncating the log, which holds its lock during an fsync.
    }
    AppendEntriesReplyProto reply;
    try {
      reply = AppendEntriesReplyProto.parseFrom(response);
    } catch (InvalidProtocolBufferException e) {
      failed(sent, e);
      return;
    }
    if (sent.heartbeat && backlogged) {
      window.onDelivered(sent.time.elapsedTime().toLong(TimeUnit.NANOSECONDS));
    }
    FollowerInfo follower = getFollower();
    follower.updateLastRespondedAppendEntriesSendTime(sent.time);
    follower.updateLastRpcResponseTime();
    switch (reply.getResult()) {
      case SUCCESS -> {
        succeeded(sent);
        getLeaderState().onFollowerCommitIndex(follower, reply.getFollowerCommit());
        boolean advanced = follower.updateMatchIndex(reply.getMatchIndex());
        if (advanced) {
          follower.updateNextIndex(reply.getMatchIndex() + 1);
          if (getRaftLog().getLastCommittedIndex() - reply.getMatchIndex() <= MAX_IN_FLIGHT) {
            transfers.forget(node);
          } else {
            transfers.onMatched(node, reply.getMatchIndex());
          }
          deferredFollowers.onAcknowledged(
              node, reply.getMatchIndex(), sent.time.elapsedTime().toLong(TimeUnit.NANOSECONDS));
          getLeaderState().onFollowerSuccessAppendEntries(follower);
        }
      }
      case NOT_LEADER -> {
        if (onFollowerTerm(reply.getTerm())) {
          return;
        }
        failed(
            sent,
            new IOException(
                "follower no longer recognizes this leader (NOT_LEADER); its term is "
                    + reply.getTerm()));
      }
      case INCONSISTENCY -> inconsistent(sent, reply.getNextIndex());
      case UNRECOGNIZED -> failed(sent, new IOException("unrecognized append result"));
    }
    getLeaderState().onAppendEntriesReply(this, reply);
    notifyLogAppender();
  }

  /**
   * Queues a step-down if the follower's term is higher. Ratis's version takes the server lock,
   * which the step-down caused by an earlier response holds while it fsyncs the term.
   */
  @Override
  public boolean onFollowerTerm(long followerTerm) {
    return isRunning() && getLeaderState().onFollowerTerm(getFollower(), followerTerm);
  }

  private void succeeded(InFlightAppend sent) {
    boolean recovered;
    synchronized (lock) {
      if (sent.generation != generation) {
        return;
      }
      if (!sent.heartbeat && inFlight.remove(sent)) {
        inFlightBytes -= sent.bytes;
        probing = false;
      }
      recovered = errors > 0;
      errors = 0;
    }
    if (recovered) {
      log.info("follower is responding again: appender={}", this);
    }
  }

  /** Moves the next index after the follower's consistency check failed. */
  private void inconsistent(InFlightAppend sent, long followerNextIndex) {
    synchronized (lock) {
      if (sent.generation != generation) {
        return;
      }
      newGeneration();
      getFollower().setNextIndex(getNextIndexForInconsistency(sent.firstIndex, followerNextIndex));
    }
    log.info(
        "follower's log does not match the entries sent, resuming replication from another"
            + " index: appender={} rejectedIndex={} nextIndex={}",
        this,
        sent.firstIndex,
        getFollower().getNextIndex());
  }

  private void failed(InFlightAppend sent, Throwable cause) {
    if (!isRunning()) {
      return;
    }
    boolean first;
    synchronized (lock) {
      if (sent.generation != generation) {
        return;
      }
      first = errors++ == 0;
      retryNanos = System.nanoTime() + pauseNanos(retryPolicy, errors);
      InFlightAppend oldest = inFlight.peek();
      newGeneration();
      if (oldest != null) {
        long from = Math.max(oldest.firstIndex, getFollower().getMatchIndex() + 1);
        getFollower().computeNextIndex(next -> Math.min(next, from));
      }
    }
    if (first) {
      deferredFollowers.onFailed(node);
      log.info(
          "follower is not responding, retrying: appender={} cause={}", this, cause.getMessage());
    }
    // Wake the appender thread: the retry has to wait, and the appending thread must not.
    super.notifyLogAppender();
  }

  /** Requires the lock. */
  private void newGeneration() {
    generation++;
    inFlight.clear();
    inFlightBytes = 0;
    probing = true;
    backlogged = true;
  }

  /**
   * The pause after this many consecutive errors. After its last attempt a policy returns no retry
   * and no pause, but a member is retried for as long as it is a member.
   */
  static long pauseNanos(RetryPolicy policy, int attempts) {
    RetryPolicy.Action action = policy.handleAttemptFailure(() -> attempts);
    return action.shouldRetry()
        ? action.getSleepTime().toLong(TimeUnit.NANOSECONDS)
        : MAX_RETRY_PAUSE.toNanos();
  }

  // ------------------------------------------------------------ appender thread

  @Override
  public void run() throws InterruptedException, IOException {
    owner.appenderStarted(node, this);
    try {
      serve();
    } finally {
      owner.appenderStopped(node, this);
    }
  }

  private void serve() throws InterruptedException, IOException {
    long passNanos = System.nanoTime();
    while (isRunning()) {
      waitsForWindow = false;
      if (System.nanoTime() - nextReadNanos >= 0
          && (hasAppendEntries() || getLeaderState().isFollowerBootstrapping(getFollower()))) {
        SnapshotInfo snapshot = mayInstall() ? shouldInstallSnapshot() : null;
        if (snapshot != null) {
          install(
              transfers.choose(node, snapshot, index -> getRaftLog().getTermIndex(index) != null));
        } else {
          buildLock.lock();
          try {
            sendEntries(true);
          } catch (RaftLogIOException e) {
            if (isNextEntryPurged()) {
              log.debug("{}: the log was purged while it was read, so a snapshot follows", this);
            } else {
              suspectOwnFiles(e);
            }
          } finally {
            buildLock.unlock();
          }
        }
      }
      long previousNanos = passNanos;
      passNanos = System.nanoTime();
      if (Ticks.occurred(previousNanos, passNanos, heartbeatNanos)) {
        alignHeartbeat();
      }
      maybeSendHeartbeat();
      recheckCommit();
      getLeaderState().checkHealth(getFollower());
      getEventAwaitForSignal().await(pauseMillis(), TimeUnit.MILLISECONDS);
    }
  }

  /** Pauses reading while this replica verifies and repairs its files. Heartbeats continue. */
  private void suspectOwnFiles(Exception cause) {
    if (isRunning()) {
      log.warn(
          "cannot send the log or snapshot to a follower, verifying this node's files:"
              + " appender={} cause={}",
          this,
          Causes.rootOf(cause).toString());
      nextReadNanos = System.nanoTime() + MAX_RETRY_PAUSE.toNanos();
      transfers.forget(node); // A repair replaces the snapshot, or purges the log.
      owner.suspectDamagedFiles();
    }
  }

  private boolean isNextEntryPurged() {
    long start = getRaftLog().getStartIndex();
    return start == RaftLog.INVALID_LOG_INDEX || getFollower().getNextIndex() < start;
  }

  private void maybeSendHeartbeat() throws RaftLogIOException {
    synchronized (lock) {
      if (getHeartbeatWaitTimeMs() <= 0 && isRunning()) {
        sendHeartbeat();
      }
    }
  }

  /** Sends the heartbeat early on a quiet link, so that all groups share their socket writes. */
  private void alignHeartbeat() throws RaftLogIOException {
    synchronized (lock) {
      long waitNanos = TimeUnit.MILLISECONDS.toNanos(getHeartbeatWaitTimeMs());
      if (waitNanos < heartbeatNanos * 9 / 10 && errors == 0 && inFlight.isEmpty() && isRunning()) {
        sendHeartbeat();
      }
    }
  }

  /** Requires the lock. */
  private void sendHeartbeat() throws RaftLogIOException {
    AppendEntriesRequestProto heartbeat = newAppendEntriesRequest(++lastCall, true);
    if (heartbeat != null) {
      send(heartbeat, null);
    }
  }

  /**
   * Makes Ratis recheck the commit index if the follower has uncommitted entries. A chaos run ended
   * with a leader that did not commit an entry that all members had: its commit check was lost, and
   * the next entry, which would have triggered another, was waiting for this one. This does not run
   * on the response thread, since whatever loses a check there (Ratis drops it on an interrupted
   * thread) may also lose the next.
   */
  private void recheckCommit() {
    if (getFollower().getMatchIndex() > getRaftLog().getLastCommittedIndex()) {
      getLeaderState().onFollowerSuccessAppendEntries(getFollower());
    }
  }

  private long pauseMillis() {
    long untilTickMillis =
        TimeUnit.NANOSECONDS.toMillis(Ticks.untilTickNanos(System.nanoTime(), heartbeatNanos)) + 1;
    long dueMillis = getHeartbeatWaitTimeMs();
    long wait = untilTickMillis <= dueMillis + ROUNDING_MILLIS ? untilTickMillis : dueMillis;
    synchronized (lock) {
      if (errors > 0
          && hasAppendEntries()
          && !isHeldBack()
          && System.nanoTime() - nextReadNanos >= 0) {
        wait = Math.min(wait, TimeUnit.NANOSECONDS.toMillis(retryNanos - System.nanoTime()));
      }
    }
    return Math.max(1, waitsForWindow ? Math.min(wait, WINDOW_POLL_MILLIS) : wait);
  }

  private boolean mayInstall() {
    synchronized (lock) {
      return inFlight.isEmpty() && (errors == 0 || System.nanoTime() - retryNanos >= 0);
    }
  }

  /** Sends a snapshot chunk by chunk, with heartbeats in between. */
  private void install(SnapshotInfo snapshot) throws InterruptedException {
    InFlightAppend transfer;
    boolean retry;
    synchronized (lock) {
      installing = true;
      transfer = new InFlightAppend(generation, snapshot.getIndex(), false, 0);
      retry = errors > 0;
    }
    // An unreachable member is retried once a second.
    log.atLevel(retry ? Level.DEBUG : Level.INFO)
        .log(
            "sending a snapshot to a follower that the log cannot catch up: appender={}"
                + " snapshot={} nextIndex={} logStartIndex={}",
            this,
            snapshot.getTermIndex(),
            getFollower().getNextIndex(),
            getRaftLog().getStartIndex());
    OutgoingSnapshot outgoing = new OutgoingSnapshot(snapshot, window, new Recipient(snapshot));
    try {
      InstallSnapshotReplyProto reply = outgoing.send();
      if (reply != null) {
        getFollower().updateLastRpcResponseTime();
        onLastReply(reply, transfer, outgoing);
      }
    } catch (ExecutionException e) {
      if (outgoing.hasEnded() && links.isRejection(Causes.rootOf(e))) {
        owner.suspectDamagedFiles(); // The follower verifies the file after the last chunk.
      }
      failed(transfer, Causes.rootOf(e));
    } catch (IOException e) {
      if (transfers.isKept(snapshot, getServer().getStateMachine().getLatestSnapshot())) {
        suspectOwnFiles(e);
      } else {
        log.debug("{}: the snapshot was deleted while it was read, so the latest follows", this);
      }
    } finally {
      synchronized (lock) {
        installing = false;
      }
    }
  }

  /** The follower during the transfer of one snapshot. */
  private final class Recipient implements OutgoingSnapshot.Recipient {
    private final SnapshotInfo snapshot;

    Recipient(SnapshotInfo snapshot) {
      this.snapshot = snapshot;
    }

    @Override
    public CompletableFuture<byte[]> send(SnapshotChunkProto chunk) {
      // The request has the server's current term, which is this leader's only if it still leads.
      InstallSnapshotRequestProto request =
          newInstallSnapshotNotificationRequest(snapshot.getTermIndex()).toBuilder()
              .setSnapshotChunk(chunk)
              .build();
      if (!isRunning()) {
        return CompletableFuture.failedFuture(new IOException("the leadership has ended"));
      }
      getFollower().updateLastRpcSendTime(false);
      return links.call(
          node, Subject.SNAPSHOT, new MessageBody(request), RpcTimeouts.INSTALL_TIMEOUT);
    }

    @Override
    public boolean keepAlive() throws RaftLogIOException {
      maybeSendHeartbeat();
      return isRunning();
    }

    @Override
    public void onBusy() {
      if (BootstrappingMembers.isBootstrapping(getServer(), getFollower())) {
        // The link is up and the follower is busy: verifying and fsyncing a large snapshot takes
        // longer than the staging timeout. It is not a voter yet, so this cannot count toward a
        // quorum.
        getFollower().updateLastRpcResponseTime();
      }
    }

    @Override
    public void onChunkAccepted() {
      getFollower().updateLastRpcResponseTime();
      transfers.onChunkAccepted(node, snapshot);
    }

    @Override
    public boolean isRejection(Throwable failure) {
      return links.isRejection(failure);
    }
  }

  private void onLastReply(
      InstallSnapshotReplyProto reply, InFlightAppend transfer, OutgoingSnapshot outgoing) {
    switch (reply.getResult()) {
      case SUCCESS -> {
        installed(transfer.firstIndex);
        log.info(
            "follower installed the snapshot: appender={} index={} resumedAtByte={}",
            this,
            transfer.firstIndex,
            outgoing.resumedBytes());
      }
      // The follower has everything in the snapshot. Its reply identifies the chunk, not a log
      // index.
      case ALREADY_INSTALLED, SNAPSHOT_INSTALLED -> installed(transfer.firstIndex);
      case NOT_LEADER -> {
        if (!onFollowerTerm(reply.getTerm())) {
          failed(
              transfer,
              new IOException(
                  "follower no longer recognizes this leader (NOT_LEADER); its term is "
                      + reply.getTerm()));
        }
      }
      case SNAPSHOT_UNAVAILABLE, SNAPSHOT_EXPIRED -> {
        getFollower().setAttemptedToInstallSnapshot();
        failed(transfer, new IOException("snapshot transfer failed: " + reply.getResult()));
      }
      case IN_PROGRESS, CONF_MISMATCH, UNRECOGNIZED ->
          failed(transfer, new IOException("follower rejected the snapshot: " + reply.getResult()));
    }
  }

  private void installed(long index) {
    synchronized (lock) {
      newGeneration();
      getFollower().setSnapshotIndex(index);
      errors = 0;
    }
    transfers.onMatched(node, index);
    owner.snapshotSent();
    getFollower().setAttemptedToInstallSnapshot();
    getLeaderState().onFollowerCommitIndex(getFollower(), index);
  }
}
