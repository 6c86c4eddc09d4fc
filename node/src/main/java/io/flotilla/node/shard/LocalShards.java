package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.NoListeners;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.node.shard.hooks.ShardMemoryQuotas;
import io.flotilla.node.shard.lease.NodeLeases;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.ReplicaProgress;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.node.timing.Activity;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registry of the shards that have a replica on this node, plus their shared state: ReadIndex
 * rounds, the write gate, batch numbers, ticks, and the handling of frames from other nodes.
 *
 * <p>Wiring: create one per node; have the Raft host's state machine factory call {@link #open};
 * have the peer mesh deliver frames to {@link #onTermCheck} and the related handlers; call {@link
 * #start} once and {@link #close} at shutdown. Groups that are not shards (the metadata group)
 * register with {@link #registerGroup}.
 *
 * <p>Thread-safe unless a method states otherwise. The <i>home</i> loop drives the rounds. Ideally
 * it also serves the client connections (or some of them) and the peer sockets; an unpipelined read
 * (P = 1) then needs no context switch outside the kernel.
 */
public final class LocalShards implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LocalShards.class);

  /** Interval between deadline checks; the resolution of all deadlines on the order of seconds. */
  private static final long TICK_NANOS = 50_000_000;

  /** The same on an idle node, where no request has a deadline. */
  private static final long IDLE_TICK_NANOS = 500_000_000;

  final NodeId self;
  final long incarnation;
  final ConnectionLoop home;
  final ReadIndexTransport peers;
  final ProposalSettings settings;
  final Clocks clocks;
  final CheckPacer checkPacer;
  final WriteGate gate;
  final ChunkMemory chunks;
  final LockWaitMemory lockWaitMemory;
  private final ChangeLogs changeLogs;
  private final HeapPlan heap;
  final ProposalCounters counters = new ProposalCounters();
  volatile MajorityClock majority;
  volatile PubSubListener subscribers = NoListeners.INSTANCE;
  volatile ClientTrackingListener caches = NoListeners.INSTANCE;
  private volatile Path spillDirectory = Path.of(System.getProperty("java.io.tmpdir"));
  volatile @Nullable ScriptCallListener scriptCallListener;
  volatile boolean sweepsPaused;
  volatile BooleanSupplier clientsPaused = () -> false;

  volatile int commandBytesMax;
  volatile long keptReplyBytesMax = 64 << 20;
  volatile Runnable slotsChanged = () -> {};
  volatile ShardMemoryQuotas memoryQuotas = ShardMemoryQuotas.UNDIVIDED;
  volatile EntryBudgets budgets = EntryBudgets.UNLIMITED;
  volatile ToLongFunction<NodeId> networkDelays = peer -> -1;

  private final ReadIndexCoordinator rounds;
  private final ReplicaProgress progress;
  private final Activity activity = new Activity();
  private final NodeLeases leases;
  private final AtomicLong batches = new AtomicLong();
  private final AtomicLong requestNumbers = new AtomicLong();
  private final ConcurrentMap<GroupId, ShardReplica> shards = new ConcurrentHashMap<>();

  /**
   * Every group that has a replica on this node, shard or not. The node responds to term checks for
   * each.
   */
  private final ConcurrentMap<GroupId, ReadIndexCoordinator.Queue> queues =
      new ConcurrentHashMap<>();

  private final ConcurrentMap<GroupId, ShardLog> logs = new ConcurrentHashMap<>();
  private volatile int peerMaxEntryBytes = Integer.MAX_VALUE;
  private volatile boolean closed;

  /** Identifies the scheduled tick; any other has been replaced. Confined to the home loop. */
  private long tickNumber;

  /**
   * Creates an empty registry.
   *
   * @param incarnation identifies this process of the node; unique per process
   * @param home the loop that drives the rounds
   */
  public LocalShards(
      NodeId self,
      long incarnation,
      ConnectionLoop home,
      ReadIndexTransport peers,
      ProposalSettings settings,
      Clocks clocks,
      HeapPlan heap) {
    this.self = self;
    this.incarnation = incarnation;
    this.home = home;
    this.peers = peers;
    this.settings = settings;
    this.clocks = clocks;
    this.majority = new MajorityClock(clocks.nanoTime(), clocks.wallMillis());
    majority.setPeers(List.of());
    this.heap = heap;
    this.lockWaitMemory = new LockWaitMemory(heap.pool());
    this.changeLogs = new ChangeLogs(heap.pool(), clocks.nanoTime());
    this.chunks = new ChunkMemory(heap);
    this.checkPacer = new CheckPacer(clocks.nanoTime().getAsLong());
    this.gate = new WriteGate(home, settings, clocks.nanoTime());
    this.progress = new ReplicaProgress(clocks.nanoTime());
    this.leases = new NodeLeases(incarnation, home, clocks);
    this.rounds =
        new ReadIndexCoordinator(self, incarnation, home, peers, settings, clocks, counters);
  }

  public ConnectionLoop home() {
    return home;
  }

  /** The activity of the node, which includes every request that has a deadline. */
  public Activity activity() {
    return activity;
  }

  public HeapPlan heap() {
    return heap;
  }

  /** The change records for Redis replicas. */
  public ChangeLogs changeLogs() {
    return changeLogs;
  }

  int replicaCount() {
    return shards.size();
  }

  // ------------------------------------------------------------------------------ groups

  /**
   * Opens a shard's replica on its log. Called by the Raft host's state machine factory.
   *
   * @param checks receives the local results of CHECK entries, on the shard loop
   */
  public ShardReplica open(
      ShardLog log,
      ShardLoop loop,
      CommandTable table,
      BiConsumer<GroupId, ConsistencyCheckResult> checks) {
    GroupId group = log.group();
    if (shards.containsKey(group)) {
      remove(group); // The replica is being reopened; the old one still has pending requests.
    }
    ShardReplica shard =
        new ShardReplica(
            this,
            log,
            loop,
            table,
            group.randomSeed(),
            check -> checks.accept(group, check),
            rounds);
    shards.put(group, shard);
    queues.put(group, shard.queue());
    leases.add(group, shard.leases);
    logs.put(group, log);
    return shard;
  }

  /** Sets the source of the cluster's time. Until then, this node counts as the only one. */
  public void setMajorityClock(MajorityClock clock) {
    majority = clock;
  }

  /** Sets the source of each peer's minimum round-trip time, which is negative if unknown. */
  public void setNetworkDelays(ToLongFunction<NodeId> roundTripNanos) {
    networkDelays = roundTripNanos;
  }

  /** Sets the directory for the temporary files of snapshots and slot exports. */
  public void setSpillDirectory(Path directory) {
    spillDirectory = directory;
  }

  SpillingChunkQueue newChunkQueue() {
    return new SpillingChunkQueue(spillDirectory, heap.pool());
  }

  /** Sets the event listeners for shards opened from now on. */
  public void setListeners(PubSubListener newSubscribers, ClientTrackingListener newCaches) {
    subscribers = newSubscribers;
    caches = newCaches;
  }

  /** Sets the script call listener for shards opened from now on. */
  public void setScriptCallListener(ScriptCallListener listener) {
    scriptCallListener = listener;
  }

  /** Pauses or resumes active expiration by the leaders on this node. Used by DEBUG. */
  public void setSweepsPaused(boolean paused) {
    sweepsPaused = paused;
  }

  /** Suspends active expiration while the condition holds. Used by CLIENT PAUSE. */
  public void pauseSweepsWhile(BooleanSupplier condition) {
    clientsPaused = condition;
  }

  /** Sets the budgets that limit batches and reads. */
  public void setBudgets(EntryBudgets newBudgets) {
    budgets = newBudgets;
  }

  /** The total memory that one read on each shard may use. */
  public long readBytes() {
    return Meter.product(budgets.readBytes(), Math.max(1, shards.size()));
  }

  /** The subscribers that the shards publish to. */
  public PubSubListener subscribers() {
    return subscribers;
  }

  /** The listener from {@link #setScriptCallListener}, which must have been called. */
  public ScriptCallListener scriptCallListener() {
    return Objects.requireNonNull(scriptCallListener);
  }

  /** Sets the memory for the kept replies of each shard, which the pool may lower. */
  public void setMaxKeptReplyBytes(long bytes) {
    keptReplyBytesMax = bytes;
  }

  /** Sets the node's memory for requests, of which those that wait for locks may keep a part. */
  public void setMaxRequestBytes(long bytes) {
    lockWaitMemory.limit(bytes);
  }

  /** Sets the maximum command size. Commands too large for one entry are chunked. */
  public void setMaxCommandBytes(int bytes) {
    commandBytesMax = bytes;
  }

  /** Sets the listener that is called on a shard's loop when the shard's served slots change. */
  public void onSlotsChanged(Runnable listener) {
    slotsChanged = listener;
  }

  /** Sets the source of each shard's memory quota. */
  public void setMemoryQuotas(ShardMemoryQuotas quotas) {
    memoryQuotas = quotas;
  }

  /**
   * Registers a non-shard group for ReadIndex rounds: this node responds to its term checks and may
   * start rounds for it.
   */
  public void registerGroup(ShardLog log) {
    queues.put(log.group(), new ReadIndexCoordinator.Queue(log, null, settings));
    logs.put(log.group(), log);
  }

  /** Removes this group's replica. */
  public void remove(GroupId group) {
    queues.remove(group);
    logs.remove(group);
    progress.remove(group);
    leases.remove(group);
    ShardReplica shard = shards.remove(group);
    if (shard != null) {
      shard.close();
    }
  }

  /**
   * Limits the entry size of all shards to what the other nodes accept. An entry too large for a
   * follower's log would never be committed there and would block all later entries.
   */
  public void peerMaxEntryBytes(int bytes) {
    int own = settings.entryBytesMax();
    if (bytes < own && bytes != peerMaxEntryBytes) {
      log.warn(
          "the maximum log entry size differs between nodes, using the smallest:"
              + " peerBytes={} localBytes={}. Set write.max-command-mebibytes to the same value on"
              + " all nodes",
          bytes,
          own);
    }
    peerMaxEntryBytes = bytes;
  }

  /** The maximum entry size: the smallest limit among the nodes' logs. */
  int entryBytesMax() {
    return Math.min(settings.entryBytesMax(), peerMaxEntryBytes);
  }

  /** The shard with this group ID; null if this node has no replica of it. */
  public @Nullable ShardReplica shard(GroupId group) {
    return shards.get(group);
  }

  /** All shards that have a replica here. */
  public Collection<ShardReplica> shards() {
    return Collections.unmodifiableCollection(shards.values());
  }

  /** Apply progress of the local replicas and their peers. */
  public ReplicaProgress progress() {
    return progress;
  }

  public NodeLeases leases() {
    return leases;
  }

  /** Counters for all local shards. */
  public ProposalCounters counters() {
    return counters;
  }

  BatchId nextBatchId() {
    activity.record();
    return new BatchId(self, incarnation, batches.incrementAndGet());
  }

  long nextRequestNumber() {
    activity.record();
    return requestNumbers.incrementAndGet();
  }

  /**
   * Returns a read index for the group, confirmed by a round after this call. A replica that has
   * applied it has everything that was acknowledged before the call. Fails with {@link
   * ProposalException} if this node is not the leader or cannot confirm its leadership. Completes
   * on the home loop.
   */
  public CompletableFuture<Long> confirmedIndex(GroupId group) {
    CompletableFuture<Long> index = new CompletableFuture<>();
    onHome(() -> requestReadIndex(group, response -> complete(index, response)));
    return index;
  }

  void complete(CompletableFuture<Long> index, long response) {
    if (response == ReadIndexResponse.REJECTED) {
      index.completeExceptionally(
          new ProposalException(
              "read index not confirmed", new Failure.Unconfirmed("this node is not the leader")));
    } else {
      index.complete(response);
    }
  }

  private void requestReadIndex(GroupId group, LongConsumer callback) {
    ReadIndexCoordinator.Queue queue = queues.get(group);
    if (queue == null) {
      callback.accept(ReadIndexResponse.REJECTED);
    } else {
      rounds.requestReadIndex(queue, callback);
    }
  }

  // ------------------------------------------------------------------------------ frames

  /**
   * Handles another node's term check: returns the terms of the requested groups that this node
   * hosts.
   */
  public TermCheckResponse onTermCheck(TermCheckRequest request) {
    List<GroupTerm> terms = new ArrayList<>(request.groups().size());
    for (GroupTerm requested : request.groups()) {
      ShardLog log = logs.get(requested.group());
      if (log != null) {
        terms.add(new GroupTerm(requested.group(), log.currentTerm()));
      }
    }
    return new TermCheckResponse(request.incarnation(), request.round(), terms);
  }

  /** Handles the response to one of this node's term checks. */
  public void onTermCheckResponse(NodeId from, TermCheckResponse response) {
    onHome(() -> rounds.onResponse(from, response));
  }

  /**
   * Handles a read index request from another node's replica. The response is sent later, on the
   * home loop.
   */
  public void onReadIndexRequest(ReadIndexRequest request, ReadIndexResponder responder) {
    onHome(() ->
        requestReadIndex(
            request.group(),
            index ->
                responder.respond(
                    new ReadIndexResponse(request.incarnation(), request.number(), index))));
  }

  /** Callback that sends a {@link ReadIndexResponse}. */
  public interface ReadIndexResponder {
    void respond(ReadIndexResponse response);
  }

  /** Handles the response to a local replica's read index request. */
  public void onReadIndexResponse(ReadIndexResponse response) {
    if (response.incarnation() == incarnation) {
      onHome(() -> shards.values().forEach(shard -> shard.onReadIndexResponse(response)));
    }
  }

  private void onHome(Runnable task) {
    if (home.isOnLoop()) {
      task.run();
    } else {
      home.execute(task);
    }
  }

  // ------------------------------------------------------------------------------ lifecycle

  /** Starts the periodic deadline checks and sweeps. */
  public void start() {
    activity.onWake(() -> home.execute(this::tick));
    home.schedule(this::tick, TICK_NANOS);
  }

  private void tick() {
    if (closed) {
      return;
    }
    long now = clocks.nanoTime().getAsLong();
    for (ShardReplica shard : shards.values()) {
      shard.tick(now);
    }
    progress.tick(now);
    long number = ++tickNumber;
    Runnable next =
        () -> {
          if (number == tickNumber) {
            tick();
          }
        };
    if (activity.isIdle()) {
      home.scheduleTick(next, IDLE_TICK_NANOS);
    } else {
      home.schedule(next, TICK_NANOS);
    }
  }

  /**
   * Fails all pending requests: as definitely not applied if they never reached a log, otherwise
   * with an unknown outcome.
   */
  @Override
  public void close() {
    closed = true;
    for (GroupId group : List.copyOf(shards.keySet())) {
      remove(group);
    }
  }
}
