package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.changes.ChangeRecorder;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.EvictionSampler;
import io.flotilla.statemachine.keyspace.HeapBound;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.keyspace.StoredValues;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.snapshot.ChunkQueue;
import io.flotilla.statemachine.snapshot.ChunkReader;
import io.flotilla.statemachine.snapshot.KeyForwarder;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A shard's state machine: applies the log to the keyspace.
 *
 * <p><b>Determinism.</b> The reply and the new state of entry <i>i</i> are a pure function of
 * (state <i>i</i> − 1, bytes of entry <i>i</i>). {@link #apply} reads only the group, the term, the
 * index, the entry and the state: no wall clock, no local randomness, no unreplicated settings. A
 * replica restored from a snapshot behaves exactly like one that replayed the log.
 *
 * <p><b>Time.</b> The replicated clock is the largest timestamp since the last {@link
 * LogEntry.ResetClock}; it does not advance while an entry is applied. A read uses a <i>now</i>
 * that may be ahead of it ({@link #read}).
 *
 * <p><b>Ownership.</b> Each command's slot is checked here, when the command takes effect; the
 * result is {@link Reply.Elsewhere} if this shard does not own the slot. The state machine serves
 * nothing before its Genesis and an Own entry.
 *
 * <p><b>Locks.</b> An item or read that needs a key locked by a transaction across shards changes
 * nothing and gets {@link Reply#DEFERRED}: see {@link LockChecks}. Sweeps and evictions skip such
 * keys.
 *
 * <p><b>Errors.</b> A client error becomes a reply. Any other exception is a bug that would occur
 * on every replica, and is propagated: the caller stops the process rather than let replicas
 * diverge (docs/decisions).
 *
 * <p>Confined to the shard loop.
 */
public final class ShardStateMachine {
  /**
   * Number of commands whose keys are prefetched together: about as many cache misses as a CPU can
   * overlap.
   */
  public static final int PREFETCH_WINDOW = 32;

  /** A forwarded command runs only if its number is less than this far above its sender's floor. */
  public static final int SENDER_WINDOW = 1 << 18;

  /** The number of scripts that a shard caches for EVALSHA. */
  public static final int MAX_CACHED_SCRIPTS = ScriptCache.MAX_SCRIPTS;

  /** Reply to a chunked command with missing chunks. The command was not run. */
  public static final Reply CHUNKS_LOST =
      Reply.error(
          "TRYAGAIN the shard changed its leader while this large command was on its way; it was not run");

  /**
   * Reply to an unlogged read that met a lock although its leader expected none, and cannot wait.
   */
  private static final Reply READ_MET_LOCK =
      Reply.error("TRYAGAIN a transaction has locked a key of this command; it was not run");

  private final long seed;
  private final CommandExecutor executor;
  private final LockChecks locks;
  private final WatchedVersions watchedVersions;
  private final Deduplicator deduplicator;
  private final BlockingService blocking;
  private final PointInTimeScans scans;
  private final SlotMoves moves;
  private final CallForecast forecast;
  private final LeaseReads leaseReads;
  private final TransactionParticipant participant;
  private final BlockedClientEffects effects = new BlockedClientEffects();
  private final PrefetchHints prefetchHints = new PrefetchHints();
  private final BatchReads reads = new BatchReads();
  private long changesAtSnapshot; // keyspace change count when the last snapshot started

  /** The commands of the items in the current prefetch window, by offset in the window. */
  private final @Nullable Command[] upcoming = new Command[PREFETCH_WINDOW];

  private ShardState state = new ShardState();
  private Function<List<ByteString>, LibrarySet> libraryCompiler = LibrarySet::of;
  private Databases databases = state.databases();
  private HeapBound restoredHeap = HeapBound.ZERO;
  private final StoredValues storedValues = new StoredValues(databases);

  /**
   * Creates an empty state machine.
   *
   * @param table all commands
   * @param groupSeed the group's contribution to PRNG seeds; the same on all replicas of the shard
   * @param checks receives the results of CHECK entries, during {@link #step}
   */
  public ShardStateMachine(
      CommandTable table, long groupSeed, Consumer<ConsistencyCheckResult> checks) {
    this.seed = groupSeed;
    this.executor = new CommandExecutor(table, state);
    this.locks = executor.locks();
    this.watchedVersions = new WatchedVersions(executor);
    this.deduplicator = new Deduplicator(state);
    this.blocking = new BlockingService(executor, effects, deduplicator, groupSeed, state);
    this.scans = new PointInTimeScans(checks);
    this.moves = new SlotMoves(executor, blocking, state);
    this.participant = new TransactionParticipant(executor, blocking, moves, state);
    this.forecast = new CallForecast(table);
    this.leaseReads = new LeaseReads(executor, () -> state);
    executor.settingsListener(() -> moves.rebind(state));
  }

  // ---------------------------------------------------------------- the log

  /**
   * Applies the entry at this log position. Effects on blocked clients are queued in {@link
   * #effects}.
   *
   * @param listener notified after each item of a batch
   * @throws IllegalStateException if the entry raises the shard to a feature level that this
   *     version does not support; the replica must stop, because it would interpret later entries
   *     differently from the others
   */
  public EntryResult apply(
      long entryTerm, long entryIndex, LogEntry entry, BatchItemListener listener) {
    skip(entryTerm, entryIndex);
    state.replicatedTimeMillis = Math.max(state.replicatedTimeMillis, entry.timestampMillis());
    databases.beginWrite(state.replicatedTimeMillis, state.version());
    state.chunkedCommands.dropAbandoned(state.replicatedTimeMillis);
    executor.changes().beginEntry(databases, state.ownership::servedCount);
    executor.beginEntry(
        entry instanceof LogEntry.Batch batch && batch.budget() != null
            ? batch.order().restrict(batch.budget())
            : EntryBudget.UNLIMITED);
    EntryResult result = run(entry, listener);
    serveAfterEntry();
    databases.endEntry();
    return result;
  }

  /** Applies the entry without a listener, and returns only its {@link EntryResult#replies}. */
  public Reply[] apply(long entryTerm, long entryIndex, LogEntry entry) {
    return apply(entryTerm, entryIndex, entry, BatchItemListener.UNTIMED).replies();
  }

  /** Below feature level 3, keys that a sweep made ready stay ready: see {@link #hasReadyKeys}. */
  private void serveAfterEntry() {
    if (state.featureLevel >= FeatureLevel.SERVE_AFTER_EVERY_ENTRY) {
      blocking.serve();
    }
  }

  /**
   * Only the leader sees a read in a batch, so a read must not affect when blocked clients are
   * served.
   */
  private void serveAfter(BatchItem item) {
    if (!(item instanceof BatchItem.LocalRead)) {
      blocking.serve();
    }
  }

  private EntryResult run(LogEntry entry, BatchItemListener listener) {
    switch (entry) {
      case LogEntry.Batch batch -> {
        executor.localValues().beginBatch(batch.recorded());
        executor.subscribers(batch.subscribers());
        state.clock.beginBatch(batch);
        if (state.featureLevel >= FeatureLevel.SIZED_SCRIPT_CACHE && batch.budget() != null) {
          state.scripts.limit(batch.budget().growthBytes());
        }
        EntryResult result =
            state.completedBatches.allows(batch.order())
                ? runBatch(batch.items(), listener)
                : EntryResult.allDeferred(batch.items().size());
        state.completedBatches.record(batch.order(), result.isComplete());
        return result;
      }
      case LogEntry.Advance advance -> {}
      case LogEntry.ResetClock reset -> resetClock(reset);
      case LogEntry.Sweep sweep -> {
        for (DatabaseKey each : sweep.keys()) {
          if (!locks.isLocked(each)) {
            databases.at(each.database()).expire(each.key());
          }
        }
        sweep.keys().forEach(blocking::swept);
      }
      case LogEntry.Evict evict -> evict(evict.keys());
      case LogEntry.Genesis genesis -> {
        if (!state.isInitialized()) {
          state.initialize(genesis.hash());
          rebind();
        }
      }
      case LogEntry.Own own -> own.slots().forEach(state.ownership::own);
      case LogEntry.Check check -> {
        scans.beginCheck(check.checkId(), state);
        executor.changes().decided(state.transactions.records().keySet());
        moves.recordFreeze();
      }
      case LogEntry.Settle settle -> {
        if (state.settings.update(settle.version(), settle.settings(), state.featureLevel)) {
          rebind();
        }
      }
      case LogEntry.Libraries all -> state.libraries.replace(all.version(), all.texts());
      case LogEntry.Scripts scripts ->
          scripts.texts().forEach(text -> state.scripts.add(text.toByteArray(), false));
      case LogEntry.Move move -> {
        moves.apply(move.step());
        participant
            .stamps()
            .applied(Dependencies.fromProto(move.step().getFinish().getAfterList()));
      }
      case LogEntry.Chunk chunk ->
          state.chunkedCommands.add(
              chunk.chunkedId(), chunk.chunkIndex(), chunk.content(), state.replicatedTimeMillis);
      case LogEntry.Unpack unpack -> {
        ByteString data = state.chunkedCommands.take(unpack.chunkedId());
        if (!data.isEmpty()) {
          return run(EntryCodec.decode(data.asReadOnlyByteBuffer()), listener);
        }
      }
      case LogEntry.OpenSender open ->
          state.senders.open(open.node(), open.incarnation(), state.index);
      case LogEntry.Archived archived -> state.archive.apply(archived, state.index);
      case LogEntry.Raise raise -> raise(raise.featureLevel());
      case LogEntry.Withdraw withdraw -> withdraw.waiters().forEach(blocking::withdraw);
    }
    return EntryResult.NONE;
  }

  /** Advances past an entry that has no data for the state machine. */
  public void skip(long entryTerm, long entryIndex) {
    if (entryIndex <= state.index) {
      throw new IllegalStateException(
          "entry " + entryIndex + " is out of order: last applied index is " + state.index);
    }
    if (entryTerm != state.term) {
      blocking.dropAll();
      state.chunkedCommands.endTerm();
      state.completedBatches.endTerm();
    }
    state.term = entryTerm;
    state.index = entryIndex;
  }

  private void resetClock(LogEntry.ResetClock reset) {
    if (reset.term() == state.term
        && reset.timestampMillis() < state.replicatedTimeMillis
        && !hasExpiredKeys()) {
      state.replicatedTimeMillis = reset.timestampMillis();
      state.clock.reset();
      databases.beginWrite(state.replicatedTimeMillis, state.version());
      moves.endExport(); // Its destination derives expirations from times that never decrease.
    }
  }

  private void evict(List<BatchItem.Watched> keys) {
    for (BatchItem.Watched each : keys) {
      if (locks.isLocked(new DatabaseKey(each.database(), each.key()))) {
        continue;
      }
      long before = databases.stats().evicted();
      databases.at(each.database()).evict(each.key(), each.version());
      if (databases.stats().evicted() != before) {
        moves.evicted(each.database(), each.key());
      }
    }
    blocking.serve();
  }

  private void raise(int level) {
    if (level > FeatureLevel.NEWEST) {
      throw new IllegalStateException(
          "the shard was raised to feature level "
              + level
              + ", but this version only supports up to "
              + FeatureLevel.NEWEST);
    }
    state.featureLevel = Math.max(state.featureLevel, level);
    rebind();
  }

  /**
   * Updates all components that reference the state, after its keyspace, settings or feature level
   * changed.
   */
  private void rebind() {
    state.libraries.compiler = libraryCompiler;
    databases = state.databases();
    databases.beginWrite(state.replicatedTimeMillis, state.version());
    databases.events(executor.observer());
    databases.accessStats().settings(state.settings.memory(state.featureLevel));
    databases.countPackedSizes(state.featureLevel >= FeatureLevel.PACKED_SIZES);
    databases.exactWatch(state.featureLevel >= FeatureLevel.EXACT_WATCH);
    storedValues.rebind(databases);
    executor.rebind(state);
    deduplicator.rebind(state);
    blocking.rebind(state);
    moves.rebind(state);
    participant.rebind(state);
  }

  private EntryResult runBatch(List<BatchItem> items, BatchItemListener listener) {
    Reply[] replies = new Reply[items.size()];
    int newWaiters = 0;
    int lastLoggedPosition = 0;
    LockDeferrals deferrals = null;
    reads.beginBatch();
    int logged = 0; // unlogged reads must not shift the PRNG seeds of logged items
    for (int i = 0; i < replies.length; i++) {
      int offset = i % PREFETCH_WINDOW;
      if (offset == 0) {
        for (int j = i; j < Math.min(i + PREFETCH_WINDOW, replies.length); j++) {
          upcoming[j - i] = addPrefetchHint(items.get(j));
        }
        prefetch();
      }
      if (executor.isExhausted() && !deduplicator.followsEndOfRun(items.get(i))) {
        if (items.get(i) instanceof BatchItem.LocalRead) {
          replies[i] = Reply.DEFERRED; // Followers do not see it, so it must not end the entry.
          continue;
        }
        Arrays.fill(replies, i, replies.length, Reply.DEFERRED);
        break;
      }
      BatchItem item = items.get(i);
      if (item instanceof BatchItem.Chunked chunked) {
        ByteString packed = state.chunkedCommands.peek(chunked.chunkedId());
        item = packed.isEmpty() ? chunked : EntryCodec.unpack(packed);
        upcoming[offset] = addPrefetchHint(item);
        prefetch();
      }
      if (deferrals != null || !locks.isEmpty()) {
        deferrals = deferrals == null ? new LockDeferrals(locks) : deferrals;
        if (deferrals.defers(item, executor.observer().mayDeferRead(i))) {
          replies[i] = Reply.DEFERRED;
          logged += item instanceof BatchItem.LocalRead ? 0 : 1;
          listener.itemCompleted();
          continue;
        }
      }
      if (items.get(i) instanceof BatchItem.Chunked chunked) {
        state.chunkedCommands.remove(chunked.chunkedId());
      }
      boolean followsDeferral =
          executor.isExhausted() && replies[lastLoggedPosition] instanceof Reply.Deferred;
      executor.localValues().setChunked(items.get(i) instanceof BatchItem.Chunked);
      executor.observer().itemStarted(i);
      databases.accessStats().counting(executor.observer().usesKeys(i));
      if (item instanceof BatchItem.Forwarded forwarded) {
        replies[i] = runForwarded(forwarded, upcoming[offset], logged++);
      } else if (item instanceof BatchItem.LocalRead read) {
        replies[i] = readInBatch(items, i, read);
      } else {
        replies[i] =
            runLogged(item, Scope.CLUSTER, /* keepsReply= */ false, 0, upcoming[offset], logged++);
      }
      newWaiters += replies[i] instanceof Reply.Waits ? 1 : 0;
      if (!(item instanceof BatchItem.LocalRead || followsDeferral)) {
        lastLoggedPosition = i;
      }
      executor.observer().itemEnded(i, replies[i]);
      serveAfter(item);
      listener.itemCompleted();
    }
    int exhaustedAt = executor.isExhausted() ? lastLoggedPosition : -1;
    return new EntryResult(
        replies,
        exhaustedAt,
        reads.isExhausted(),
        newWaiters,
        false,
        deferrals != null && deferrals.any(),
        deferrals != null && deferrals.anyLogged());
  }

  /**
   * Runs a command or a transaction.
   *
   * @param command the command of a single-command item, if it is known
   * @param position the item's position among the entry's logged items
   */
  private Reply runLogged(
      BatchItem item,
      Scope scope,
      boolean keepsReply,
      long maxReplyBytes,
      @Nullable Command command,
      int position) {
    if (state.featureLevel >= FeatureLevel.EXACT_WATCH) {
      state.versionedItems++;
      databases.version(state.version());
    }
    long randomSeed =
        executor
            .localValues()
            .beginItem(position, item, DeterministicRandom.seed(seed, state.index, position));
    if (item instanceof BatchItem.Transaction transaction) {
      executor.begin(
          item.caller(), scope, keepsReply, maxReplyBytes, /* transaction= */ true, randomSeed);
      Reply reply = executor.undoable().run(transaction, moves);
      executor.end();
      return reply;
    }
    if (!(item instanceof BatchItem.Single single)) {
      return CHUNKS_LOST;
    }
    executor.begin(
        item.caller(), scope, keepsReply, maxReplyBytes, /* transaction= */ false, randomSeed);
    Reply reply = executor.undoable().run(command, single, moves);
    executor.end();
    if (reply instanceof Reply.Waits) {
      blocking.add(new Waiter.Name(state.index, position), executor.blockingCondition(), scope);
    }
    return reply;
  }

  private Reply runForwarded(BatchItem.Forwarded item, @Nullable Command command, int position) {
    TransactionStep.Kind step = command == null ? StepCodec.kindOf(item) : null;
    if (step != null) {
      return runStep(item, step, position);
    }
    Reply known = deduplicator.replyWithoutRunning(item, blocking::withdraw);
    if (known != null) {
      return known;
    }
    executor.redirection().setExceedsCoordinator(item.exceedsCoordinator());
    Reply reply =
        runLogged(
            item.item(),
            item.scope(),
            /* keepsReply= */ true,
            item.maxReplyBytes(),
            command,
            position);
    if (reply instanceof Reply.Deferred) {
      return reply;
    }
    return deduplicator.record(
        item,
        reply,
        executor.lastReplyBytes(),
        executor.isExhausted(),
        new Waiter.Name(state.index, position));
  }

  private Reply runStep(BatchItem.Forwarded item, TransactionStep.Kind kind, int position) {
    if (state.featureLevel < FeatureLevel.CROSS_SHARD_TRANSACTIONS) {
      return StepResult.Refusal.NOT_SERVED.toReply(); // The shard is about to be raised.
    }
    Reply known =
        kind.isIdempotent() ? null : deduplicator.replyWithoutRunning(item, blocking::withdraw);
    if (known != null) {
      return known;
    }
    state.versionedItems++;
    databases.version(state.version());
    Waiter.Name name = new Waiter.Name(state.index, position);
    executor.begin(
        Permissions.ALL, item.scope(), /* keepsReply= */ true, 0, /* transaction= */ true, 0);
    Reply reply = participant.apply((BatchItem.Single) item.item(), name);
    executor.end();
    return kind.isIdempotent() || reply instanceof Reply.Deferred
        ? reply
        : deduplicator.record(item, reply, 0, false, name);
  }

  private Reply readInBatch(List<BatchItem> items, int position, BatchItem.LocalRead read) {
    if (reads.isExhausted() && executor.observer().mayDeferRead(position)) {
      return Reply.DEFERRED;
    }
    if (locks.mustWait(read)) {
      return READ_MET_LOCK;
    }
    long randomSeed = DeterministicRandom.seed(seed, state.index, ~position);
    Reply reply = readAtReplicatedTime(read, randomSeed, reads.nextLimitBytes());
    databases.beginWrite(state.replicatedTimeMillis, state.version());
    reads.charge(executor.lastRead());
    if (state.featureLevel >= FeatureLevel.EXACT_WATCH) {
      return reply;
    }
    boolean mayServe = !state.blocked.waiters.isEmpty();
    return watchedVersions.adjusted(items, position, state.index, mayServe, read, reply);
  }

  private Reply readAtReplicatedTime(BatchItem.LocalRead read, long randomSeed, long limitBytes) {
    Command command = read.command();
    byte[][] argv = read.argv();
    long nowMillis = state.replicatedTimeMillis;
    if (command.equals(StepCodec.UNLOGGED)) {
      return participant.read(argv, nowMillis, limitBytes);
    }
    return requireNonNull(
        executor.read(
            command, argv, read.caller(), read.scope(), nowMillis, randomSeed, limitBytes),
        "a read at the replicated clock's time needed a clock advance");
  }

  /**
   * Starts recording up to {@code maxBytes} of replies for the next batch, on the current state.
   */
  public ReplyRecorder recorder(EntryBudget budget, long nowMicros, long maxBytes) {
    return new ReplyRecorder(
        forecast,
        state,
        executor.observer(),
        budget,
        Math.max(nowMicros, state.replicatedTimeMillis * 1000),
        maxBytes);
  }

  /** Whether {@link CallForecast#mentionsCommand} holds for any function library. */
  public boolean librariesMentionCommand() {
    return state.libraries.texts().stream()
        .anyMatch(text -> CallForecast.mentionsCommand(text.toByteArray()));
  }

  /** Starts a cost estimate, on the current state, for a batch that has no budget in the log. */
  public CostEstimate estimate(EntryBudget budget) {
    // A read does not modify the keyspace, even if a key has expired.
    databases.beginRead(state.replicatedTimeMillis, state.replicatedTimeMillis);
    databases.accessStats().counting(false);
    return new CostEstimate(
        executor,
        databases.at(Databases.FIRST),
        budget,
        state.settings.at(state.featureLevel).maxSteps(),
        (command, argv) ->
            readAtReplicatedTime(
                new BatchItem.LocalRead(command, argv), seed, budget.replyBytes()));
  }

  /**
   * Records the item's key for prefetching. Returns the command of a single-command item, or null.
   */
  private @Nullable Command addPrefetchHint(BatchItem item) {
    return addPrefetchHint(Databases.FIRST, item);
  }

  private @Nullable Command addPrefetchHint(int database, BatchItem item) {
    return switch (item) {
      case BatchItem.Single single -> {
        Command command = executor.findLogged(single.argv());
        if (command != null) {
          addPrefetchHint(database, command, single.argv());
        }
        yield command;
      }
      case BatchItem.LocalRead read -> {
        addPrefetchHint(read.scope().database(), read.command(), read.argv());
        yield null;
      }
      case BatchItem.Transaction transaction -> null;
      case BatchItem.Chunked chunked -> null;
      case BatchItem.Forwarded forwarded ->
          addPrefetchHint(forwarded.scope().database(), forwarded.item());
    };
  }

  /**
   * Records an upcoming command for {@link #prefetch}, at most {@link #PREFETCH_WINDOW} per
   * prefetch. Only affects performance.
   */
  public void addPrefetchHint(int database, Command command, byte[][] argv) {
    prefetchHints.add(database, command, argv);
  }

  /** Prefetches the keys of the recorded commands together. */
  public void prefetch() {
    prefetchHints.prefetch(databases);
  }

  /** The source of the search indexes. */
  public StoredValues storedValues() {
    return storedValues;
  }

  /** The source of change records for Redis replicas. */
  public ChangeRecorder changes() {
    return executor.changes();
  }

  /** The shard's slot migration handler. */
  public SlotMoves moves() {
    return moves;
  }

  /** The shard's side of transactions across shards. */
  public TransactionParticipant transactions() {
    return participant;
  }

  /** The checks against the locks of transactions across shards. */
  public LockChecks locks() {
    return locks;
  }

  /** The reads that a replica with a lease serves immediately. */
  public LeaseReads leaseReads() {
    return leaseReads;
  }

  /** The effects of applied entries on blocked clients. */
  public BlockedClientEffects effects() {
    return effects;
  }

  /** The ID of this process as a sender of forwarded commands; 0 if it is not registered. */
  public long senderId(NodeId node, long incarnation) {
    return state.senders.idOf(node, incarnation);
  }

  /** The replies that this replica keeps for senders. */
  public KeptReplies keptReplies() {
    return deduplicator.keptReplies();
  }

  /** Sets the observer. */
  public void observer(StateMachineObserver observer) {
    executor.observer(observer);
    databases.events(observer);
  }

  /** The keyspace notification settings as of the last entry. */
  public NotificationConfig notificationConfig() {
    return state.settings.at(state.featureLevel).notifications();
  }

  /** Sets the factory of the queues for slot exports, and for undo records that outgrow memory. */
  public void setChunkQueues(Supplier<ChunkQueue> queues) {
    moves.setExportQueues(queues);
    executor.undoable().setQueues(queues);
  }

  /** Sets the listener for write calls. */
  void writeCallListener(WriteCallListener listener) {
    executor.writeCallListener(listener);
  }

  /** The approximate heap that the blocked clients use, given the padding of an array. */
  public long waiterBytes(LongUnaryOperator paddingOfArray) {
    return state.blocked.waiters.heapBytes(paddingOfArray);
  }

  /** Whether this client is blocked. Its ID is not useful on another replica. */
  public boolean isBlocked(Waiter.Name name) {
    return state.blocked.waiters.find(name) != null;
  }

  /**
   * Whether a blocked client's key has changed and the client has not been served yet. Between
   * entries this happens only at feature level 2, from a sweep until the next logged command,
   * eviction or freeze. Ready keys and their order affect later results but are not part of a
   * snapshot, so a replica must not take one meanwhile.
   */
  public boolean hasReadyKeys() {
    return state.blocked.waiters.hasWaiterOnReadyKey();
  }

  // ---------------------------------------------------------------- reads

  /**
   * Executes a read on the current state.
   *
   * @param read the options; receives the cost unless the read is deferred
   * @param nowMillis the time of the read, in Unix milliseconds; the replicated clock is used if it
   *     is later
   * @param randomSeed PRNG seed for commands with random replies
   * @return the reply; {@link Reply#DEFERRED} if it must wait for a lock; or null if the read
   *     encountered an expiration time between the replicated clock and now; an {@link
   *     LogEntry.Advance} to at least {@code nowMillis} must then be applied before retrying with
   *     the same time
   */
  public @Nullable Reply read(
      UnloggedRead read, Command command, byte[][] argv, long nowMillis, long randomSeed) {
    databases.accessStats().counting(read.usesKeys);
    state.clock.leaderTime(read.leaderMicros);
    locks.ignore(read.ignoresLocks);
    try {
      if (locks.mustWait(read.scope, command, argv)) {
        return Reply.DEFERRED;
      }
      Reply reply =
          command.equals(StepCodec.UNLOGGED)
              ? participant.read(argv, nowMillis, read.limitBytes)
              : executor.read(
                  command, argv, read.caller, read.scope, nowMillis, randomSeed, read.limitBytes);
      read.finish(executor.lastRead());
      return reply;
    } finally {
      locks.ignore(false);
      databases.releaseLongKeys();
    }
  }

  /** Executes a read with the default options. */
  public @Nullable Reply read(Command command, byte[][] argv, long nowMillis, long randomSeed) {
    return read(new UnloggedRead(), command, argv, nowMillis, randomSeed);
  }

  /** Limits the memory for the reply and the temporary results of each read in later batches. */
  public void limitBatchReads(long replyBytes) {
    reads.limit(replyBytes);
  }

  /** The limit on the work of one command, script or transaction, in steps. */
  public long maxSteps() {
    return state.settings.at(state.featureLevel).maxSteps();
  }

  /**
   * Sets whether a client of this replica may read the replies of subsequent entries. If not, large
   * replies are not built, and {@link #apply} returns placeholders for them.
   */
  public void repliesNeeded(boolean needed) {
    executor.repliesNeeded(needed);
  }

  /** Sets whether the reads in subsequent entries count as this replica's hits and misses. */
  public void countLoggedReads(boolean on) {
    executor.countLoggedReads(on);
  }

  /** The replicated clock: the largest timestamp of all applied entries, in Unix milliseconds. */
  public long replicatedTimeMillis() {
    return state.replicatedTimeMillis;
  }

  /** The index of the last entry applied or skipped, −1 before the first. */
  public long appliedIndex() {
    return state.index;
  }

  /** The term of the last entry applied or skipped, −1 before the first. */
  public long appliedTerm() {
    return state.term;
  }

  /** Whether the shard has applied its Genesis entry. */
  public boolean isInitialized() {
    return state.isInitialized();
  }

  /** Whether the shard serves this slot. */
  public boolean owns(int slot) {
    return state.ownership.owns(slot);
  }

  /** The slots that the shard serves, in order, as ranges with one epoch each. */
  public List<LogEntry.SlotRange> owned() {
    return state.ownership.ranges();
  }

  /** The version of the current settings. */
  public long settingsVersion() {
    return state.settings.version();
  }

  /** The version of the current function libraries. */
  public long librariesVersion() {
    return state.libraries.version();
  }

  /** The scripts that only this replica has cached. */
  public LocalScripts localScripts() {
    return state.scripts.local;
  }

  /** Sets the compiler of function libraries, so that replicas can share their code. */
  public void compileLibrariesWith(Function<List<ByteString>, LibrarySet> compiler) {
    libraryCompiler = compiler;
    state.libraries.compiler = compiler;
  }

  /** The approximate memory of the cached scripts, which {@link #bytes} does not count. */
  public long scriptBytes() {
    return state.scripts.memoryBytes() + state.libraries.sourceBytes();
  }

  /** The approximate memory of the outcomes that it keeps to recognize resent commands. */
  public long senderBytes() {
    return state.senders.windowBytes();
  }

  /** The approximate memory of the calls that it has predicted for scripts. */
  public long forecastBytes() {
    return forecast.bytes();
  }

  /** The approximate memory of the flushes that the archive has not confirmed. */
  public long unarchivedFlushBytes() {
    return state.archive.bytes();
  }

  /** Statistics on the cached scripts and functions. */
  public ScriptCounts scriptCounts() {
    return ScriptCounts.of(state);
  }

  /**
   * The result of the {@link LogEntry.Archived} entries, with the flushes since then that are not
   * archived yet. Its generation is 0 before the first such entry.
   */
  public ArchiveState archiveState() {
    return state.archive.describe();
  }

  /** The current feature level. */
  public int featureLevel() {
    return state.featureLevel;
  }

  /** The number of keys in all databases, including expired keys that have not been swept yet. */
  public long keys() {
    return databases.size();
  }

  /** The replica's current statistics. */
  public ShardStats stats() {
    var counts = databases.stats();
    List<DatabaseSize> sizes =
        databases.all().stream()
            .filter(each -> each.size() > 0)
            .map(each ->
                new DatabaseSize(
                    each.database(),
                    each.size(),
                    each.sizeWithTtl(),
                    each.meanExpiresAtMillis(),
                    each.sizes()))
            .toList();
    return new ShardStats(
        counts.changes() - changesAtSnapshot,
        counts.expired(),
        counts.evicted(),
        counts.hits(),
        counts.misses(),
        state.replicatedTimeMillis,
        sizes,
        counts.expirations());
  }

  /** Returns a task that counts the changes made until now as saved. Run it on the shard loop. */
  public Runnable beginSave() {
    long changes = databases.stats().changes();
    return () ->
        changesAtSnapshot = Math.clamp(changes, changesAtSnapshot, databases.stats().changes());
  }

  /** Resets the expired, evicted, hit and miss counters. */
  public void resetCounts() {
    databases.stats().reset();
  }

  /** The number of keys in a slot, with those of the database whose anchor it is. */
  public long keysInSlot(int slot) {
    return slot >= 0 && slot < HashSlot.COUNT ? databases.sizeOfSlot(slot) : 0;
  }

  /** Whether any read at this time may be slow, because it has to skip expired hash fields. */
  public boolean mayHideFields(long nowMillis) {
    return databases.mayHideFields(Math.max(nowMillis, state.replicatedTimeMillis));
  }

  /**
   * The earliest expiration time of any key in Unix milliseconds, or −1. The leader's next sweep is
   * due then.
   */
  public long firstExpiresAtMillis() {
    return databases.firstExpiresAtMillis();
  }

  /** Whether a key or hash field has expired by the replicated clock, and is still stored. */
  public boolean hasExpiredKeys() {
    long first = firstExpiresAtMillis();
    return first >= 0 && first <= state.replicatedTimeMillis;
  }

  /**
   * Returns up to {@code limit} unlocked keys that expire at or before this time, for the leader's
   * {@link LogEntry.Sweep}.
   */
  public List<DatabaseKey> due(long nowMillis, int limit) {
    if (locks.isEmpty()) {
      return dueKeys(nowMillis, limit);
    }
    return dueKeys(nowMillis, limit + state.transactions.lockedKeys()).stream()
        .filter(key -> !locks.isLocked(key))
        .limit(limit)
        .toList();
  }

  private List<DatabaseKey> dueKeys(long nowMillis, int limit) {
    List<Keyspace> longestOverdueFirst = new ArrayList<>(databases.all());
    longestOverdueFirst.removeIf(each -> state.transactions.isLockedWhole(each.database()));
    longestOverdueFirst.sort(Comparator.comparingLong(Keyspace::firstExpiresAtMillis));
    List<DatabaseKey> keys = new ArrayList<>();
    for (Keyspace each : longestOverdueFirst) {
      each.due(
          nowMillis, limit - keys.size(), key -> keys.add(new DatabaseKey(each.database(), key)));
    }
    return keys;
  }

  /**
   * Returns up to {@code limit} keys whose blocked clients may succeed at this time. A {@link
   * LogEntry.Sweep} with these keys retries them.
   */
  public List<DatabaseKey> dueForRetry(long nowMillis, int limit) {
    return blocking.dueForRetry(nowMillis, limit);
  }

  // ---------------------------------------------------------------- memory

  /** See {@link Databases#bytes}. */
  public long bytes() {
    return databases.bytes();
  }

  /** See {@link Databases#heapBound}. */
  public HeapBound heapBound() {
    return databases.heapBound();
  }

  /** How much bulk loads added to {@link #bytes} in the last entry. */
  public long loadedBytes() {
    return executor.loadedBytes();
  }

  /** See {@link Databases#largestMutableStringBytes}. */
  public long largestMutableStringBytes() {
    return databases.largestMutableStringBytes();
  }

  /** The size of the chunks that no entry has consumed yet. */
  public long chunkBytes() {
    return state.chunkedCommands.bytes();
  }

  /** See {@link EntryCodec#countArrays}; 0 if it has no chunks of this command. */
  public long chunkedArrays(long chunkedId) {
    return hasChunks(chunkedId) ? EntryCodec.countArrays(state.chunkedCommands.peek(chunkedId)) : 0;
  }

  /** Whether it has chunks of this command. */
  public boolean hasChunks(long chunkedId) {
    return state.chunkedCommands.has(chunkedId);
  }

  /** The memory settings as of the last entry. */
  public MemorySettings memorySettings() {
    return databases.accessStats().settings();
  }

  /** Whether the eviction policy allows evicting any key. */
  public boolean canEvict() {
    return databases.canEvict();
  }

  /**
   * Selects keys totaling about this many bytes for the leader's {@link LogEntry.Evict}, best
   * candidates first; see {@link EvictionSampler}.
   */
  public List<BatchItem.Watched> evictionCandidates(long bytes, long nowMillis) {
    List<BatchItem.Watched> keys = new ArrayList<>();
    DeterministicRandom random =
        new DeterministicRandom(DeterministicRandom.seed(seed, state.index, nowMillis));
    EvictionSampler sampler = new EvictionSampler(databases, nowMillis, random::next);
    if (!locks.isEmpty()) {
      sampler.skipDatabases(state.transactions::isLockedWhole);
      sampler.exempt((database, key) -> locks.isLocked(new DatabaseKey(database, key)));
    }
    sampler.choose(
        bytes, (database, key, version) -> keys.add(new BatchItem.Watched(key, version, database)));
    return keys;
  }

  /** The number of keys evicted since this replica started or since {@link #resetCounts}. */
  public long evictedKeys() {
    return databases.stats().evicted();
  }

  // ---------------------------------------------------------------- snapshots and checks

  /**
   * Advances the running snapshot or check by about this many bytes, and returns whether work
   * remains. While {@link #hasWork}, the shard loop calls this when idle and between entries.
   */
  public boolean step(int byteBudget) {
    return scans.step(byteBudget);
  }

  /** Whether a snapshot or a check is in progress. */
  public boolean hasWork() {
    return scans.hasWork();
  }

  /**
   * Starts a snapshot of the current state. Its chunks go to the consumer in order, during {@link
   * #step} and {@link #apply}. Only one snapshot can run at a time. It is exact unless {@link
   * #hasReadyKeys}.
   *
   * @throws IllegalStateException if a snapshot is already in progress
   */
  public ShardSnapshot beginSnapshot(Consumer<byte[]> chunks) {
    return beginSnapshot(SlotSet.ALL, chunks);
  }

  /** Starts a snapshot that has only the keys of these slots. */
  public ShardSnapshot beginSnapshot(SlotSet slots, Consumer<byte[]> chunks) {
    ShardSnapshot snapshot = scans.beginSnapshot(state, slots, chunks);
    changesAtSnapshot = databases.stats().changes();
    return snapshot;
  }

  /**
   * Passes on the keys that a snapshot of these slots would have, all at once and without copies.
   */
  public void visitKeys(SlotSet slots, ChunkReader.KeyConsumer consumer) {
    KeyForwarder.walk(databases, slots, consumer);
  }

  /** Returns the encoded header that a snapshot of the current state would have. */
  public byte[] snapshotHeader() {
    return state.header();
  }

  /** Starts a check of the current state, as a CHECK entry does, without changing that state. */
  public void beginCheck(long checkId) {
    scans.beginCheck(checkId, state);
  }

  /** Cancels the running check, if any. */
  public void cancelCheck() {
    scans.cancelCheck();
  }

  /** Cancels the running snapshot, if any. */
  public void cancelSnapshot() {
    scans.cancelSnapshot();
  }

  /**
   * Replaces the whole state with a snapshot. The old state is dropped first, because the heap may
   * not hold both. The new state takes effect only after it is fully read and verified.
   *
   * @throws IOException if the stream fails; the state machine is then empty
   * @throws io.flotilla.statemachine.bytes.ByteSource.CorruptException if this is not a complete
   *     snapshot that this release can read; the state machine is then empty
   */
  public void restore(InputStream in) throws IOException {
    dropState();
    ShardState fresh = new ShardState();
    try {
      new ChunkReader(in, fresh::restoreChunk).read(header -> fresh.restore(header)::at);
    } finally {
      restoredHeap = fresh.databases().heapBound();
    }
    fresh.transactionsSection.endRestore();
    Databases restored = fresh.databases();
    if (fresh.featureLevel < FeatureLevel.CROSS_SHARD_TRANSACTIONS) {
      fresh.blocked.recoverReadyKeys(restored); // An AWAIT step also blocks on missing streams.
    }
    restored.hide(fresh.moving.slots());
    restored.releaseLongKeys();
    state = fresh;
    rebind();
    changesAtSnapshot = databases.stats().changes();
  }

  /** The heap of the keys that the last {@link #restore} has read, even if it then failed. */
  public HeapBound restoredHeap() {
    return restoredHeap;
  }

  /** Makes the state machine empty, as it is before its first entry. */
  public void dropState() {
    Databases old = databases;
    scans.cancelCheck();
    scans.cancelSnapshot();
    state = new ShardState();
    rebind();
    changesAtSnapshot = 0;
    // An aborted snapshot or export still refers to the keyspace until its owner notices.
    old.discard();
  }
}
