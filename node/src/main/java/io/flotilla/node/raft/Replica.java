package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.Proposal.Rejection;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.consensus.ReplicationHooks;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.consensus.UnloadableState;
import io.flotilla.node.raft.storage.LogRetention;
import io.flotilla.node.raft.storage.RetentionBudget;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.node.raft.storage.StagedSnapshots;
import io.flotilla.node.raft.transport.BootstrappingMembers;
import io.flotilla.node.raft.transport.DeferredFollowers;
import io.flotilla.node.raft.transport.FollowerSelector;
import io.flotilla.node.raft.transport.LinkedAppender;
import io.flotilla.node.raft.transport.SnapshotTransfers;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.AlreadyClosedException;
import org.apache.ratis.protocol.exceptions.LeaderNotReadyException;
import org.apache.ratis.protocol.exceptions.LeaderSteppingDownException;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.protocol.exceptions.ResourceUnavailableException;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ExecutionHooks;
import org.apache.ratis.server.impl.MatchIndexes;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.JavaUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's replica of one Raft group. Implements {@link ShardLog} for the node, and receives
 * Ratis's callbacks through {@link RatisStateMachine}.
 *
 * <pre>
 *   propose ─▶ Ratis: startTransaction ─▶ preAppend (position known) ─▶ log, followers ─▶ committed
 *                                                                                             │  see ReplicaScheduler
 *   machine.apply(entry, own proposal) ◀── on the loop, in log order ◀─────────────────────────┘
 * </pre>
 *
 * <p><b>Local proposals</b> stay in {@link #inFlight}, keyed by call id, from the append until the
 * state machine applies them or another entry at their index. Losing leadership does not clear the
 * map: the next leader may still commit the entry, and the clients then get their real replies
 * (docs/internals/replication.md#writes).
 *
 * <p><b>Threads.</b> The state machine, {@link #reportedLeader}, {@link #unresolved} and the
 * snapshot counters are accessed on the loop only; the rest is volatile or concurrent. Outcomes are
 * reported on the loop, so callbacks never run under Ratis's locks, under which some futures
 * complete.
 */
final class Replica implements ShardLog {
  private static final Logger log = LoggerFactory.getLogger(Replica.class);

  private static final CompletableFuture<Message> DONE =
      CompletableFuture.completedFuture(Message.EMPTY);

  /** The Ratis request type: a write that completes once a quorum has it. */
  private static final RaftClientRequest.Type WRITE = RaftClientRequest.writeRequestType();

  private final GroupId group;
  private final NodeId self;
  private final RatisRequests requests;
  private final RaftGroupId raftGroup;
  private final ByteString clientBytes;
  private final RaftCounters counters;
  private final Halt halt;
  private final CallerRunsLoop loop;
  private final ReplicatedStateMachine machine;
  private final SnapshotManager snapshots;

  /** Null if the state is always small. */
  private final @Nullable ApplyGate gate;

  private final BootstrappingMembers newMembers = new BootstrappingMembers();
  private final Backlog backlog = new Backlog();
  private final AtomicInteger skippedCampaigns = new AtomicInteger();
  private final DeferredFollowers deferredFollowers;
  private final ReplicaScheduler scheduler;
  private final int entryBytesMax;
  private final long snapshotLogBytes;
  private final boolean keepForFollowers;
  private final long preservedEntries;
  private final long preservedBytes;
  private final SnapshotTransfers snapshotTransfers = new SnapshotTransfers(System::nanoTime);
  private final StagedSnapshots stagedSnapshots;
  private final RetentionBudget retentionBudget;
  private volatile DiskSpace diskSpace = DiskSpace.AMPLE;

  /** The first index that the archive needs, now and at the last purge. */
  private final LongSupplier retention;

  private volatile long retainedFromAtPurge;

  /** The last result of {@link #purgeLimit}; -1 before the first. */
  private volatile long lastPurgeLimit = -1;

  /** Each follower's appender, while this replica leads using the links transport. */
  private final ConcurrentHashMap<NodeId, LinkedAppender> appenders = new ConcurrentHashMap<>();

  /** Proposals appended here and not yet known to be applied or overwritten. */
  private final ConcurrentHashMap<Long, ProposalSubmission> inFlight = new ConcurrentHashMap<>();

  /** The proposals in {@link #inFlight} whose outcome was reported as unknown, in log order. */
  private final ArrayDeque<ProposalSubmission> unresolved = new ArrayDeque<>();

  private final AtomicReference<@Nullable LeaderHint> hint = new AtomicReference<>();

  /** The leader last reported to the state machine. */
  private @Nullable LeaderHint reportedLeader;

  private boolean reportedLeading;

  private volatile LogPosition lastApplied = LogPosition.NONE;
  private volatile LogPosition statePosition = LogPosition.NONE;
  private volatile long announcedCommitIndex = -1;
  private volatile RaftServer.@Nullable Division division;
  private volatile @Nullable VotersOf voters;
  private volatile boolean closing;
  private volatile boolean removed;
  private volatile boolean halted;

  /** The voters of one immutable Ratis configuration object. */
  private record VotersOf(RaftConfiguration configuration, Voters voters) {}

  Replica(
      GroupId group,
      NodeId self,
      RatisRequests requests,
      RaftSettings settings,
      StateMachineFactory machines,
      ReplayTurns turns,
      SnapshotManager.Reporter reporter,
      SnapshotFiles files,
      FollowerSelector followerSelector,
      @Nullable RaftEventLoop eventLoop,
      RaftCounters counters,
      LongSupplier retention,
      RetentionBudget retentionBudget,
      Halt halt) {
    this.retention = retention;
    this.retentionBudget = retentionBudget;
    this.stagedSnapshots = new StagedSnapshots(files.incomingDirectory());
    this.group = group;
    this.self = self;
    this.requests = requests;
    this.raftGroup = RatisRequests.id(group);
    this.clientBytes = requests.client().toByteString();
    this.counters = counters;
    this.halt = halt;
    this.entryBytesMax = settings.entryBytesMax();
    this.snapshotLogBytes = settings.snapshotLogBytes();
    this.keepForFollowers = settings.keepForFollowers();
    this.preservedEntries = settings.preservedEntries();
    this.preservedBytes = settings.preservedBytes();
    this.deferredFollowers =
        new DeferredFollowers(
            followerSelector,
            this::voters,
            () -> appenders.values().forEach(LinkedAppender::notifyLogAppender));
    this.scheduler = new ReplicaScheduler(this, eventLoop);
    this.loop = new CallerRunsLoop("flotilla-loop-" + group, this::taskFailed);
    this.snapshots = new SnapshotManager(this, settings, files, reporter, counters);
    this.machine = machines.open(group, this, loop);
    UnloadableState state = machine.unloadableState();
    this.gate = state == null ? null : new ApplyGate(this, state, turns);
  }

  @Override
  public GroupId group() {
    return group;
  }

  @Override
  public NodeId self() {
    return self;
  }

  ShardLoop loop() {
    return loop;
  }

  SnapshotManager snapshots() {
    return snapshots;
  }

  BootstrappingMembers newMembers() {
    return newMembers;
  }

  ReplicationHooks hooks() {
    return machine.hooks();
  }

  ReplicaScheduler scheduler() {
    return scheduler;
  }

  DeferredFollowers deferredFollowers() {
    return deferredFollowers;
  }

  // ---------------------------------------------------------------------------------------------------------------- proposals

  @Override
  public void propose(Proposal proposal) {
    counters.proposals.increment();
    RaftServer.Division d = division;
    if (d == null || closing || halted) {
      reject(proposal, Rejection.CLOSED);
      return;
    }
    if (proposal.entry().remaining() > entryBytesMax) {
      throw new IllegalArgumentException(
          "entry of "
              + proposal.entry().remaining()
              + " bytes exceeds the log's limit of "
              + entryBytesMax);
    }
    if (!d.getInfo().isLeader()) {
      reject(proposal, Rejection.NOT_LEADER);
      return;
    }
    if (isPaused()) {
      reject(proposal, Rejection.NOT_READY);
      return;
    }
    ProposalSubmission submission = new ProposalSubmission(proposal, requests.nextCallId());
    counters.proposalsInFlight.increment();
    RaftClientRequest request =
        RaftClientRequest.newBuilder()
            .setClientId(requests.client())
            .setServerId(requests.peerId())
            .setGroupId(raftGroup)
            .setCallId(submission.callId)
            .setMessage(submission)
            .setType(WRITE)
            .build();
    CompletableFuture<RaftClientReply> reply;
    try {
      reply = ((RaftClientAsynchronousProtocol) d).submitClientRequestAsync(request);
    } catch (IOException | RuntimeException e) {
      fail(submission, e);
      return;
    }
    var unused =
        reply.whenComplete((r, e) -> {
          if (e != null) {
            fail(submission, JavaUtils.unwrapCompletionException(e));
          } else if (!r.isSuccess()) {
            fail(submission, r.getException());
          }
        });
  }

  /**
   * Records the position at which Ratis is about to append the submission. Called under Ratis's
   * locks.
   */
  void appending(ProposalSubmission submission, RaftServer.Division d) {
    inFlight.put(submission.callId, submission);
    long index = d.getRaftLog().getNextIndex();
    submission.appendingAt(new LogPosition(d.getInfo().getCurrentTerm(), index));
    deferredFollowers.appending(index, submission.size());
  }

  private void reject(Proposal proposal, Rejection reason) {
    counters.proposalsRejected.increment();
    post(() -> proposal.rejected(reason));
  }

  /**
   * Handles a Ratis error for a submission; its meaning depends on whether the entry was appended.
   */
  private void fail(ProposalSubmission submission, @Nullable Throwable error) {
    if (submission.position() == null) {
      counters.proposalsInFlight.decrement();
      reject(submission.proposal, rejectionFor(error));
    } else {
      post(() -> unknown(submission, error));
    }
  }

  private Rejection rejectionFor(@Nullable Throwable error) {
    return switch (error) {
      case NotLeaderException e -> Rejection.NOT_LEADER;
      case LeaderSteppingDownException e -> Rejection.NOT_LEADER;
      case LeaderNotReadyException e -> Rejection.NOT_READY;
      case ResourceUnavailableException e -> Rejection.OVERLOADED;
      case ServerNotReadyException e -> Rejection.CLOSED;
      case AlreadyClosedException e -> Rejection.CLOSED;
      case null, default -> {
        log.warn(
            "rejected a proposal after an unexpected error; it was not appended to the log"
                + " and has no effect: group={}",
            group,
            error);
        yield Rejection.CLOSED;
      }
    };
  }

  private void unknown(ProposalSubmission submission, @Nullable Throwable error) {
    if (submission.settled) {
      return;
    }
    submission.settled = true;
    counters.proposalsInFlight.decrement();
    counters.proposalsUnknown.increment();
    LogPosition position = Objects.requireNonNull(submission.position());
    if (position.index() > lastApplied.index()) {
      unresolved.add(submission);
      submission.proposal.unknown(describe(error));
    } else {
      // Another entry was applied at its index while this error was queued.
      inFlight.remove(submission.callId);
      submission.proposal.unknown(describe(error));
      submission.proposal.overwritten();
    }
  }

  private static String describe(@Nullable Throwable error) {
    return error == null ? "no reason given" : error.getClass().getSimpleName();
  }

  // -------------------------------------------------------------------------------------------------------------------- apply

  /**
   * Applies a committed entry on the loop; the future completes once the state machine has applied
   * it.
   */
  CompletableFuture<Message> apply(LogEntryProto entry) {
    if (halted) {
      return DONE; // The process is exiting; Ratis must not wait for us.
    }
    if (loop.isOnLoop()) { // The scheduler has entered the loop for this entry.
      admit(entry);
      counters.appliedWithoutHandOff.increment();
      return DONE;
    }
    ApplyTask task = new ApplyTask(entry);
    if (loop.tryRun(task)) {
      counters.appliedWithoutHandOff.increment();
      return DONE;
    }
    CompletableFuture<Message> done = new CompletableFuture<>();
    task.done = done;
    if (!post(task)) {
      done.cancel(false);
    }
    return done;
  }

  /**
   * See {@link ReplicatedStateMachine#applyCost}; on the loop. Unbounded unless the entry is this
   * leader's own proposal and is next in order: Ratis may have just queued earlier ones.
   */
  int applyCost(long index) {
    if (index == lastApplied.index() + 1 && isLeader()) {
      LogPosition position = new LogPosition(currentTerm(), index);
      for (ProposalSubmission submission : inFlight.values()) {
        if (position.equals(submission.position()) && !submission.settled) {
          return machine.applyCost(submission.proposal);
        }
      }
    }
    return ReplicatedStateMachine.UNBOUNDED_COST;
  }

  private final class ApplyTask implements Runnable {
    private final LogEntryProto entry;
    private @Nullable CompletableFuture<Message> done;

    ApplyTask(LogEntryProto entry) {
      this.entry = entry;
    }

    @Override
    public void run() {
      admit(entry);
      if (done != null) {
        done.complete(Message.EMPTY);
      }
    }
  }

  /** A leader has planned the memory of its own entries. */
  private void admit(LogEntryProto entry) {
    if (gate == null || (!gate.isPaused() && isLeader() && entry.getTerm() == currentTerm())) {
      applyNow(entry);
    } else {
      gate.apply(
          entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer(),
          () -> applyNow(entry));
    }
  }

  private void applyNow(LogEntryProto entry) {
    StateMachineLogEntryProto body = entry.getStateMachineLogEntry();
    ByteString data = body.getLogData();
    ProposalSubmission own = null;
    if (!inFlight.isEmpty() && body.getClientId().equals(clientBytes)) {
      own = inFlight.remove(body.getCallId());
    }
    if (own != null) {
      if (own.settled) {
        unresolved.remove(own);
      } else {
        own.settled = true;
        counters.proposalsInFlight.decrement();
      }
    }
    long startNanos = System.nanoTime();
    try {
      machine.apply(
          entry.getTerm(),
          entry.getIndex(),
          data.asReadOnlyByteBuffer(),
          own == null ? null : own.proposal);
    } catch (Throwable t) {
      haltNode(
          "the state machine threw at entry "
              + group
              + "/"
              + entry.getTerm()
              + "/"
              + entry.getIndex()
              + ": stored data is unchanged (if every replica halts here, see"
              + " docs/troubleshooting.md#every-replica-halts-at-the-same-entry)",
          t);
      return;
    }
    passed(entry.getTerm(), entry.getIndex());
    counters.entriesApplied.increment();
    counters.bytesApplied.add(data.size());
    snapshots.applied(data.size(), System.nanoTime() - startNanos, machine.loadedBytes());
  }

  /** Advances past a Raft-internal entry on the loop. */
  void pass(long term, long index) {
    Runnable pass = () -> passNow(term, index);
    Runnable task = gate == null ? pass : () -> gate.apply(null, pass);
    if (!loop.tryRun(task)) {
      post(task);
    }
  }

  private void passNow(long term, long index) {
    try {
      machine.pass(term, index);
    } catch (Throwable t) {
      haltNode(
          "the state machine threw while advancing past entry " + index + " of term " + term, t);
      return;
    }
    passed(term, index);
    counters.entriesPassed.increment();
    snapshots.startIfDue(); // A replay ends with the new leader's first entry.
  }

  /**
   * Advances the applied position. Proposals at or before it that were not applied never will be.
   */
  private void passed(long term, long index) {
    lastApplied = new LogPosition(term, index);
    statePosition = lastApplied;
    for (ProposalSubmission s = unresolved.peek();
        s != null && indexOf(s) <= index;
        s = unresolved.peek()) {
      unresolved.remove();
      inFlight.remove(s.callId);
      s.proposal.overwritten();
    }
  }

  private static long indexOf(ProposalSubmission s) {
    return Objects.requireNonNull(s.position()).index();
  }

  // ---------------------------------------------------------------------------------------------------------------- snapshots

  /** See {@link ReplicatedStateMachine#canSnapshot}; on the loop. */
  boolean canSnapshot() {
    return machine.canSnapshot();
  }

  /** Starts a point-in-time snapshot at the last applied position; on the loop. */
  PendingSnapshot beginSnapshot() {
    return machine.beginSnapshot();
  }

  /** Loads the replica's own snapshot at startup; blocks until the loop runs it. */
  void restore(LogPosition position, InputStream snapshot) throws IOException {
    restoreOnLoop(this::restoreOrDefer, position, snapshot);
  }

  /**
   * Loads a snapshot from the leader; blocks until the loop runs it. A failure halts the replica
   * within the same task, because the state machine has dropped its old state.
   */
  void install(LogPosition position, InputStream snapshot) throws IOException {
    restoreOnLoop(this::restoreOrHalt, position, snapshot);
  }

  private void restoreOrHalt(LogPosition position, InputStream snapshot) throws IOException {
    try {
      restoreOrDefer(position, snapshot);
    } catch (IOException | RuntimeException | Error e) {
      haltNode("the leader's snapshot at entry " + position.index() + " cannot be loaded", e);
      throw e;
    }
  }

  private void restoreOrDefer(LogPosition position, InputStream snapshot) throws IOException {
    if (gate == null) {
      restoreNow(position, snapshot);
    } else {
      gate.restore(position, snapshot);
    }
  }

  /**
   * Submissions up to the snapshot's position stay unknown forever: the snapshot does not show
   * whether it includes them.
   */
  void restoreNow(LogPosition position, InputStream snapshot) throws IOException {
    machine.restore(position, snapshot);
    lastApplied = position;
    statePosition = position;
    snapshots.restored();
    while (!unresolved.isEmpty() && indexOf(unresolved.peek()) <= position.index()) {
      inFlight.remove(unresolved.remove().callId);
    }
  }

  private void restoreOnLoop(
      SnapshotFiles.Restorer restorer, LogPosition position, InputStream snapshot)
      throws IOException {
    try {
      loop.call(() -> {
        restorer.restore(position, snapshot);
        return null;
      });
    } catch (IOException | RuntimeException | Error e) {
      throw e;
    } catch (Exception e) {
      throw new IOException(e);
    }
  }

  // ------------------------------------------------------------------------------ memory

  /** Whether the state machine waits for memory; see {@link ApplyGate}. */
  boolean isPaused() {
    return gate != null && gate.isPaused();
  }

  @Override
  public boolean isShortOfMemory() {
    return gate != null && gate.isPausedForLong();
  }

  boolean lacksMemory() {
    return gate != null && gate.lacksMemory();
  }

  /** See {@link UnloadableState#bytes}; 0 if the state is always small. */
  long stateBytes() {
    return gate == null ? 0 : gate.bytes();
  }

  /** Like {@link #lastApplied}, but a state that is on disk keeps its position. */
  LogPosition statePosition() {
    return statePosition;
  }

  /** Called on the loop before the state is dropped. The node then sees an empty replica. */
  void dropped(LogPosition onDisk) {
    statePosition = onDisk;
    lastApplied = LogPosition.NONE;
  }

  /** Called on the loop when a pause has ended. */
  void resumed() {
    RaftServer.Division d = division;
    if (d != null) {
      ExecutionHooks.wakeUpdater(d);
    }
    if (isLeaderReady()) {
      leaderReady();
    }
  }

  /** Records the commit index in a leader's append. */
  void commitAnnounced(long index) {
    announcedCommitIndex = index;
  }

  /** See {@link ReplayTurns.Member#committedIndex}. */
  long announcedCommitIndex() {
    return hint.get() == null && announcedCommitIndex < 0
        ? -1
        : Math.max(announcedCommitIndex, committedIndex());
  }

  // --------------------------------------------------------------------------------------------------------------- leadership

  /**
   * Called by Ratis, under its lock, when it learns of a leader; the term is already the leader's.
   */
  void onLeaderChanged(RaftPeerId leader, long term) {
    LeaderHint newLeader = new LeaderHint(term, new NodeId(leader.toString()));
    hint.set(newLeader);
    skippedCampaigns.set(0);
    if (newLeader.node().equals(self)) {
      counters.elections.increment();
      hooks().elected(term);
    }
    post(this::reportLeader);
  }

  Backlog backlog() {
    return backlog;
  }

  /**
   * Counts a campaign that it would rather skip, and returns their number since the last leader.
   */
  int skipCampaign() {
    return skippedCampaigns.incrementAndGet();
  }

  /** Called once this replica leads and has applied an entry of its own term. */
  void leaderReady() {
    post(() -> {
      reportLeader();
      machine.leaderReady();
    });
  }

  /** Called when this replica loses leadership. */
  void leadershipLost() {
    counters.leadershipsLost.increment();
    post(this::reportLeader);
  }

  /** Clears the leader if Ratis has none: Ratis reports new leaders, but not their loss. */
  void forgetLostLeader() {
    RaftServer.Division d = division;
    LeaderHint known = hint.get();
    if (d != null
        && known != null
        && d.getInfo().getLeaderId() == null
        && hint.compareAndSet(known, null)) {
      post(this::reportLeader);
    }
  }

  private void reportLeader() {
    LeaderHint now = leader();
    boolean leading = now != null && now.node().equals(self) && isLeader();
    if (leading == reportedLeading && Objects.equals(now, reportedLeader)) {
      return;
    }
    reportedLeader = now;
    reportedLeading = leading;
    try {
      machine.leaderChanged(now, leading);
    } catch (Throwable t) {
      haltNode("the state machine threw when notified of leader " + now, t);
    }
  }

  @Override
  public long currentTerm() {
    RaftServer.Division d = division;
    return d == null ? -1 : d.getInfo().getCurrentTerm();
  }

  @Override
  public boolean isLeaderReady() {
    RaftServer.Division d = division;
    return d != null && !closing && !halted && d.getInfo().isLeaderReady() && !isPaused();
  }

  @Override
  public boolean isLeader() {
    RaftServer.Division d = division;
    return d != null && !closing && !halted && d.getInfo().isLeader();
  }

  @Override
  public long committedIndex() {
    RaftServer.Division d = division;
    return d == null ? -1 : d.getRaftLog().getLastCommittedIndex();
  }

  @Override
  public LogPosition lastApplied() {
    return lastApplied;
  }

  @Override
  public @Nullable LeaderHint leader() {
    RaftServer.Division d = division;
    LeaderHint known = hint.get();
    return d == null
            || known == null
            || d.getInfo().getLeaderId() == null
            || d.getInfo().getCurrentTerm() != known.term()
        ? null
        : known;
  }

  @Override
  @SuppressWarnings(
      "ReferenceEquality") // a configuration object never changes, and comparing two walks all
  // members
  public Voters voters() {
    RaftServer.Division d = division;
    if (d == null) {
      return new Voters(Set.of(), Set.of());
    }
    RaftConfiguration now = d.getRaftConf();
    VotersOf cached = voters;
    if (cached == null || cached.configuration != now) {
      cached =
          new VotersOf(
              now, new Voters(nodes(now.getCurrentPeers()), nodes(now.getPreviousPeers())));
      voters = cached;
    }
    return cached.voters;
  }

  private static Set<NodeId> nodes(Collection<RaftPeer> peers) {
    return peers.stream()
        .map(p -> new NodeId(p.getId().toString()))
        .collect(Collectors.toUnmodifiableSet());
  }

  @Override
  public int followersPersisted(long index) {
    RaftServer.Division d = division;
    if (d == null || !isLeader()) {
      return 0;
    }
    deferredFollowers.needAll(
        LinkedAppender.EAGER_COMMIT_DURATION); // The caller is waiting for the followers.
    Set<NodeId> current = voters().current();
    return (int)
        followers(d, d.getInfo().getRoleInfoProto()).stream()
            .filter(f -> f.matched() >= index && current.contains(f.node()))
            .count();
  }

  @Override
  public long matchIndex(NodeId follower) {
    RaftServer.Division d = division;
    return d == null
        ? -1
        : ((MatchIndexes) d.getInfo()).getMatchIndex(RaftPeerId.valueOf(follower.hex()));
  }

  @Override
  public long persistedIndex() {
    RaftServer.Division d = division;
    return d == null || closing || halted ? Long.MAX_VALUE : d.getRaftLog().getFlushIndex();
  }

  @Override
  public boolean mayHaveEntry(long afterIndex, Predicate<ByteBuffer> test) {
    RaftServer.Division d = division;
    return d == null || LogTail.mayHaveEntry((SegmentedRaftLog) d.getRaftLog(), afterIndex, test);
  }

  @Override
  public void recheckCommit() {
    RaftServer.Division d = division;
    if (d != null && !scheduler.scheduleCommit()) {
      ExecutionHooks.wakeCommitter(d);
    }
  }

  @Override
  public void sendCommitsEagerly(NodeId follower) {
    LinkedAppender appender = appenders.get(follower);
    if (appender != null) {
      deferredFollowers.needAll(LinkedAppender.EAGER_COMMIT_DURATION);
      appender.hurryCommits();
    }
  }

  @Override
  public void setBatchedApply(boolean enabled) {
    scheduler.setBatchedApply(enabled);
  }

  SnapshotTransfers snapshotTransfers() {
    return snapshotTransfers;
  }

  StagedSnapshots stagedSnapshots() {
    return stagedSnapshots;
  }

  /** The indexes of the snapshots to keep for followers. */
  Set<Long> snapshotsBeingSent() {
    return snapshotTransfers.snapshotIndexes();
  }

  /** Whether a follower is catching up from a snapshot. Never true while the disk is low. */
  boolean hasSnapshotTransfers() {
    return snapshotTransfers.firstIndexes().findAny().isPresent();
  }

  /** Returns the last index to purge, given what the archive and the followers need. */
  long purgeLimit(Path logDirectory, long snapshotIndex) {
    long retainedFrom = retention.getAsLong();
    retainedFromAtPurge = retainedFrom;
    long limit = Math.min(retainedFrom - 1, purgeLimitOfFollowers(logDirectory, snapshotIndex));
    assert limit <= snapshotIndex : limit + " is beyond the snapshot at " + snapshotIndex;
    lastPurgeLimit = limit;
    return limit;
  }

  /** Whether the archive has released entries that it kept the last purge from removing. */
  boolean hasReleasedEntries() {
    return retainedFromAtPurge <= snapshots.files().latestIndex()
        && retention.getAsLong() > retainedFromAtPurge;
  }

  /** See {@link LogRetention}. */
  private long purgeLimitOfFollowers(Path logDirectory, long snapshotIndex) {
    DiskSpace space = diskSpace;
    if (space == DiskSpace.LOW) {
      retentionBudget.release(group);
      return snapshotIndex;
    }
    long snapshotBytes = snapshots.files().latestBytes();
    long transfersLimit =
        LogRetention.purgeLimit(
            logDirectory,
            snapshotIndex,
            snapshotTransfers.firstIndexes(),
            Math.max(snapshotLogBytes, snapshotBytes));
    if (space == DiskSpace.NEARLY_LOW) {
      return retentionBudget.reserve(group, snapshotIndex, transfersLimit, snapshotIndex);
    }
    List<LogRetention.LastIndex> lagging =
        keepForFollowers
            ? appenders.values().stream().map(LinkedAppender::followerLastIndex).toList()
            : List.of();
    long limit =
        retentionBudget.reserve(
            group,
            snapshotIndex,
            transfersLimit,
            LogRetention.purgeLimitForLagging(
                logDirectory,
                snapshotIndex,
                lagging,
                snapshotBytes,
                retentionBudget.maxLaggingEntries()));
    RaftServer.Division d = division;
    long lastIndex = d == null ? snapshotIndex : d.getRaftLog().getNextIndex() - 1;
    return Math.min(
        limit,
        LogRetention.purgeLimitForRecent(
            logDirectory, lastIndex, preservedEntries, preservedBytes));
  }

  /** Whether the log has entries that only followers could need. */
  boolean retainsForFollowers() {
    return lastPurgeLimit < Math.min(snapshots.files().latestIndex(), retention.getAsLong() - 1);
  }

  boolean isNearlyLowOnDisk() {
    return diskSpace != DiskSpace.AMPLE;
  }

  /** Deletes dispensable snapshots at once, because a shard that rejects writes takes none. */
  void setDiskSpace(DiskSpace space) {
    boolean wasAmple = diskSpace == DiskSpace.AMPLE;
    diskSpace = space;
    boolean becameLow = snapshotTransfers.setLowOnDisk(space == DiskSpace.LOW);
    if (space == DiskSpace.AMPLE || isClosing()) {
      return;
    }
    if (wasAmple || becameLow) {
      snapshots.reporter().deleteObsolete(this);
    }
    try {
      stagedSnapshots.removeIdle();
    } catch (IOException e) {
      log.warn("cannot delete partly received snapshots: group={}", group, e);
    }
  }

  void appenderStarted(NodeId follower, LinkedAppender appender) {
    appenders.put(follower, appender);
    deferredFollowers.reset();
  }

  void appenderStopped(NodeId follower, LinkedAppender appender) {
    appenders.remove(follower, appender);
  }

  /** The leader's view of its followers; empty if this division is not the leader. */
  static List<GroupStatus.Follower> followers(RaftServer.Division d, RoleInfoProto role) {
    List<GroupStatus.Follower> followers = new ArrayList<>();
    if (role.hasLeaderInfo()) {
      MatchIndexes matched = (MatchIndexes) d.getInfo();
      for (ServerRpcProto info : role.getLeaderInfo().getFollowerInfoList()) {
        RaftPeerId id = RaftPeerId.valueOf(info.getId().getId());
        NodeId node = new NodeId(id.toString());
        LinkedAppender appender =
            d.getStateMachine() instanceof RatisStateMachine machine
                ? machine.replica().appenders.get(node)
                : null;
        followers.add(
            new GroupStatus.Follower(
                node,
                matched.getMatchIndex(id),
                info.getLastRpcElapsedTimeMs(),
                appender != null && appender.isFailing()));
      }
    }
    return followers;
  }

  @Override
  public void stepDown(String reason) {
    snapshots.reporter().stepDown(this, reason);
  }

  // --------------------------------------------------------------------------------------------------------------- life cycle

  RaftServer.@Nullable Division division() {
    return division;
  }

  /** Attaches the division once it and its log are open and can be queried. Idempotent. */
  void attach(RaftServer.Division d) {
    if (division == null) {
      division = d;
      post(this::reportLeader);
    }
  }

  /**
   * Marks the replica as closing deliberately, so that its division's shutdown does not halt the
   * node.
   */
  void closing() {
    closing = true;
  }

  boolean isClosing() {
    return closing;
  }

  /** Called when this node was removed from the group; Ratis has closed the division. */
  void memberRemoved() {
    log.info("this node was removed from a Raft group: group={}", group);
    removed = true;
    closing = true;
  }

  boolean isHalted() {
    return halted;
  }

  boolean isRemoved() {
    return removed;
  }

  void close() {
    closing = true;
    deferredFollowers.close();
    snapshots.close();
    loop.close();
    if (gate != null) {
      gate.close();
    }
  }

  /** Runs a task on the loop; false if the loop has stopped. */
  boolean post(Runnable task) {
    try {
      loop.execute(task);
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }

  /** Stops this replica and halts the process. */
  void haltNode(String reason, @Nullable Throwable cause) {
    halted = true;
    loop.stop();
    halt.halt(reason + ": group=" + group, cause);
  }

  private void taskFailed(Throwable t) {
    if (t instanceof Error) {
      haltNode("a fatal JVM error occurred on the state machine thread", t);
    } else {
      counters.loopTaskFailures.increment();
      log.error(
          "a task on a replica's state machine thread failed unexpectedly; the replica keeps"
              + " running: group={}. Report this as a bug, with the file from"
              + " `flotilla debug-bundle FILE`",
          group,
          t);
    }
  }
}
