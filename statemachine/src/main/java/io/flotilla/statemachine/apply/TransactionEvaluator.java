package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.apply.OpenTransactions.Holder;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandKeys;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.MigrationFence;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.StepResult.Refusal;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a transaction's calls at the leader without changing replicated state. A key is copied to a
 * scratch keyspace before the first write to it; large collections share their leaves with the
 * copy. All transactions share that keyspace, because each has locked its keys.
 *
 * <p>Not replicated. Confined to the shard loop.
 */
final class TransactionEvaluator {
  private static final long DEFAULT_MAX_BYTES = 64 << 20;

  /** The work of an operation that is reported separately: about 10 microseconds. */
  private static final long COSTLY_STEPS = 1000;

  private static final EntryBudget WITHOUT_LOCKS = new EntryBudget(0, 0, 0, 0);

  private static final Reply.Error EFFECTS_TOO_LARGE =
      new Reply.Error(
          "ERR the writes of a request across shards exceed write.max-command-mebibytes or a sixteenth of the heap on a shard's leader; it was not run");

  /** One attempt's progress on this leader. */
  private static final class Progress {
    final ScratchKeys copied = new ScratchKeys();
    CopiedPages pages = new CopiedPages();
    int sequence;
    Reply lastReply = Reply.NIL;
    long steps;
    long grownBytes;
    long growthBytes;
    long effectBytes;

    /** The memory of its copies and of its last reply. */
    long bytes;

    long replyBytes;

    /** One bit for each database that it has flushed. */
    int flushed;

    boolean hasFlushed(int database) {
      return (flushed >> database & 1) != 0;
    }

    /** Whether the real key may differ from what the attempt must see. */
    boolean hasReplaced(DatabaseKey key) {
      return hasFlushed(key.database()) || copied.contains(key);
    }
  }

  private final CommandExecutor executor;
  private final ReservedGrowth reserved;
  private final Map<TransactionId, Progress> attempts = new TreeMap<>();
  private ShardState state;
  private @Nullable Databases scratch;
  private long maxBytes = DEFAULT_MAX_BYTES;
  private LongSupplier maxEffectBytes = () -> Long.MAX_VALUE;
  private long totalBytes;

  /** Distinguishes the versions of this state from those of one that a snapshot has replaced. */
  private long firstIndex;

  /** A snapshot lacks the times of unversioned changes, so any key may have changed by then. */
  private long firstVersion;

  TransactionEvaluator(CommandExecutor executor, ReservedGrowth reserved, ShardState state) {
    this.reserved = reserved;
    this.executor = executor;
    this.state = state;
  }

  void rebind(ShardState newState) {
    if (!newState.equals(state)) {
      state = newState;
      firstIndex = state.index;
      firstVersion = state.version();
      attempts.clear();
      scratch = null;
      totalBytes = 0;
      reserved.clear();
    }
  }

  long copyBytes() {
    return totalBytes;
  }

  long scratchBytes() {
    return scratch == null ? 0 : scratch.fixedBytes();
  }

  void limitMemory(long bytes) {
    maxBytes = bytes;
  }

  void limitEffects(LongSupplier bytes) {
    maxEffectBytes = bytes;
  }

  /** Releases an attempt's copies. */
  void discard(TransactionId id) {
    Progress progress = attempts.isEmpty() ? null : attempts.remove(id);
    if (progress != null) {
      dropCopies(progress);
    }
  }

  private void dropCopies(Progress progress) {
    if (scratch != null) {
      progress.copied.clear(scratch);
    }
    addBytes(progress, -progress.bytes);
    reserved.add(-progress.grownBytes, -progress.growthBytes);
    progress.pages = new CopiedPages();
    progress.flushed = 0;
    progress.grownBytes = 0;
    progress.growthBytes = 0;
    progress.effectBytes = 0;
    progress.replyBytes = 0;
  }

  private void addBytes(Progress progress, long bytes) {
    progress.bytes += bytes;
    totalBytes += bytes;
  }

  private Databases scratch() {
    if (scratch == null) {
      scratch = new Databases(state.databases().at(Databases.FIRST).hash());
      scratch.countPackedSizes(true);
    }
    return scratch;
  }

  Reply evaluate(TransactionStep.Evaluate step, long nowMillis, long limitBytes) {
    long maxReplyBytes = Math.min(step.maxReplyBytes(), limitBytes);
    TransactionId id = step.id();
    if (id == null) {
      return evaluateUnlocked(step, Math.max(nowMillis, state.replicatedTimeMillis), maxReplyBytes);
    }
    Holder holder = state.transactions.holder(id);
    ReservedGrowth.AtLock lock = holder == null ? null : holder.lastLock;
    Progress progress = attempts.get(id);
    int last = progress == null ? 0 : progress.sequence;
    if (progress != null && step.sequence() == last) {
      step.operations()
          .forEach(this::reportRead); // The events of the first run may have been dropped.
      executor.lastRead().replyBytes = progress.replyBytes;
      return progress.lastReply;
    }
    if (holder == null
        || lock == null
        || step.sequence() < last
        || (!step.restarts() && step.sequence() != last + 1)) {
      return Refusal.LOCKS_LOST.toReply();
    }
    for (DatabaseKey key : keysOf(step)) {
      if (!holder.equals(state.transactions.holderOf(key))) {
        return Refusal.LOCKS_LOST.toReply();
      }
    }
    Refusal refusal = refusalOfDatabases(step, holder);
    if (refusal != null) {
      return refusal.toReply();
    }
    holder.activity++;
    if (progress == null) {
      progress = new Progress();
      attempts.put(id, progress);
    } else if (step.restarts()) {
      dropCopies(progress);
      progress.steps = 0;
    }
    progress.sequence = step.sequence();
    long othersBytes = totalBytes - progress.bytes + state.transactions.bytes() - holder.bytes;
    if (othersBytes > maxBytes) {
      return fail(id, Refusal.OVERLOADED.toReply());
    }
    EntryBudget budget = reserved.remaining(lock, state.databases().bytes());
    long growthBefore = progress.growthBytes;
    progress.lastReply =
        new Pass(
                progress,
                holder,
                budget,
                Math.max(step.timeMillis(), holder.timeMillis),
                maxReplyBytes)
            .run(step.operations());
    if (progress.lastReply instanceof Reply.Error) {
      return fail(id, progress.lastReply);
    }
    if (progress.growthBytes > growthBefore && !reserved.admits(progress.growthBytes, budget)) {
      return fail(id, Refusal.OVERLOADED.toReply());
    }
    return progress.lastReply;
  }

  /** Returns null if the step's calls on whole databases can run. */
  private @Nullable Refusal refusalOfDatabases(TransactionStep.Evaluate step, Holder holder) {
    for (Operation operation : step.operations()) {
      if (operation instanceof Operation.Call call && commandOf(call).coverage().hasUnnamedKeys()) {
        Command command = commandOf(call);
        if ((command.coverage().databases(call.database()) & ~holder.databases) != 0) {
          return Refusal.LOCKS_LOST;
        }
        if (command.coverage() == Coverage.DATABASE
            && !TransactionListing.isServed(state, command, call)) {
          return Refusal.NOT_SERVED;
        }
      }
    }
    return null;
  }

  /** Frees the memory of an attempt that its coordinator will abort, without waiting for that. */
  private Reply fail(TransactionId id, Reply reply) {
    discard(id);
    return reply;
  }

  private Reply evaluateUnlocked(
      TransactionStep.Evaluate step, long nowMillis, long maxReplyBytes) {
    List<DatabaseKey> keys = keysOf(step);
    if (!state.isInitialized()
        || !keys.stream().allMatch(key -> state.ownership.owns(key.owningSlot()))) {
      return Refusal.NOT_SERVED.toReply();
    }
    for (DatabaseKey key : keys) {
      if (state.transactions.holderOf(key) != null) {
        return step.waits() ? Reply.DEFERRED : Refusal.CONFLICT.toReply();
      }
    }
    boolean readsVersion = step.operations().stream().anyMatch(Operation.Version.class::isInstance);
    long timeMillis =
        readsVersion || step.timeMillis() == 0
            ? Math.max(step.timeMillis(), nowMillis)
            : step.timeMillis();
    Progress progress = new Progress();
    Reply reply =
        new Pass(progress, null, WITHOUT_LOCKS, timeMillis, maxReplyBytes).run(step.operations());
    dropCopies(progress);
    return reply;
  }

  private List<DatabaseKey> keysOf(TransactionStep.Evaluate step) {
    List<DatabaseKey> keys = new ArrayList<>();
    for (Operation operation : step.operations()) {
      switch (operation) {
        case Operation.Call call ->
            keys.addAll(CommandKeys.of(call.database(), commandOf(call), call.argv()));
        case Operation.Version version -> keys.add(version.key());
        case Operation.StreamPosition position -> keys.add(position.key());
        case Operation.Watch watch -> keys.add(watch.key());
        case Operation.IsLocked query -> {}
        case Operation.Source source -> {}
        case Operation.Peek peek -> {}
        case Operation.Environment environment -> {}
      }
    }
    return keys;
  }

  private Command commandOf(Operation.Call call) {
    return executor.findInternal(call.argv());
  }

  private void reportRead(Operation operation) {
    if (operation instanceof Operation.Call call
        && commandOf(call).body() instanceof Command.Body.Read) {
      executor.observer().readStarted(commandOf(call), call.argv());
      executor.observer().readEnded();
    }
  }

  /**
   * A number that changes with everything that can satisfy or fail a blocked reader of a stream.
   * The same on all replicas.
   */
  static long streamPosition(Keyspace keyspace, byte[] key, Meter meter) {
    if (!DataType.STREAM.equals(keyspace.typeOf(key))) {
      return 0;
    }
    StreamValue stream = DataType.STREAM.cast(requireNonNull(keyspace.inspect(key)));
    long position =
        DeterministicRandom.seed(
            keyspace.versionOf(key), stream.lastId().ms(), stream.lastId().seq());
    for (StreamGroup group : stream.groups()) {
      meter.worked(Meter.ELEMENT_STEPS + (long) group.name().length);
      position +=
          DeterministicRandom.seed(
              keyspace.hash().hash(group.name()), group.lastId().ms(), group.lastId().seq());
    }
    return position;
  }

  /** The execution of one step's operations. */
  private final class Pass {
    private final Progress progress;
    private final EntryBudget budget;
    private final long reservedBefore = reserved.bytes();
    private final long timeMillis;
    private final long maxReplyBytes;
    private final long maxSteps = state.settings.at(state.featureLevel).maxSteps();
    private final EncodingLimits encodingLimits;
    private final ReadContext onReal;
    private final MigrationFence fence = executor.fence();
    private @Nullable WriteContext onCopies;
    private long replyBytes;
    private boolean usedClock;
    private long lastChange = firstVersion;
    private long dueMillis = Long.MAX_VALUE;
    private Reply.@Nullable Error exceeded;

    Pass(
        Progress progress,
        @Nullable Holder holder,
        EntryBudget budget,
        long timeMillis,
        long maxReplyBytes) {
      this.progress = progress;
      this.budget = budget;
      this.timeMillis = timeMillis;
      this.maxReplyBytes = maxReplyBytes;
      this.encodingLimits =
          state.settings.limitsOf(
              holder == null ? state.settings.values() : holder.settings, state.featureLevel);
      this.onReal = readContext(state.databases());
    }

    private ReadContext readContext(Databases databases) {
      return new ReadContext(
          databases,
          encodingLimits,
          new DeterministicRandom(0),
          state.featureLevel,
          executor.scripts());
    }

    Reply run(List<Operation> operations) {
      state.databases().beginRead(timeMillis, timeMillis);
      long stepsBefore = progress.steps;
      List<Reply> replies = new ArrayList<>(operations.size());
      SortedMap<Integer, Long> costlySteps = new TreeMap<>();
      for (int i = 0; i < operations.size() && exceeded == null; i++) {
        long before = progress.steps;
        replies.add(run(operations.get(i)));
        if (progress.steps - before >= COSTLY_STEPS) {
          costlySteps.put(i, progress.steps - before);
        }
        if (replyBytes > maxReplyBytes) {
          exceeded = Meter.replyTooLarge(maxReplyBytes);
        }
      }
      long keptBytes = exceeded == null ? replyBytes : 0;
      addBytes(progress, keptBytes - progress.replyBytes);
      progress.replyBytes = keptBytes;
      CommandExecutor.ReadCost cost = executor.lastRead();
      cost.replyBytes = keptBytes;
      cost.copiedBytes = keptBytes;
      cost.steps = progress.steps - stepsBefore;
      return exceeded != null
          ? exceeded
          : new StepResult.Evaluated(
                  timeMillis,
                  cost.steps,
                  replies,
                  usedClock,
                  state.version(),
                  lastChange,
                  dueMillis,
                  showsLateCommit(),
                  costlySteps)
              .toReply();
    }

    /** Whether a client could notice that a COMMIT follows the reply of its transaction. */
    private boolean showsLateCommit() {
      return state.featureLevel < FeatureLevel.LISTINGS_WAIT
          || executor.observer().publishesWrites()
          || executor.hasClusterScripts()
          || ClusterSettings.CROSS_SLOT.in(state.settings.values(), state.featureLevel);
    }

    private Reply run(Operation operation) {
      Reply reply =
          switch (operation) {
            case Operation.Call call -> call(call);
            case Operation.Version version -> version(version.key());
            case Operation.StreamPosition position -> position(position.key());
            case Operation.Watch watch -> Reply.yesNo(isUnchanged(watch));
            case Operation.IsLocked query ->
                Reply.yesNo(state.transactions.holderOf(query.key()) != null);
            case Operation.Source source -> source(source);
            case Operation.Peek peek -> KeyCopy.peek(state.databases(), peek);
            case Operation.Environment known -> Workspace.environment(state, known);
          };
      if (!(operation instanceof Operation.Call)) {
        progress.steps += Meter.ELEMENT_STEPS;
      }
      return reply;
    }

    private boolean isUnchanged(Operation.Watch watch) {
      DatabaseKey key = watch.key();
      Databases databases = state.databases();
      return !databases.at(key.database()).isRemovalDue(key.key())
          && databases.watchTokens().isUnchanged(key.database(), key.key(), watch.token());
    }

    /** Before the sweep, an expired key can have the version that it had when it was absent. */
    private Reply version(DatabaseKey key) {
      Keyspace keyspace = state.databases().at(key.database());
      if (keyspace.isRemovalDue(key.key())) {
        return Operation.UNSTABLE;
      }
      long version = keyspace.versionOf(key.key());
      long unversioned = keyspace.lastUnversionedChange(key.key());
      dueMillis = Math.min(dueMillis, keyspace.dueMillis(key.key()));
      lastChange = Math.max(lastChange, Math.max(version, unversioned));
      return Reply.integer(
          DeterministicRandom.seed(
              firstIndex, version, 2 * unversioned + (keyspace.typeOf(key.key()) == null ? 0 : 1)));
    }

    private Reply position(DatabaseKey key) {
      Keyspace keyspace = state.databases().at(key.database());
      StreamId last =
          keyspace.inspect(key.key()) instanceof StreamValue stream
              ? stream.lastId()
              : StreamId.MIN;
      return Reply.array(
          Reply.integer(streamPosition(keyspace, key.key(), onReal.meter())),
          Reply.bulk(last.toString()));
    }

    private Reply source(Operation.Source source) {
      Script script = state.scripts.find(source.sha1());
      script = script == null ? state.scripts.local.find(source.sha1()) : script;
      return script == null
          ? Reply.NIL
          : source.wantsText() ? Reply.bulk(script.text()) : Reply.ONE;
    }

    private Reply call(Operation.Call call) {
      Command command = commandOf(call);
      if (fence.covers(command, call.argv(), call.database())) {
        return fence.rejection();
      }
      if (command.coverage().hasUnnamedKeys()) {
        // The coordinator has validated the arguments.
        return command.writes()
            ? flush(command.coverage().databases(call.database()))
            : list(command, call);
      }
      List<DatabaseKey> keys = CommandKeys.of(call.database(), command, call.argv());
      boolean reads = !command.writes();
      progress.effectBytes += reads ? 0 : Effects.sizeOf(call);
      if (progress.effectBytes > maxEffectBytes.getAsLong()) {
        exceeded = EFFECTS_TOO_LARGE;
        return exceeded;
      }
      ReadContext context =
          reads && keys.stream().noneMatch(progress::hasReplaced)
              ? onReal
              : withCopies(command, keys);
      return exceeded != null ? exceeded : runMetered(context, command, call, keys);
    }

    private Reply flush(int databases) {
      progress.flushed |= databases;
      progress.steps += (long) Meter.ELEMENT_STEPS * progress.copied.all().size();
      progress.copied.flush(scratch(), databases);
      return withinSteps(Reply.OK);
    }

    private Reply list(Command command, Operation.Call call) {
      scratch().beginRead(timeMillis, timeMillis);
      TransactionListing listing =
          new TransactionListing(
              call,
              onReal,
              readContext(scratch()),
              progress.copied.all(),
              progress.hasFlushed(call.database()),
              this::readOrThrow);
      Reply reply = listing.run(command, state.ownership.served());
      progress.steps += listing.steps;
      usedClock |= listing.dependsOnTime();
      return withinSteps(reply);
    }

    private Reply readOrThrow(ReadContext context, Command command, Operation.Call call) {
      Reply reply = runMetered(context, command, call, List.of());
      if (reply instanceof Reply.Error error) {
        exceeded = exceeded == null ? error : exceeded;
        throw new CommandException(error);
      }
      return reply;
    }

    private Reply withinSteps(Reply reply) {
      if (exceeded == null && progress.steps > maxSteps) {
        exceeded = Meter.tooMuchWork(maxSteps);
      }
      return reply;
    }

    private Reply runMetered(
        ReadContext context, Command command, Operation.Call call, List<DatabaseKey> keys) {
      boolean reads = !command.writes();
      Meter meter = context.meter();
      meter.beginItem(
          new Meter.Limits(
              budget.freeBytes() - (reserved.bytes() - reservedBefore),
              budget.growthBytes() - progress.growthBytes,
              maxReplyBytes - replyBytes,
              maxSteps - progress.steps),
          true);
      if (reads) {
        executor.observer().readStarted(command, call.argv());
      }
      long clockReads = context.databases().clockReads();
      state.databases().stats().inReadCommand(reads);
      Reply reply =
          reads ? DirectCalls.run(context, command, call) : write(context, command, call, keys);
      state.databases().stats().inReadCommand(false);
      usedClock |= context.databases().clockReads() != clockReads;
      if (reads) {
        executor.observer().readEnded();
      }
      charge(meter, reply);
      if (!reads && exceeded == null && ranOutOfSteps(meter, reply)) {
        exceeded = Meter.tooMuchWork(maxSteps);
      }
      return reply;
    }

    private Reply write(
        ReadContext context, Command command, Operation.Call call, List<DatabaseKey> keys) {
      CopiedPages pages = progress.pages;
      long before = pages.bytes();
      Reply reply =
          pages.count(scratch(), () -> keys, () -> DirectCalls.run(context, command, call));
      if (pages.bytes() > before) {
        addBytes(progress, pages.bytes() - before);
        boolean unused = mayCopy(0);
      }
      return reply;
    }

    /** Returns whether the copies may grow by this much, and fails the step otherwise. */
    private boolean mayCopy(long bytes) {
      long maxCopiedBytes = budget.replyBytes();
      if (progress.bytes - progress.grownBytes - progress.pages.reservedBytes() + bytes
          > maxCopiedBytes) {
        exceeded = Meter.replyTooLarge(maxCopiedBytes);
      }
      return exceeded == null;
    }

    /** Such a write may have stopped early, but its replay has no limit and would not. */
    private static boolean ranOutOfSteps(Meter meter, Reply reply) {
      return meter.stepsLeft() <= 0
          || (reply instanceof Reply.Error && reply.equals(meter.tooMuchWork()));
    }

    private void charge(Meter meter, Reply reply) {
      long grownBytes = Math.max(0, meter.grownBytes());
      progress.steps += meter.usedSteps();
      progress.grownBytes += grownBytes;
      progress.growthBytes += meter.usedGrowthBytes();
      reserved.add(grownBytes, meter.usedGrowthBytes());
      addBytes(progress, grownBytes);
      replyBytes += meter.usedReplyBytes();
      if (meter.hasRejected()) {
        // The meter has only what earlier calls left of each limit.
        boolean work = reply.equals(meter.tooMuchWork());
        exceeded =
            work
                ? Meter.tooMuchWork(maxSteps)
                : reply instanceof Reply.Error error && !error.equals(meter.replyTooLarge())
                    ? error
                    : Meter.replyTooLarge(maxReplyBytes);
      }
    }

    private ReadContext withCopies(Command command, List<DatabaseKey> keys) {
      Databases copies = scratch();
      copies.accessStats().settings(state.databases().accessStats().settings());
      boolean ignoresValues = ValueTransfer.ignoresValues(command);
      for (DatabaseKey key : keys) {
        if (exceeded == null && progress.copied.add(key)) {
          copy(key, copies, ignoresValues);
        }
      }
      copies.beginWrite(timeMillis, state.version());
      if (command.has(CommandTrait.DIFFERS_WHEN_LOGGED)) {
        return readContext(copies);
      }
      if (onCopies == null) {
        onCopies =
            DirectCalls.writeContext(
                copies, encodingLimits, state.featureLevel, executor.scripts());
      }
      return onCopies;
    }

    /** A key that is about to be replaced or deleted needs no value. */
    private void copy(DatabaseKey key, Databases copies, boolean ignoresValues) {
      Keyspace real = state.databases().at(key.database());
      Value value = progress.hasFlushed(key.database()) ? null : real.inspect(key.key());
      long bytes = ScratchKeys.bytesOf(key, ignoresValues ? null : value);
      progress.steps += bytes / Meter.BYTES_PER_STEP;
      if (!mayCopy(bytes)) {
        return;
      }
      addBytes(progress, bytes);
      if (value != null) {
        copies.beginWrite(timeMillis, state.version());
        Keyspace target = copies.at(key.database());
        target.restore(
            key.key(),
            ignoresValues ? StringValue.of(new byte[0]) : progress.pages.copyOf(value),
            real.expiresAtMillis(key.key()),
            state.version());
        target.setAccessStats(key.key(), 0, real.frequency(key.key()));
      }
    }
  }
}
