package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.consensus.ReplicationHooks;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.consensus.UnloadableState;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.ShardSize;
import io.flotilla.node.shard.lease.ShardLeases;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.ReplicaProgress;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.node.timing.Ticks;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.apply.BatchItemListener;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.apply.EntryResult;
import io.flotilla.statemachine.apply.LockChecks;
import io.flotilla.statemachine.apply.LockFootprint;
import io.flotilla.statemachine.apply.ServedSlots;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A shard's replica on this node. Connects the state machine to the log that drives it and to the
 * connections that query it.
 *
 * <p>The state machine is accessed only on the shard loop: by {@link #apply} and the other log
 * callbacks, by the {@link ShardReader}, and by snapshot steps.
 */
public final class ShardReplica implements ReplicatedStateMachine, LocalShard {
  private static final Logger logger = LoggerFactory.getLogger(ShardReplica.class);

  /** Bytes that a CHECK digests per task on the loop: about 100 µs. */
  private static final int CHECK_STEP_BYTES = 64 * 1024;

  /**
   * No slots are imported for this long after FLUSHALL: the client has yet to flush the other
   * nodes, and their keys must not escape by migrating here.
   */
  private static final long AFTER_FLUSH_MILLIS = 1000;

  /** How often the replies kept for forwarded commands are aged. */
  private static final Duration AGING_INTERVAL = Duration.ofSeconds(1);

  final ConnectionLoop home;
  final LeaderClock clock;
  final ShardEventPublisher events;
  final ShardEvictor evictor;
  final ReplyRecording recording;
  final ChunkedCommandSender chunkSender;
  final ShardLeases leases;
  final ShardResidency residency;
  final ReplicaReservations reservations;
  private final WriteThrottle writeThrottle;

  private final LocalShards node;
  private final ShardLog log;
  private final ShardLoop loop;
  private final Consumer<ConsistencyCheckResult> checkResults;
  private final ShardStateMachine machine;
  private final ProposalSettings settings;
  private final ProposalCounters counters;
  private final ShardProposer proposer;
  private final ShardSweeper sweeper;
  private final ClockReset clockReset;
  private final BooleanSupplier isOnlyVoter;
  private final SlotFreezer freezer;
  private final ShardReader reader;
  private final ReadIndexCoordinator rounds;
  private final ReadIndexCoordinator.Queue queue;
  private final ReplicaReads replicaReads;
  private final ReplicaCopies copies;
  private final ChangeLogs.Log changeLog;
  private final LocalReader localReader;

  private final BlockedRequests blocked;

  private final Backpressure backpressure;
  private final ReplicaProgress.Local progress;
  private final ConcurrentMap<ConnectionLoop, LoopBatcher> batchers = new ConcurrentHashMap<>();
  final LongAdder requests = new LongAdder();

  // Accessed only on the loop.
  private boolean leading;
  private boolean appliedOwnBatch;
  private long ledTerm = -1; // last term this process led; it proposed all of that term's entries

  private volatile boolean checking; // read from any thread
  private long ledUntilNanos;
  private long lastCheck;
  private long sweptNanos;
  private long agedNanos; // home loop only
  private volatile boolean keepsReplies;
  private volatile boolean hasLocks;
  private volatile boolean hasHeldKeys;
  private volatile boolean hasOpenTransactions;
  private volatile ServedSlots slots = ServedSlots.NONE;
  private volatile ArchiveState archiveState = ArchiveState.getDefaultInstance();
  private volatile ShardFeatures features = new ShardFeatures(FeatureLevel.FIRST);

  ShardReplica(
      LocalShards node,
      ShardLog log,
      ShardLoop loop,
      CommandTable table,
      long groupSeed,
      Consumer<ConsistencyCheckResult> checks,
      ReadIndexCoordinator rounds) {
    this.node = node;
    this.log = log;
    this.loop = loop;
    this.home = node.home;
    this.settings = node.settings;
    this.counters = node.counters;
    this.rounds = rounds;
    this.isOnlyVoter = () -> log.voters().current().size() == 1;
    this.writeThrottle = new WriteThrottle(home, node.clocks.nanoTime(), settings);
    this.checkResults = checks;
    this.recording = new ReplyRecording(table);
    this.progress = node.progress().open(log);
    this.machine =
        new ShardStateMachine(
            table,
            groupSeed,
            check -> {
              checking = false;
              checks.accept(check);
            });
    machine.setChunkQueues(node::newChunkQueue);
    this.clock =
        new LeaderClock(
            node.clocks.nanoTime(),
            () -> node.majority.nowMillis(),
            this::knowsTime,
            log::currentTerm,
            ahead ->
                logger.warn(
                    "the shard's clock for key expiration differs from the cluster's time,"
                        + " adjusting it gradually: group={} aheadMillis={} (negative: behind)."
                        + " See docs/troubleshooting.md#a-clock-is-off",
                    log.group(),
                    ahead));
    this.backpressure =
        new Backpressure(
            settings.queuedBytesLow(),
            settings.queuedBytesHigh(),
            settings.queuedBytesMax(),
            () ->
                batchers.values().forEach(batcher -> batcher.loop.execute(batcher::resumeReading)));
    this.proposer =
        new ShardProposer(
            this,
            log,
            settings,
            node::entryBytesMax,
            node.clocks,
            counters,
            backpressure,
            node.gate);
    this.chunkSender = new ChunkedCommandSender(this, node);
    this.evictor = new ShardEvictor(this, machine, proposer, node);

    this.sweeper = new ShardSweeper(this, machine, node);
    this.clockReset = new ClockReset(this, machine);
    this.freezer = new SlotFreezer(this, loop, machine, node.clocks.nanoTime());
    this.blocked = new BlockedRequests(new Withdrawals(proposer::propose, machine::featureLevel));
    machine.effects().setListener(blocked::onEffect);
    this.events =
        new ShardEventPublisher(log.group(), machine, node.subscribers, node.caches, blocked::find);
    this.reservations =
        new ReplicaReservations(machine, blocked, recording, events.subscriberCounter, node);
    events.setScriptCallListener(node.scriptCallListener);
    events.onLocalScript = new ScriptReplicator(this, machine)::propose;
    machine.observer(events);

    machine.transactions().limitGrowth(this::evaluationBudget);

    machine
        .transactions()
        .limitEffects(
            () -> Math.min(chunkSender.commandBytesMax(), node.heap().bytes(HeapShare.EFFECTS)));
    this.agedNanos = node.clocks.nanoTime().getAsLong();
    this.reader = new ShardReader(this, loop, machine, node);
    this.residency = new ShardResidency(this, machine, reader, node);
    this.queue = new ReadIndexCoordinator.Queue(log, reader, settings);
    this.changeLog = node.changeLogs().open(log.group());
    this.copies = new ReplicaCopies(loop, machine, progress);
    this.leases =
        new ShardLeases(
            node.leases(),
            log,
            table,
            callback -> rounds.requestReadIndex(queue, callback),
            clock::nowMillis,
            progress);
    this.localReader = new LocalReader(this, loop, machine, table, node.leases());
    this.replicaReads =
        new ReplicaReads(
            log,
            reader,
            rounds,
            queue,
            node.peers,
            node.incarnation,
            node::nextRequestNumber,
            node.clocks,
            settings,
            counters);
  }

  // ------------------------------------------------------------------------------ connections

  @Override
  public GroupId group() {
    return log.group();
  }

  @Override
  public Strand strand(ConnectionLoop connectionLoop, ConnectionListener listener) {
    return strand(connectionLoop, listener, null);
  }

  /**
   * Creates the strand of a forwarded run.
   *
   * @param term may confirm the reads that the caller submits in this pass of its loop
   */
  public Strand strand(
      ConnectionLoop connectionLoop, ConnectionListener listener, @Nullable OriginTerm term) {
    ShardStrand strand =
        new ShardStrand(
            batchers.computeIfAbsent(connectionLoop, l -> new LoopBatcher(this, l)), listener);
    strand.originTerm = term;
    return strand;
  }

  /**
   * Samples the term to send with reads that this node forwards. It is {@link OriginTerm#NONE}
   * while the leader may be too old to decode it.
   */
  public long originTerm() {
    return features.supportsOriginTerms()
        ? Math.max(log.currentTerm(), OriginTerm.NONE)
        : OriginTerm.NONE;
  }

  @Override
  public boolean isLeading() {
    return log.isLeaderReady() && knowsTime();
  }

  /** See {@link MajorityClock#isKnown}. Thread-safe. */
  public boolean knowsTime() {
    return node.majority.isKnown(isOnlyVoter);
  }

  /** How far the shard's clock is ahead of the cluster's time; 0 on a follower. Thread-safe. */
  public long clockAheadMillis() {
    return log.isLeader() ? clock.aheadMillis() : 0;
  }

  /** Sets the shard's clock to the cluster's time. Thread-safe; fails like {@link #propose}. */
  @SuppressWarnings("FutureReturnValueIgnored") // The inner future is unwrapped and returned.
  public CompletableFuture<LogPosition> resetClock() {
    return onLoop(now -> clockReset.start()).thenCompose(outcome -> outcome);
  }

  /**
   * Whether this replica is the leader and has applied all entries of earlier leaders. Called on
   * the loop.
   */
  boolean leadsWithAllApplied() {
    return leading && machine.appliedTerm() == log.currentTerm();
  }

  /** Whether the log last reported this replica as the leader. Called on the loop. */
  boolean leadsOnLoop() {
    return leading;
  }

  @Override
  public ServedSlots slots() {
    return slots;
  }

  /** The features as of the last applied entry. Thread-safe. */
  public ShardFeatures features() {
    return features;
  }

  /** The node's monotonic clock. Thread-safe. */
  public long nanoTime() {
    return node.clocks.nanoTime().getAsLong();
  }

  /**
   * Commits a slot migration step and returns the shard's resulting status. Thread-safe; fails like
   * {@link #propose}.
   */
  public CompletableFuture<MoveStanding> commitMoveStep(MoveStep step) {
    return (step.hasFreeze()
            ? freezer.freeze(step)
            : propose(timestamp -> new LogEntry.Move(timestamp, step)))
        .thenCompose(applied ->
            step.hasCopy() && !step.getCopy().getFrozen()
                ? writeThrottle.delay(applied)
                : CompletableFuture.completedFuture(applied))
        .thenCompose(applied ->
            onLoop(now ->
                step.hasOpen()
                        && Math.abs(now.replicatedTimeMillis() - events.flushedMillis)
                            < AFTER_FLUSH_MILLIS
                    ? MoveStanding.getDefaultInstance()
                    : now.moves().status(step.getNumber())));
  }

  /**
   * Registers a node's process as a sender of forwarded commands and returns its ID, which is 0 if
   * the shard's feature level is too low. Thread-safe; fails like {@link #propose}.
   */
  public CompletableFuture<Long> openSender(NodeId sender, long incarnation) {
    return onLoop(ShardStateMachine::featureLevel)
        .thenCompose(level ->
            level < FeatureLevel.PLAIN_CLIENTS
                ? CompletableFuture.completedFuture(0L)
                : propose(timestamp -> new LogEntry.OpenSender(timestamp, sender, incarnation))
                    .thenCompose(applied -> onLoop(now -> now.senderId(sender, incarnation))));
  }

  private void publishKeys() {
    if (!hasHeldKeys && machine.keys() > 0) {
      hasHeldKeys = true;
    }
  }

  /** Whether it has caught up, and has had no key since it was opened. Thread-safe. */
  public boolean isUnused() {
    return !hasHeldKeys && hasCaughtUp();
  }

  /** Publishes the state machine's served slots and feature level to other threads. */
  private void publish() {
    publishKeys();
    features = new ShardFeatures(machine.featureLevel());
    archiveState = machine.archiveState();
    recording.update(machine);
    leases.configure(machine.leaseReads());
    ServedSlots before = slots;
    slots = machine.moves().served();
    if (slots.served().size() < before.served().size()) {
      events.invalidateCaches(leading); // before another shard can change keys read here
    }
    if (!slots.equals(before)) {
      node.slotsChanged.run();
    }
  }

  /** The shard's progress in the archive, as of the last entry that changed it. Thread-safe. */
  public ArchiveState archiveState() {
    return archiveState;
  }

  /** The replica's memory usage. */
  public ShardSize size() {
    return evictor;
  }

  /** The requests that this replica has accepted from clients, directly or forwarded. */
  public long requests() {
    return requests.sum();
  }

  /** Whether it has locks or commit records of transactions across shards. Thread-safe. */
  public boolean hasOpenTransactions() {
    return hasOpenTransactions;
  }

  /** Whether an eviction entry is in flight. */
  public boolean isEvicting() {
    return evictor.isEvicting();
  }

  /** Whether this replica is computing a digest. */
  public boolean isChecking() {
    return checking;
  }

  @Override
  public long term() {
    return log.currentTerm();
  }

  @Override
  public int replicasPersisted(long index) {
    int promised = index > 0 ? log.voters().current().size() / 2 : 0;
    return Math.max(promised, log.followersPersisted(index));
  }

  @Override
  public int replicasApplied(long index) {
    return progress.othersApplied(index);
  }

  @Override
  public boolean hasCaughtUp() {
    return progress.hasCaughtUp();
  }

  @Override
  public void expectReplicaReads() {
    progress.read();
  }

  @Override
  public @Nullable LeaderHint leader() {
    return log.leader();
  }

  @Override
  public long blockedBytes() {
    return blocked.bytes();
  }

  /** Makes it apply each entry as soon as that is committed, for a few seconds. Thread-safe. */
  public void expectChangeReads() {
    progress.readBriefly();
  }

  /** The source of copies of its keys. */
  public ReplicaCopies copies() {
    return copies;
  }

  public WriteThrottle writeThrottle() {
    return writeThrottle;
  }

  public LocalReader localReader() {
    return localReader;
  }

  @Override
  public UnloadableState unloadableState() {
    return residency;
  }

  @Override
  public ReplicationHooks hooks() {
    return leases;
  }

  /** See {@link Strand#withdraw}. */
  void withdraw(Request request) {
    request.withdrawn = true;
    if (request.timeoutReply != null) {
      proposer.onWokenWithdrawn();
    }
    executeIfOpen(() -> blocked.withdraw(request));
  }

  void submitWrites(BatchSlice slice) {
    if (tryReserve(slice)) {
      proposer.submit(slice);
    }
  }

  void submitReads(BatchSlice slice) {
    if (tryReserve(slice)) {
      onHome(() -> rounds.read(queue, slice));
    }
  }

  void submitReplicaReads(BatchSlice slice) {
    progress.read();
    if (tryReserve(slice)) {
      onHome(() -> replicaReads.read(slice));
    }
  }

  void submitStaleReads(BatchSlice slice) {
    progress.read();
    if (tryReserve(slice)) {
      readWithoutRound(slice, ReadBatch.ANY_INDEX, false);
    }
  }

  OriginConfirmedReads beginConfirmedReads(LoopBatcher batcher) {
    return new OriginConfirmedReads(batcher, log);
  }

  void submitConfirmedReads(OriginConfirmedReads reads) {
    if (tryReserve(reads.slice)) {
      counters.confirmedByOrigin(reads.slice.count);
      readWithoutRound(reads.slice, reads.readIndex(), true);
    }
  }

  void submitLeaseReads(BatchSlice slice, long readIndex) {
    if (tryReserve(slice)) {
      node.leases().localReads().add(slice.count);
      readWithoutRound(slice, readIndex, true);
    }
  }

  private void readWithoutRound(BatchSlice slice, long readIndex, boolean byLeaderTime) {
    long deadlineNanos = node.clocks.nanoTime().getAsLong() + settings.readDeadlineNanos();
    reader.read(new ReadBatch(List.of(slice), readIndex, deadlineNanos, byLeaderTime));
  }

  private void onHome(Runnable task) {
    if (home.isOnLoop()) {
      task.run();
    } else {
      home.execute(task);
    }
  }

  /** Rejects and removes the requests that do not fit. Returns whether any remain. */
  private boolean tryReserve(BatchSlice slice) {
    if (!knowsTime() && log.isLeader()) {
      slice.bytes = 0;
      slice.setOutcome(new Failure.NotReady("it waits for the nodes' clocks to agree"));
      slice.deliver();
      return false;
    }
    if (backpressure.tryReserve(slice.bytes)) {
      requests.add(slice.count);
      return true;
    }
    BatchSlice rejected = slice.removeAllWithoutPriority();
    backpressure.reserve(slice.bytes);
    requests.add(slice.count);
    counters.overloaded(rejected.count);
    rejected.bytes = 0;
    rejected.setOutcome(
        new Failure.Overloaded(
            "more than " + settings.queuedBytesMax() + " bytes are queued for this shard"));
    rejected.deliver();
    return slice.count > 0;
  }

  /** Called on the connections' loop after the replies to a slice have been written. */
  void served(Request.Kind kind, boolean inWriteBatch) {
    if (inWriteBatch) {
      proposer.served();
    } else if (kind == Request.Kind.READ && home.isOnLoop()) {
      rounds.served();
    }
  }

  /**
   * Ends the wait for the writes that this replica proposed before it lost leadership. With a
   * stalled disk it cannot learn their outcome. Thread-safe.
   */
  public void expireWritesIfDeposed() {
    if (!log.isLeader()) {
      proposer.expirePending();
    }
  }

  void released(BatchSlice slice) {
    backpressure.release(slice.bytes);
  }

  /** The bytes of the requests that count toward the shard's backpressure. */
  long queuedBytes() {
    return backpressure.bytes();
  }

  boolean hasBackpressure() {
    return backpressure.isActive();
  }

  // ------------------------------------------------------------------------------ locks

  /** Whether a transaction across shards held locks after the last entry. Thread-safe. */
  boolean hasLocks() {
    return hasLocks;
  }

  /** Called on the loop. */
  LockChecks locks() {
    return machine.locks();
  }

  LockWaitMemory lockWaitMemory() {
    return node.lockWaitMemory;
  }

  /** See {@link LockWaits#claim}. Thread-safe. */
  long claimKeys(LockFootprint keys, boolean first) {
    return proposer.claimKeys(keys, first);
  }

  void releaseClaim(long ticket) {
    proposer.releaseClaim(ticket);
  }

  private void publishLocks() {
    if (hasLocks == machine.locks().isEmpty()) {
      hasLocks = !machine.locks().isEmpty();
    }
  }

  // ------------------------------------------------------------------------------ proposals

  /** The next batch's timestamp, in whole milliseconds below feature level 4. */
  long batchTimeMicros() {
    return features.hasMicros() ? clock.nowMicros() : clock.nowMillis() * 1000;
  }

  /** Whether this node limits batches at all. */
  boolean isLimited() {
    return !node.budgets.equals(EntryBudgets.UNLIMITED);
  }

  /** The budget of the next batch. */
  EntryBudget budget() {
    return node.budgets.forBatch(group());
  }

  boolean isOverMaxmemory() {
    return node.memoryQuotas.isFull();
  }

  /** An evaluation may run in the middle of an entry, whose growth is not published yet. */
  private EntryBudget evaluationBudget() {
    evictor.measureData();
    return budget();
  }

  /** Selects the requests of a batch for the next entry. Called on the loop. */
  BatchAdmission admit(WriteBatch batch) {
    events.begin(false);
    return batch.mayNeedReplies
        ? recording.record(
            batch,
            events.subscriberCounter,
            machine.recorder(budget(), batchTimeMicros(), node.entryBytesMax() - batch.entryBytes))
        : BatchAdmission.of(batch, machine.estimate(budget()));
  }

  /** Runs a task asynchronously on the loop. Returns false if the replica is closing. */
  boolean tryExecute(Runnable task) {
    try {
      loop.execute(task);
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }

  BatchId nextBatchId() {
    return node.nextBatchId();
  }

  void propose(ControlProposal control) {
    proposer.propose(control);
  }

  /**
   * Proposes an internal entry. Thread-safe.
   *
   * @param factory builds the entry from the leader's time
   * @return the entry's position once it is applied locally. Completes on the shard loop, so
   *     dependent stages must not block; fails with {@link ProposalException}
   */
  public CompletableFuture<LogPosition> propose(LongFunction<LogEntry> factory) {
    FutureProposal proposal = new FutureProposal(factory);
    proposer.propose(proposal);
    return proposal.outcome;
  }

  /**
   * Briefly pauses client writes: none is proposed until {@link #checkAndResume} is called or the
   * pause times out. Thread-safe.
   *
   * @param id identifies the pause; must not be 0
   * @return the term in which this replica leads; −1 if it is not the leader or another pause is
   *     active
   */
  public long pauseWrites(long id, long timeoutNanos) {
    long term = log.currentTerm();
    return log.isLeaderReady()
            && proposer.pauseWrites(id, timeoutNanos)
            && log.currentTerm() == term
        ? term
        : -1;
  }

  /**
   * Ends the write pause with a CHECK entry ahead of all queued writes. If its position has the
   * term of the pause, no other leader can have accepted a write since.
   *
   * @return the same as {@link #propose}; also fails if the pause had already ended
   */
  public CompletableFuture<LogPosition> checkAndResume(long id) {
    FutureProposal proposal = new FutureProposal(timestamp -> new LogEntry.Check(timestamp, id));
    if (!proposer.proposeAndResume(id, proposal)) {
      proposal.failed(new Failure.NotReady("the write pause had already ended"));
    }
    return proposal.outcome;
  }

  /** Whether this is the last CHECK entry that was applied. Called on the shard loop. */
  public boolean isAtCheck(long checkId) {
    return lastCheck == checkId;
  }

  /** An internal entry whose outcome completes a future. */
  private static final class FutureProposal extends ControlProposal {
    private final LongFunction<LogEntry> factory;
    final CompletableFuture<LogPosition> outcome = new CompletableFuture<>();

    FutureProposal(LongFunction<LogEntry> factory) {
      this.factory = factory;
    }

    @Override
    LogEntry createEntry(long timestampMillis) {
      return factory.apply(timestampMillis);
    }

    @Override
    void applied(LogPosition position) {
      outcome.complete(position);
    }

    @Override
    void failed(Failure cause) {
      outcome.completeExceptionally(new ProposalException("the entry was not applied", cause));
    }
  }

  // ------------------------------------------------------------------------------ log callbacks

  @Override
  public void apply(long term, long index, ByteBuffer bytes, @Nullable Proposal own) {
    events.begin(own != null || term == ledTerm);
    machine.repliesNeeded(blocked.bytes() > 0);
    reservations.limit();
    changeLog.beforeEntry(index, machine.changes());
    switch (own) {
      case WriteBatch batch -> apply(term, index, batch);
      case ControlProposal control -> {
        applyControl(term, index, control.sealedEntry());
        control.applied(new LogPosition(term, index));
      }
      case null, default -> {
        LogEntry entry = EntryCodec.decode(bytes);
        WriteBatch batch = entry instanceof LogEntry.Batch other ? ownBatch(other.id()) : null;
        if (batch != null) {
          apply(term, index, batch);
        } else {
          applyControl(term, index, entry);
        }
      }
    }
    updateClock();
    changeLog.afterEntry(index, machine.changes());
    events.end();
    if (!keepsReplies && machine.keptReplies().bytes() > 0) {
      keepsReplies = true;
    }
    if (hasOpenTransactions != machine.transactions().hasOpen()) {
      hasOpenTransactions = machine.transactions().hasOpen();
    }
    machine.effects().release();
    reservations.update();
    List<Request> woken = blocked.takeDeferred();
    if (!woken.isEmpty()) {
      proposer.requeueWoken(woken);
    }
    reader.resumeUnlocked(false);
    freezer.retry();
    proposer.reviewLockWaits();
    if (appliedOwnBatch || !woken.isEmpty()) {
      appliedOwnBatch = false;
      proposer.propose();
    }
    reader.applied();
    copies.applied();
  }

  /**
   * Applying a batch may also serve blocked clients, notify subscribers and caches, run reads, feed
   * a scan or start evicting.
   */
  @Override
  public int applyCost(Proposal own) {
    return own instanceof WriteBatch batch
            && blocked.bytes() == 0
            && !events.hasListeners()
            && !reader.awaitsEntry()
            && !machine.hasWork()
            && !machine.moves().isExporting()
            && !machine.mayHideFields(clock.nowMillis())
            && !evictor.canEvict()
        ? ApplyCost.of(batch)
        : UNBOUNDED_COST;
  }

  private void apply(long term, long index, WriteBatch batch) {
    appliedOwnBatch = true;
    machine.repliesNeeded(true);
    machine.limitBatchReads(node.budgets.readBytes());
    BatchItemListener timer = CommandTimer.of(node.clocks.nanoTime(), batch.slices);
    events.begin(batch::request);
    machine.countLoggedReads(true);
    EntryResult result = machine.apply(term, index, batch.batch(), timer);
    machine.countLoggedReads(false);
    batch.index = index;
    publishLocks();
    publishKeys();
    chunkSender.onApplied(machine);
    evictor.checkMemory(); // before the replies and the next batch are sent
    evictor.checkLocks(batch.budget);
    boolean repliesDelivered = proposer.applied(batch, result);
    if (result.newWaiters() > 0) {
      blocked.add(batch, result.replies(), !repliesDelivered);
    }
  }

  private void applyControl(long term, long index, LogEntry entry) {
    EntryBudget budget = entry instanceof LogEntry.Batch batch ? batch.budget() : null;
    switch (entry) {
      case LogEntry.Sweep sweep -> applyTimed(term, index, sweep, counters.sweeps());
      case LogEntry.Evict evict -> {
        long before = machine.evictedKeys();
        applyTimed(term, index, evict, counters.evictions());
        counters.evicted(leading ? machine.evictedKeys() - before : 0);
      }
      default -> machine.apply(term, index, entry);
    }
    publishLocks();
    publishKeys();
    chunkSender.onApplied(machine);
    evictor.checkMemory();
    evictor.checkLocks(budget);
    if (entry instanceof LogEntry.Move
        || entry instanceof LogEntry.Own
        || entry instanceof LogEntry.Libraries
        || entry instanceof LogEntry.Settle
        || entry instanceof LogEntry.Unpack
        || entry instanceof LogEntry.Raise) {
      publish();
    }
    if (entry instanceof LogEntry.Archived) {
      archiveState = machine.archiveState();
    }
    if (entry instanceof LogEntry.Check check) {
      if (checking) {
        checkResults.accept(ConsistencyCheckResult.canceled(lastCheck));
      } else {
        checking = true;
        loop.execute(this::stepCheck);
      }
      lastCheck = check.checkId();
    }
  }

  private void applyTimed(long term, long index, LogEntry entry, DurationHistogram durations) {
    long startNanos = node.clocks.nanoTime().getAsLong();
    machine.apply(term, index, entry);
    durations.record(node.clocks.nanoTime().getAsLong() - startNanos);
  }

  private @Nullable WriteBatch ownBatch(BatchId id) {
    return id.incarnation() == node.incarnation && id.node().equals(log.self())
        ? proposer.pending(id.number())
        : null;
  }

  private void stepCheck() {
    long startNanos = node.clocks.nanoTime().getAsLong();
    if (!checking || !machine.step(CHECK_STEP_BYTES)) {
      return;
    }
    long pauseNanos = node.checkPacer.pauseAfter(startNanos, node.clocks.nanoTime().getAsLong());
    if (pauseNanos == 0) {
      executeIfOpen(this::stepCheck);
    } else {
      home.schedule(() -> executeIfOpen(this::stepCheck), pauseNanos);
    }
  }

  void executeIfOpen(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The replica is closing, so the task is no longer needed.
      return;
    }
  }

  @Override
  public void pass(long term, long index) {
    machine.skip(term, index);
    updateClock();
    changeLog.passed(index);
    chunkSender.onApplied(machine);
    machine.effects().release();
    reader.applied();
    copies.applied();
  }

  private void updateClock() {
    if (log.isLeader()) {
      clock.applied(machine.appliedTerm(), machine.replicatedTimeMillis());
    }
  }

  @Override
  public void leaderChanged(@Nullable LeaderHint leader, boolean selfIsLeader) {
    if (selfIsLeader && !leading) {
      updateClock();
      proposer.leadershipGained();
    }
    boolean lost = leading && !selfIsLeader;
    if (lost || leader == null) {
      events.invalidateCaches(lost);
    } else if (selfIsLeader) {
      ledTerm = leader.term();
    }
    leading = selfIsLeader;
    if (lost) {
      ledUntilNanos = node.clocks.nanoTime().getAsLong();
      proposer.leadershipLost();
    }
  }

  /**
   * The current time for reads that were confirmed while this replica was the leader. It keeps
   * advancing after leadership is lost, because those reads must not see keys that had expired when
   * they were issued. Called on the loop.
   */
  public long readersNowMillis() {
    return clock.nowMillis();
  }

  /** Called on the loop before a read runs. */
  void onReadStarted(Request read) {
    events.onReadStarted(read);
  }

  /**
   * Called on the loop after a read has run. A read that outlived the leadership must not stay in a
   * client's cache.
   */
  void onReadFinished(Request read, @Nullable Reply reply) {
    evictor.checkReservations();
    if (read.step != null) {
      reservations.update();
    }
    events.onReadFinished(read, reply);
    if (!leading && read.kind == Request.Kind.READ && read.isCached()) {
      events.invalidateCaches(false);
    }
  }

  @Override
  public boolean canSnapshot() {
    return !machine.hasReadyKeys();
  }

  @Override
  public long loadedBytes() {
    return machine.loadedBytes();
  }

  @Override
  public PendingSnapshot beginSnapshot() {
    return new ShardSnapshotStream(loop, machine, node);
  }

  @Override
  public void restore(LogPosition position, InputStream snapshot) throws IOException {
    evictor.beginRestore();
    machine.restore(snapshot);
    if (machine.appliedIndex() != position.index()) {
      throw new IOException(
          "the snapshot for " + position + " contains applied index " + machine.appliedIndex());
    }
    checking = false;
    hasOpenTransactions = machine.transactions().hasOpen();
    residency.loaded();
    changeLog.restored(position.index());
    chunkSender.onApplied(machine);
    evictor.endRestore();
    publish();
    blocked.restored(machine);
    reservations.update();
    events.invalidateCaches(false);
    publishLocks();
    reader.resumeUnlocked(true);
    reader.applied();
    copies.applied();
  }

  // ------------------------------------------------------------------------------ lifecycle

  /** A function that inspects the state machine on its loop; see {@link #onLoop}. */
  public interface StateQuery<T> {
    T apply(ShardStateMachine machine);
  }

  /**
   * Runs the query on the shard loop, where the future also completes. It fails while the state is
   * on disk, because its caller may have checked that this replica is current.
   */
  public <T> CompletableFuture<T> onLoop(StateQuery<T> query) {
    return runQuery(query, false);
  }

  /**
   * Like {@link #onLoop}, but uses the caller's thread if the loop is idle, and sees a state that
   * is on disk as empty.
   */
  public <T> CompletableFuture<T> onLoopOrHere(StateQuery<T> query) {
    return runQuery(query, true);
  }

  private <T> CompletableFuture<T> runQuery(StateQuery<T> query, boolean mayRunHere) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Runnable task =
        () -> {
          try {
            if (!mayRunHere) {
              residency.requireLoaded();
            }
            result.complete(query.apply(machine));
          } catch (RuntimeException e) {
            result.completeExceptionally(e);
          }
        };
    try {
      if (!mayRunHere || !loop.tryRun(task)) {
        loop.execute(task);
      }
    } catch (RejectedExecutionException e) {
      result.completeExceptionally(e);
    }
    return result;
  }

  /** Checks deadlines and starts sweeps. Called periodically on the home loop. */
  void tick(long nowNanos) {
    updateNetworkDelay();
    proposer.tick(nowNanos);
    reader.tick(nowNanos);
    replicaReads.tick(nowNanos);
    if (nowNanos - sweptNanos >= settings.sweepEveryNanos() && log.isLeader()) {
      sweptNanos = nowNanos;
      executeIfOpen(sweeper::maybeSweep);
    }
    if (clockReset.isPending()) {
      executeIfOpen(clockReset::retry);
    }
    if (keepsReplies && Ticks.occurred(agedNanos, nowNanos, AGING_INTERVAL.toNanos())) {
      agedNanos = nowNanos;
      executeIfOpen(this::ageKeptReplies);
    }
    if (evictor.canEvict() && log.isLeader()) {
      executeIfOpen(
          evictor::checkMemory); // other shards may need the memory that this one borrowed
    }
    if (blocked.hasQueuedWithdrawals() && log.isLeader()) {
      executeIfOpen(() -> blocked.retryWithdrawals(machine));
    }
    if (blocked.bytes() > 0 && !log.isLeader()) {
      executeIfOpen(() -> maybeFailBlockedClients(nowNanos));
    }
  }

  void updateNetworkDelay() {
    long nanos =
        log.isLeader()
            ? WriteWindow.quorumDelayNanos(log.self(), log.voters(), node.networkDelays)
            : 0;
    queue.setNetworkDelay(nanos);
    if (settings.hasAutomaticWindow() && features.supportsChains()) {
      // Chains bound the replies in flight.
      proposer.setNetworkDelay(nanos);
    }
  }

  private void ageKeptReplies() {
    machine.keptReplies().age(AGING_INTERVAL.toMillis());
    reservations.update();
    keepsReplies = machine.keptReplies().bytes() > 0;
  }

  /**
   * A partitioned leader never sees the new term that releases its blocked clients, so it fails
   * them after a timeout.
   */
  private void maybeFailBlockedClients(long nowNanos) {
    if (!leading && nowNanos - ledUntilNanos >= settings.outcomeDeadlineNanos()) {
      blocked.failAllUnknown();
    }
  }

  void onReadIndexResponse(ReadIndexResponse response) {
    replicaReads.onResponse(response);
  }

  ReadIndexCoordinator.Queue queue() {
    return queue;
  }

  /** Fails all pending requests, each as not applied or unknown. Thread-safe. */
  void close() {
    proposer.close();
    onHome(replicaReads::close);
    try {
      loop.execute(this::closeOnLoop);
    } catch (RejectedExecutionException e) {
      closeOnLoop();
    }
  }

  private void closeOnLoop() {
    evictor.close();
    changeLog.close();
    chunkSender.close();
    reader.close();
    freezer.close();
    blocked.close();
    reservations.close();
    events.invalidateCaches(leading);
    machine.moves().endExport(); // Its queues hold reservations.
  }

  @Override
  public String toString() {
    return "shard of group " + log.group();
  }
}
