package io.flotilla.node.raft;

import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicationHooks;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.Journal;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.node.raft.storage.StagedSnapshots;
import io.flotilla.node.raft.transport.AppenderOwner;
import io.flotilla.node.raft.transport.BootstrappingMembers;
import io.flotilla.node.raft.transport.DeferredFollowers;
import io.flotilla.node.raft.transport.InboundRpcQueue;
import io.flotilla.node.raft.transport.LeaderCompleteness;
import io.flotilla.node.raft.transport.LinkedAppender;
import io.flotilla.node.raft.transport.SnapshotTransfers;
import io.flotilla.statemachine.ids.NodeId;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ApplyPause;
import org.apache.ratis.server.impl.CommitHook;
import org.apache.ratis.server.impl.ElectionHooks;
import org.apache.ratis.server.impl.ExecutionHooks;
import org.apache.ratis.server.impl.PurgeLimit;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.segmented.SharedLogWriter;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.StateFiles;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts Ratis's state machine callbacks to calls on {@link Replica}.
 *
 * <p>Apply never throws, since that would close the group on every replica; an exception from the
 * state machine halts the process instead. Callbacks that Ratis makes under its lock never wait for
 * the loop, because a loop task may be waiting for that lock in propose.
 */
final class RatisStateMachine extends BaseStateMachine
    implements ElectionHooks.FirstTimeout,
        ElectionHooks.Abstention,
        ElectionHooks.Fence,
        ElectionHooks.FailureListener,
        ExecutionHooks.Scheduler,
        PurgeLimit,
        CommitHook,
        ApplyPause,
        InboundRpcQueue.AppendListener,
        SharedLogWriter.Provider,
        LeaderCompleteness.Source,
        StateFiles.Provider,
        StagedSnapshots.Provider,
        AppenderOwner {
  /** How much of the committed log may wait for the replica's loop. */
  private static final long MAX_QUEUED_BYTES = 4L << 20;

  /** A loop that has stopped must not hold Ratis's thread forever. */
  private static final long MAX_APPLY_WAIT_SECONDS = 60;

  private static final Logger log = LoggerFactory.getLogger(RatisStateMachine.class);

  private final Replica replica;
  private final GroupDirectory directory;
  private final SnapshotFiles files;
  private final Journal journal;
  private final KnownCommits knownCommits;
  private final StartupElectionTimeouts firstElections;
  private final LeaderYield leaderYield;

  /** Set before any event; its log opens only after {@link #initialize}. */
  private volatile RaftServer.@Nullable Division division;

  /** Bytes passed to the loop since it last caught up. Guarded by Ratis's apply lock. */
  private long queuedBytes;

  RatisStateMachine(
      Replica replica,
      GroupDirectory directory,
      SnapshotFiles files,
      Journal journal,
      KnownCommits knownCommits,
      StartupElectionTimeouts firstElections,
      LeaderYield leaderYield) {
    this.replica = replica;
    this.directory = directory;
    this.files = files;
    this.journal = journal;
    this.knownCommits = knownCommits;
    this.firstElections = firstElections;
    this.leaderYield = leaderYield;
  }

  Replica replica() {
    return replica;
  }

  @Override
  public KnownCommits knownCommits() {
    return knownCommits;
  }

  @Override
  public BootstrappingMembers newMembers() {
    return replica.newMembers();
  }

  @Override
  public DeferredFollowers deferredFollowers() {
    return replica.deferredFollowers();
  }

  @Override
  public SnapshotTransfers snapshotTransfers() {
    return replica.snapshotTransfers();
  }

  @Override
  public StagedSnapshots stagedSnapshots() {
    return replica.stagedSnapshots();
  }

  @Override
  public void snapshotSent() {
    replica.snapshots().reporter().deleteObsolete(replica);
  }

  @Override
  public void appenderStarted(NodeId follower, LinkedAppender appender) {
    replica.appenderStarted(follower, appender);
  }

  @Override
  public void appenderStopped(NodeId follower, LinkedAppender appender) {
    replica.appenderStopped(follower, appender);
  }

  @Override
  public void suspectDamagedFiles() {
    replica.snapshots().reporter().suspectDamagedFiles(replica);
  }

  @Override
  public void scheduleReply(Runnable task, Executor fallback) {
    replica.scheduler().scheduleReply(task, fallback);
  }

  @Override
  public boolean scheduleCommit() {
    return replica.scheduler().scheduleCommit();
  }

  @Override
  public long limitCommit(long term, long quorumIndex) {
    return replica.hooks().limitCommit(term, quorumIndex);
  }

  @Override
  public void beforeAppend(AppendEntriesRequestProto request) {
    replica.commitAnnounced(request.getLeaderCommit());
    ReplicationHooks hooks = replica.hooks();
    if (hooks.observesEntries()) {
      for (LogEntryProto entry : request.getEntriesList()) {
        if (entry.hasStateMachineLogEntry()) {
          hooks.received(
              request.getLeaderTerm(),
              entry.getIndex(),
              entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer());
        }
      }
    }
  }

  @Override
  public boolean isApplyPaused() {
    return replica.isPaused();
  }

  @Override
  public boolean scheduleApply() {
    return replica.scheduler().scheduleApply();
  }

  // --------------------------------------------------------------------------------------------------------------- life cycle

  @Override
  public void initialize(RaftServer server, RaftGroupId id, RaftStorage storage)
      throws IOException {
    getLifeCycle()
        .startAndTransition(
            () -> {
              super.initialize(server, id, storage);
              RaftServer.Division d = server.getDivision(id);
              directory.saveInitialMembers(d.getRaftConf());
              directory.marker().initialize();
              files.load(replica::restore);
              division = d;
            },
            IOException.class);
  }

  @Override
  public StateFiles openStateFiles() throws IOException {
    return directory.openStateFiles(replica::haltNode);
  }

  @Override
  public SharedLogWriter newSharedLogWriter(SharedLogWriter.Log raftLog) {
    return journal.newLog(directory, raftLog);
  }

  /**
   * Called before a received snapshot replaces the local ones. Runs under Ratis's lock, so it does
   * not wait for the loop.
   */
  @Override
  public void pause() {
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    try {
      directory.fileDeleter().linkAll(files.directory());
    } catch (IOException e) {
      log.warn(
          "cannot hard-link old snapshots for background deletion; Ratis deletes them"
              + " directly, which may delay installing the leader's snapshot: group={}",
          directory.group(),
          e);
    }
    files.beginInstall();
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  /** Loads the snapshot that was just installed. Runs on Ratis's apply thread. */
  @Override
  public void reinitialize() throws IOException {
    getLifeCycle()
        .startAndTransition(
            () -> {
              files.endInstall();
              files.load(replica::install);
              replica.snapshots().installed();
            },
            IOException.class);
  }

  @Override
  public void close() {
    getLifeCycle().checkStateAndClose();
  }

  // -------------------------------------------------------------------------------------------------------------------- write

  @Override
  public TransactionContext startTransaction(RaftClientRequest request) {
    Message message = request.getMessage();
    return TransactionContext.newBuilder()
        .setStateMachine(this)
        .setClientRequest(request)
        .setLogData(message.getContent())
        .setStateMachineContext(message)
        .build();
  }

  @Override
  public TransactionContext preAppendTransaction(TransactionContext transaction) {
    if (transaction.getStateMachineContext() instanceof ProposalSubmission submission) {
      replica.appending(submission, Objects.requireNonNull(replica.division()));
    }
    return transaction;
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    LogEntryProto entry = Objects.requireNonNull(transaction.getLogEntry());
    CompletableFuture<Message> applied = replica.apply(entry);
    queuedBytes = applied.isDone() ? 0 : queuedBytes + entry.getSerializedSize();
    if (queuedBytes > MAX_QUEUED_BYTES) {
      awaitApplied(applied);
      queuedBytes = 0;
    }
    return applied;
  }

  /**
   * Applies backpressure to Ratis, which would otherwise read the whole log into a slower loop's
   * queue.
   */
  private static void awaitApplied(CompletableFuture<Message> applied) {
    try {
      applied.get(MAX_APPLY_WAIT_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (CancellationException | ExecutionException | TimeoutException e) {
      // Ratis gets the outcome from the returned future.
    }
  }

  // ------------------------------------------------------------------------------------------------------------------- events

  @Override
  public Optional<Duration> firstElectionTimeout() {
    return firstElections.timeout(directory.group());
  }

  @Override
  public boolean abstains(long leaderlessMillis) {
    return leaderYield.abstains(replica, leaderlessMillis);
  }

  @Override
  public boolean mayLead(long lastIndex) throws IOException {
    return lastIndex >= directory.rejoinFence().index();
  }

  @Override
  public void electionFailed(Throwable cause, boolean recovered) {
    if (recovered) {
      log.error(
          "an election failed, retrying after the election timeout: group={}",
          replica.group(),
          cause);
    } else {
      replica.haltNode("a replica cannot change its role after an election", cause);
    }
  }

  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    replica.pass(term, index);
  }

  @Override
  public void notifyLeaderChanged(RaftGroupMemberId member, @Nullable RaftPeerId leader) {
    RaftServer.Division d = division;
    if (leader != null && d != null) {
      replica.attach(d);
      replica.onLeaderChanged(leader, d.getInfo().getCurrentTerm());
    }
  }

  @Override
  public void notifyLeaderReady() {
    replica.leaderReady();
  }

  @Override
  public void notifyNotLeader(Collection<TransactionContext> pending) {
    replica.leadershipLost();
  }

  @Override
  public void notifyLogFailed(@Nullable Throwable cause, @Nullable LogEntryProto entry) {
    replica.haltNode("the Raft log cannot be written", cause);
  }

  @Override
  public void notifyServerShutdown(@Nullable RoleInfoProto role, boolean allGroups) {
    if (!allGroups) {
      replica.memberRemoved();
    }
  }

  /**
   * Lowers the durability marker before Ratis truncates entries that conflict with a new leader's.
   */
  @Override
  public CompletableFuture<Void> truncate(long index) {
    try {
      directory.marker().lowerTo(index - 1);
      return CompletableFuture.completedFuture(null);
    } catch (UncheckedIOException e) {
      replica.haltNode("the last fsynced log index cannot be recorded on disk", e);
      throw e;
    }
  }

  // ---------------------------------------------------------------------------------------------------------------- snapshots

  /** Returns the index of the latest durable snapshot, up to which the log may be purged. */
  @Override
  public long takeSnapshot() {
    return files.adopt();
  }

  @Override
  public long purgeLimit(long snapshotIndex) {
    return replica.purgeLimit(directory.log(), snapshotIndex);
  }

  @Override
  public @Nullable SnapshotInfo getLatestSnapshot() {
    return files.latest();
  }

  @Override
  public TermIndex getLastAppliedTermIndex() {
    // The base class calls this before this object is fully constructed.
    LogPosition p = replica == null ? LogPosition.NONE : replica.statePosition();
    return p.index() < 0 ? TermIndex.INITIAL_VALUE : TermIndex.valueOf(p.term(), p.index());
  }

  @Override
  public StateMachineStorage getStateMachineStorage() {
    return new StateMachineStorage() {
      @Override
      public void init(RaftStorage storage) {}

      @Override
      public @Nullable SnapshotInfo getLatestSnapshot() {
        return files.latest();
      }

      @Override
      public void format() {}

      @Override
      public void cleanupOldSnapshots(SnapshotRetentionPolicy policy) {
        // Deleting a file takes a millisecond per megabyte (measured) and this is the apply thread,
        // so RaftHost deletes old snapshots.
      }

      @Override
      public File getSnapshotDir() {
        return files.directory().toFile();
      }

      @Override
      public File getTmpDir() {
        return files.incomingDirectory().toFile();
      }
    };
  }
}
