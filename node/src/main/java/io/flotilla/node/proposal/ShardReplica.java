package io.flotilla.node.proposal;

import io.flotilla.node.metrics.Durations;
import io.flotilla.node.proposal.ReplicatedMachine.SnapshotCut;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.statemachine.apply.Check;
import io.flotilla.statemachine.apply.CostEstimate;
import io.flotilla.statemachine.apply.ItemListener;
import io.flotilla.statemachine.apply.ServedSlots;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One shard's replica on this node: its machine between the log, which drives it, and the
 * connections, which ask it.
 *
 * <p>The machine is touched on the shard's loop only: by {@link #apply} and its kin, by the {@link
 * ShardReader}, by a snapshot's steps.
 */
public final class ShardReplica implements ReplicatedMachine, LocalShard {
  private static final Logger logger = LoggerFactory.getLogger(ShardReplica.class);

  /** What a CHECK digests between two turns of the loop: some 100 µs. */
  private static final int CHECK_STEP_BYTES = 64 * 1024;

  /**
   * For so long after FLUSHALL no slots arrive: the client is on its way to the other nodes, whose
   * keys must not slip past it.
   */
  private static final long AFTER_FLUSH_MILLIS = 1000;

  final ConnectionLoop home;
  final LeaderClock clock;
  final ShardNews news;
  final ShardEvictor evictor;
  final ParcelPost parcels;

  private final LocalShards node;
  private final ShardLog log;
  private final ShardLoop loop;
  private final ShardMachine machine;
  private final ProposalSettings settings;
  private final ProposalCounters counters;
  private final ShardProposer proposer;
  private final ShardReader reader;
  private final ReadRounds rounds;
  private final ReadRounds.Queue queue;
  private final ReplicaReads replicaReads;
  private final WaitingRequests waiting;
  private final Pressure pressure;
  private final ReplicaProgress.Local progress;
  private final ConcurrentMap<ConnectionLoop, LoopBatcher> lanes = new ConcurrentHashMap<>();

  // Touched on the loop only.
  private boolean leading;
  private boolean appliedOwnBatch;
  private long ledTerm = -1; // the last in which this process led: its entries are all from here

  private volatile boolean checking; // read anywhere
  private long ledUntilNanos;
  private long lastCheck;
  private long sweptNanos;
  private volatile boolean sweeping;
  private volatile ServedSlots slots = ServedSlots.NONE;
  private volatile boolean takesParcels;
  private volatile boolean hasBudgets;

  ShardReplica(
      LocalShards node,
      ShardLog log,
      ShardLoop loop,
      CommandTable table,
      long groupSeed,
      Consumer<Check> checks,
      ReadRounds rounds) {
    this.node = node;
    this.log = log;
    this.loop = loop;
    this.home = node.home;
    this.settings = node.settings;
    this.counters = node.counters;
    this.rounds = rounds;
    this.progress = node.progress().open(log);
    this.machine =
        new ShardMachine(
            table,
            groupSeed,
            check -> {
              checking = false;
              checks.accept(check);
            });
    this.clock =
        new LeaderClock(
            node.clocks.nanoTime(),
            node.clocks.wallMillis(),
            ahead ->
                logger.warn(
                    "group {}: the leader's time is {} ms ahead of this node's clock (negative: behind);"
                        + " it is slewed, see that the clocks of all nodes are set",
                    log.group(),
                    ahead));
    this.pressure =
        new Pressure(
            settings.queuedBytesLow(),
            settings.queuedBytesHigh(),
            settings.queuedBytesMax(),
            () -> lanes.values().forEach(lane -> lane.loop.execute(lane::relieve)));
    this.proposer =
        new ShardProposer(
            this, log, settings, node::entryBytesMax, node.clocks, counters, pressure);
    this.parcels = new ParcelPost(this, node);
    this.evictor = new ShardEvictor(this, machine, proposer, node);
    this.waiting = new WaitingRequests(proposer::propose);
    machine.effects().tell(waiting::happened);
    this.news = new ShardNews(log.group(), machine, node.subscribers, node.caches, waiting::find);
    news.watchScripts(node.scriptWatch);
    machine.observer(news);
    this.reader = new ShardReader(this, loop, machine, node);
    this.queue = new ReadRounds.Queue(log, reader, settings);
    this.replicaReads =
        new ReplicaReads(
            log,
            reader,
            rounds,
            queue,
            node.peers,
            node.incarnation,
            node::nextQuestion,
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
  public Strand strand(ConnectionLoop connectionLoop, ConnectionListener asker) {
    return new ShardStrand(
        lanes.computeIfAbsent(connectionLoop, l -> new LoopBatcher(this, l)), asker);
  }

  @Override
  public boolean isLeading() {
    return log.isLeaderReady();
  }

  /** Whether it leads, and has applied what the leaders before it have left. On the loop. */
  boolean leadsWithAllApplied() {
    return leading && machine.appliedTerm() == log.currentTerm();
  }

  @Override
  public ServedSlots slots() {
    return slots;
  }

  /** Whether the shard's feature level lets content arrive over several entries. */
  public boolean takesParcels() {
    return takesParcels;
  }

  /**
   * Commits a step of moving slots; how the shard stands then. Any thread; fails as {@link
   * #propose} does.
   */
  public CompletableFuture<MoveStanding> takeStep(MoveStep step) {
    return propose(stamp -> new Entry.Move(stamp, step))
        .thenCompose(applied ->
            onLoop(now ->
                step.hasOpen() && now.machineTimeMillis() - news.flushedMillis < AFTER_FLUSH_MILLIS
                    ? MoveStanding.getDefaultInstance()
                    : now.moves().standing(step.getNumber())));
  }

  /** Lets other threads know what the machine serves. */
  private void publish() {
    takesParcels = machine.featureLevel() > FeatureLevel.FIRST;
    hasBudgets = machine.featureLevel() >= FeatureLevel.ENTRY_BUDGET;
    ServedSlots before = slots;
    slots = machine.moves().served();
    if (slots.served().size() < before.served().size()) {
      news.lostTrack(leading); // before another shard can change what was read here
    }
    if (!slots.equals(before)) {
      node.slotsChanged.run();
    }
  }

  /** What it takes of the node's memory. */
  public ShardSize size() {
    return evictor;
  }

  /** Whether it has proposed to evict keys, and waits for that. */
  public boolean isEvicting() {
    return evictor.isEvicting();
  }

  /** Whether a digest is being made here. */
  public boolean isChecking() {
    return checking;
  }

  @Override
  public long term() {
    return log.currentTerm();
  }

  @Override
  public int replicasHolding(long index) {
    int promised = index > 0 ? log.voters().current().size() / 2 : 0;
    return Math.max(promised, log.followersHolding(index));
  }

  @Override
  public int replicasShowing(long index) {
    return progress.othersShowing(index);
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
  public long waitingBytes() {
    return waiting.bytes();
  }

  /** See {@link Strand#withdraw}. */
  void withdraw(Request request) {
    request.withdrawn = true;
    if (request.timeoutReply != null) {
      proposer.carriedWithdrawn();
    }
    again(() -> waiting.withdraw(request));
  }

  void pourWrites(BatchSlice share) {
    if (held(share)) {
      proposer.pour(share);
    }
  }

  void pourReads(BatchSlice share) {
    if (held(share)) {
      onHome(() -> rounds.read(queue, share));
    }
  }

  void pourReplicaReads(BatchSlice share) {
    progress.read();
    if (held(share)) {
      onHome(() -> replicaReads.read(share));
    }
  }

  void pourStaleReads(BatchSlice share) {
    progress.read();
    if (held(share)) {
      List<BatchSlice> shares = new ArrayList<>(1);
      shares.add(share);
      reader.read(
          new ReadBatch(
              shares,
              ReadBatch.ANY_INDEX,
              node.clocks.nanoTime().getAsLong() + settings.readDeadlineNanos(),
              false));
    }
  }

  private void onHome(Runnable task) {
    if (home.isOnLoop()) {
      task.run();
    } else {
      home.execute(task);
    }
  }

  private boolean held(BatchSlice share) {
    if (pressure.tryHold(share.bytes)) {
      return true;
    }
    counters.overloaded(share.count);
    share.bytes = 0;
    share.settle(
        new Failure.Overloaded("more than " + settings.queuedBytesMax() + " bytes wait here"));
    share.goBack();
    return false;
  }

  /** The replies to these have been written; on their connections' loop. */
  void served(Request.Kind kind, boolean riding) {
    if (riding) {
      proposer.served();
    } else if (kind == Request.Kind.READ && home.isOnLoop()) {
      rounds.served();
    }
  }

  void released(BatchSlice share) {
    pressure.release(share.bytes);
  }

  /** The bytes of the requests that count toward the shard's backpressure. */
  long queuedBytes() {
    return pressure.bytes();
  }

  boolean isPressed() {
    return pressure.isPressed();
  }

  // ------------------------------------------------------------------------------ proposals

  /** Whether the shard's feature level lets a batch carry a budget. */
  boolean hasBudgets() {
    return hasBudgets;
  }

  /** Whether this node limits batches at all. */
  boolean isLimited() {
    return !node.budgets.equals(EntryBudgets.UNLIMITED);
  }

  /** The budget of the next batch. */
  EntryBudget budget() {
    return node.budgets.forBatch(group());
  }

  /** Begins an estimate of the next batch, later, on the loop; false if the replica closes. */
  boolean estimate(Consumer<CostEstimate> user) {
    try {
      loop.execute(() -> {
        news.begin(false);
        user.accept(machine.estimate(budget()));
      });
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
   * Proposes an entry that no client asked for; any thread.
   *
   * @param maker makes the entry under the leader's time
   * @return the entry's position once it is applied here, completed on the shard's loop, so whoever
   *     goes on from it must not block; fails with {@link ProposalException}
   */
  public CompletableFuture<LogPosition> propose(LongFunction<Entry> maker) {
    Asked asked = new Asked(maker);
    proposer.propose(asked);
    return asked.outcome;
  }

  /**
   * Holds back the writes of clients for a moment: none is proposed before {@link #cut}, or before
   * the time is over. Any thread.
   *
   * @param id of who holds; not 0
   * @return the term in which this replica leads; −1 if it does not, or another holds already
   */
  public long hold(long id, long mostNanos) {
    long term = log.currentTerm();
    return log.isLeaderReady() && proposer.hold(id, mostNanos) && log.currentTerm() == term
        ? term
        : -1;
  }

  /**
   * Ends the hold with a CHECK entry before all that was held back. Its position is of the term of
   * the hold if no other leader can have taken a write since.
   *
   * @return as {@link #propose} does; fails too if the hold was over before
   */
  public CompletableFuture<LogPosition> cut(long id) {
    Asked asked = new Asked(stamp -> new Entry.Check(stamp, id));
    if (!proposer.proposeAndLetGo(id, asked)) {
      asked.failed(new Failure.NotReady("the hold was over before"));
    }
    return asked.outcome;
  }

  /** Whether this CHECK entry is the last that was applied; on the shard's loop. */
  public boolean isAtCheck(long checkId) {
    return lastCheck == checkId;
  }

  /** A confirmed read index: whoever has applied it has all that was acknowledged by now. */
  public CompletableFuture<Long> confirmedIndex() {
    CompletableFuture<Long> index = new CompletableFuture<>();
    onHome(() -> rounds.ask(queue, answer -> node.complete(index, answer)));
    return index;
  }

  /** Somebody's entry, and their future. */
  private static final class Asked extends ControlProposal {
    private final LongFunction<Entry> maker;
    final CompletableFuture<LogPosition> outcome = new CompletableFuture<>();

    Asked(LongFunction<Entry> maker) {
      this.maker = maker;
    }

    @Override
    Entry make(long stampMillis) {
      return maker.apply(stampMillis);
    }

    @Override
    void applied(LogPosition position) {
      outcome.complete(position);
    }

    @Override
    void failed(Failure why) {
      outcome.completeExceptionally(new ProposalException("the entry was not applied", why));
    }
  }

  /** Removes what has expired. */
  private final class Removal extends ControlProposal {
    private final List<byte[]> keys;
    private final boolean more;

    Removal(List<byte[]> keys, boolean more) {
      this.keys = keys;
      this.more = more;
    }

    @Override
    Entry make(long stampMillis) {
      return new Entry.Sweep(stampMillis, keys);
    }

    @Override
    void applied(LogPosition position) {
      counters.swept(keys.size());
      sweeping = false;
      if (more || machine.hasReadyKeys()) {
        maybeSweep();
      }
    }

    @Override
    void failed(Failure why) {
      sweeping = false;
    }
  }

  /**
   * Serves the clients that a sweep at feature level 2 left blocked. An eviction of no keys does
   * that, also on replicas that run a program of level 2.
   */
  private final class ServeReadyKeys extends ControlProposal {
    @Override
    Entry make(long stampMillis) {
      return new Entry.Evict(stampMillis, List.of());
    }

    @Override
    void applied(LogPosition position) {
      sweeping = false;
      maybeSweep();
    }

    @Override
    void failed(Failure why) {
      sweeping = false;
    }
  }

  private void maybeSweep() {
    if (!leading || sweeping || node.sweepsHeld) {
      return;
    }
    if (machine.featureLevel() < FeatureLevel.SERVE_AFTER_EVERY_ENTRY && machine.hasReadyKeys()) {
      sweeping = true;
      propose(new ServeReadyKeys());
      return;
    }
    long now = clock.nowMillis();
    long first = machine.firstDeadlineMillis();
    if (first < 0 || first > now) {
      return;
    }
    List<byte[]> due = machine.due(now, settings.sweepKeys());
    List<byte[]> keys = new ArrayList<>(due.size());
    long bytes = 0;
    for (byte[] key : due) {
      bytes += key.length;
      if (!keys.isEmpty() && bytes > settings.entryBytes()) {
        break;
      }
      keys.add(key);
    }
    if (!keys.isEmpty()) {
      sweeping = true;
      propose(new Removal(keys, due.size() == settings.sweepKeys() || keys.size() < due.size()));
    }
  }

  // ------------------------------------------------------------------------------ the log drives

  @Override
  public void apply(long term, long index, ByteBuffer bytes, @Nullable Proposal own) {
    news.begin(own != null || term == ledTerm);
    machine.repliesNeeded(waiting.bytes() > 0);
    switch (own) {
      case WriteBatch batch -> apply(term, index, batch);
      case ControlProposal control -> {
        applyControl(term, index, control.made());
        control.applied(new LogPosition(term, index));
      }
      case null, default -> {
        Entry entry = EntryCodec.decode(bytes);
        WriteBatch batch = entry instanceof Entry.Batch other ? ownBatch(other.id()) : null;
        if (batch != null) {
          apply(term, index, batch);
        } else {
          applyControl(term, index, entry);
        }
      }
    }
    news.end();
    machine.effects().release();
    List<Request> woken = waiting.takeDeferred();
    if (!woken.isEmpty()) {
      proposer.carry(woken);
    }
    if (appliedOwnBatch || !woken.isEmpty()) {
      appliedOwnBatch = false;
      proposer.propose();
    }
    reader.applied();
  }

  private void apply(long term, long index, WriteBatch batch) {
    appliedOwnBatch = true;
    machine.repliesNeeded(true);
    machine.limitReads(node.budgets.readBytes());
    ItemListener laps = Stopwatch.of(node.clocks.nanoTime(), batch.shares);
    news.begin(batch::request);
    Reply[] replies = machine.apply(term, index, batch.batch(), laps);
    batch.index = index;
    evictor.look(); // before the replies and the next batch leave
    boolean heard =
        proposer.applied(batch, replies, machine.exhaustedAt(), machine.areBatchReadsExhausted());
    if (machine.newWaiters() > 0) {
      waiting.add(batch, replies, !heard);
    }
  }

  private void applyControl(long term, long index, Entry entry) {
    switch (entry) {
      case Entry.Sweep sweep -> applyTimed(term, index, sweep, counters.sweeps());
      case Entry.Evict evict -> {
        long before = machine.evictedKeys();
        applyTimed(term, index, evict, counters.evictions());
        counters.evicted(leading ? machine.evictedKeys() - before : 0);
      }
      default -> machine.apply(term, index, entry);
    }
    evictor.look();
    if (entry instanceof Entry.Move || entry instanceof Entry.Own || entry instanceof Entry.Raise) {
      publish();
    }
    if (entry instanceof Entry.Check check) {
      lastCheck = check.checkId();
      if (!checking) {
        checking = true;
        loop.execute(this::stepCheck);
      }
    }
  }

  private void applyTimed(long term, long index, Entry entry, Durations durations) {
    long begunNanos = node.clocks.nanoTime().getAsLong();
    machine.apply(term, index, entry);
    durations.record(node.clocks.nanoTime().getAsLong() - begunNanos);
  }

  private @Nullable WriteBatch ownBatch(BatchId id) {
    return id.incarnation() == node.incarnation && id.node().equals(log.self())
        ? proposer.open(id.number())
        : null;
  }

  private void stepCheck() {
    if (checking && machine.step(CHECK_STEP_BYTES)) {
      again(this::stepCheck);
    }
  }

  private void again(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The replica closes: nobody waits for this any more.
      return;
    }
  }

  @Override
  public void pass(long term, long index) {
    machine.pass(term, index);
    machine.effects().release();
    reader.applied();
  }

  @Override
  public void leaderChanged(@Nullable LeaderHint leader, boolean selfIsLeader) {
    if (selfIsLeader && !leading) {
      clock.elected(machine.machineTimeMillis());
    }
    boolean lost = leading && !selfIsLeader;
    if (lost || leader == null) {
      news.lostTrack(lost);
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
   * The time that reads look from which were confirmed while this replica led. It goes on when
   * leadership is lost: they must not see what had expired when they were asked. On the loop.
   */
  long readersNowMillis() {
    return clock.nowMillis();
  }

  /** A read has run. One that has outlived its leadership must not stay in a cache. On the loop. */
  void hasRead(Request read, @Nullable Reply reply) {
    news.answered(read, reply);
    if (!leading && read.kind == Request.Kind.READ && read.isCached()) {
      news.lostTrack(false);
    }
  }

  @Override
  public boolean canSnapshot() {
    return !machine.hasReadyKeys();
  }

  @Override
  public SnapshotCut beginSnapshot() {
    return new ShardSnapshotCut(loop, machine);
  }

  @Override
  public void restore(LogPosition position, InputStream snapshot) throws IOException {
    machine.restore(snapshot);
    if (machine.appliedIndex() != position.index()) {
      throw new IOException(
          "the snapshot of " + position + " says that it is of index " + machine.appliedIndex());
    }
    checking = false;
    evictor.look();
    publish();
    waiting.restored(machine);
    news.lostTrack(false);
    reader.applied();
  }

  // ------------------------------------------------------------------------------ life

  /** The machine, for what looks at it on its loop: {@link #onLoop}. */
  public interface Look<T> {
    T at(ShardMachine machine);
  }

  /** Looks at the machine on its loop; the future is completed there. */
  public <T> CompletableFuture<T> onLoop(Look<T> look) {
    CompletableFuture<T> seen = new CompletableFuture<>();
    try {
      loop.execute(() -> {
        try {
          seen.complete(look.at(machine));
        } catch (RuntimeException e) {
          seen.completeExceptionally(e);
        }
      });
    } catch (RejectedExecutionException e) {
      seen.completeExceptionally(e);
    }
    return seen;
  }

  /** Deadlines and sweeps; on the home loop, every so often. */
  void tick(long nowNanos) {
    proposer.tick(nowNanos);
    reader.tick(nowNanos);
    replicaReads.tick(nowNanos);
    if (nowNanos - sweptNanos >= settings.sweepEveryNanos() && log.isLeader()) {
      sweptNanos = nowNanos;
      again(this::maybeSweep);
    }
    if (evictor.canEvict() && log.isLeader()) {
      again(evictor::look); // other shards may want back what this one has borrowed
    }
    if (waiting.hasLostWithdrawals() && log.isLeader()) {
      again(() -> waiting.tryAgain(machine));
    }
    if (waiting.bytes() > 0 && !log.isLeader()) {
      again(() -> maybeGiveUpWaiters(nowNanos));
    }
  }

  /**
   * A leader that was cut off never sees the term that ends its waiters; their clients must go on.
   */
  private void maybeGiveUpWaiters(long nowNanos) {
    if (!leading && nowNanos - ledUntilNanos >= settings.outcomeDeadlineNanos()) {
      waiting.giveUp();
    }
  }

  void indexAnswered(ReadIndexAnswer answer) {
    replicaReads.answered(answer);
  }

  ReadRounds.Queue queue() {
    return queue;
  }

  /** Fails all that waits here, known or unknown as it is; any thread. */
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
    reader.close();
    waiting.close();
    news.lostTrack(leading);
  }

  @Override
  public String toString() {
    return "shard of group " + log.group();
  }
}
