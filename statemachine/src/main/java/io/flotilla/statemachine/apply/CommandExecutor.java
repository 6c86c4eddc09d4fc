package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.changes.ChangeRecorder;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.SharedStreamReplies;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.WrongTypeException;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.MigrationFence;
import io.flotilla.statemachine.snapshot.MoveRecords;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Executes commands. This is the only caller of command implementations.
 *
 * <p>A batch item starts with {@link #begin} and then makes one {@link #call}, or several for a
 * transaction. All other code that runs commands on every replica uses the same path, so that the
 * feature level, arity and slot checks exist only once and {@link WriteCallListener} sees every
 * write. Commands that run on a single replica use {@link #read}.
 *
 * <p>Confined to the shard loop.
 */
final class CommandExecutor {
  /** The commands that can create a key although they are allowed without free memory. */
  private static final List<String> MOVE_KEYS = List.of("move", "rename", "renamenx", "smove");

  private static final Reply.Error NO_GENESIS =
      new Reply.Error("CLUSTERDOWN The shard has not begun yet");

  /** Approximate heap overhead of an argument. */
  private static final int ARGUMENT_BYTES = 32;

  /** The work of finding and checking a command, and of looking up one key. */
  private static final int COMMAND_STEPS = 16;

  private final CommandTable table;
  private final EntryUsage entryUsage = new EntryUsage();
  private final EntryUsage waitersUsage = new EntryUsage();
  private final ReadCost lastRead = new ReadCost();
  private final ChangeRecorder changes = new ChangeRecorder();
  private final DeterministicRandom random = new DeterministicRandom(0);
  private final ScriptService scripts;
  private final LockChecks locks;
  private final ScriptRedirection redirection;
  private final UndoableItems undoable;
  private final ReplicaLocalValues localValues = new ReplicaLocalValues(this);
  private Runnable settingsListener = () -> {};
  private ShardState state;
  private Databases databases;
  private RequiredSlots requiredSlots;
  private MigrationFence fence;
  private WriteContext context;
  private ReadContext readContext;
  private Meter.Limits readLimits = new Meter.Limits(0, 0, 0, 0);
  private long scriptsStarted;
  private long loadedBytes;
  private boolean withinScript;
  private boolean hasClusterScripts;
  private boolean repliesNeeded = true;
  private SubscriberCounts subscribers = SubscriberCounts.NONE;
  private WriteCallListener writeCallListener = WriteCallListener.NONE;
  private long bytesBeforeWrite;
  private StateMachineObserver observer = StateMachineObserver.NONE;

  // The current item or read. None of these may carry over to the next, because replicas run
  // different reads between the same items.
  private Permissions caller = Permissions.ALL;
  private Scope scope = Scope.CLUSTER;
  private boolean buildsReply;
  private @Nullable Reply time;
  private boolean overLimit;
  private boolean fromMigration;
  private long publishedBytes;
  private @Nullable String catchableLimit;

  /** Resource usage of a read outside the log. */
  static final class ReadCost {
    /** The size of its reply, bytes that it shares with the keyspace included. */
    long replyBytes;

    long copiedBytes;
    long steps;

    void clear() {
      replyBytes = 0;
      copiedBytes = 0;
      steps = 0;
    }
  }

  /** Runs the commands of this table on this state. */
  CommandExecutor(CommandTable table, ShardState state) {
    this.table = table;
    this.state = state;
    this.databases = state.databases();
    this.requiredSlots = new RequiredSlots(state);
    this.locks = new LockChecks(table, state);
    this.redirection = new ScriptRedirection(this, state);
    this.undoable = new UndoableItems(this, () -> this.state);
    this.fence = MigrationFence.in(state.settings.values());
    this.scripts = new ScriptService(this, state);
    this.context = contextOf(state);
    this.readContext = readContextOf(state);
  }

  /**
   * Switches to this state. Call after the state, or its keyspace, settings or feature level, has
   * been replaced.
   */
  void rebind(ShardState newState) {
    state = newState;
    databases = state.databases();
    requiredSlots = new RequiredSlots(state);
    fence = MigrationFence.in(state.settings.values());
    scope = Scope.CLUSTER; // as in the new contexts
    scripts.rebind(state);
    locks.rebind(state);
    redirection.rebind(state);
    context = contextOf(state);
    readContext = readContextOf(state);
  }

  private ReadContext readContextOf(ShardState shardState) {
    return new ReadContext(
        shardState.databases(),
        shardState.settings.at(shardState.featureLevel).limits(),
        random,
        shardState.featureLevel,
        scripts);
  }

  private WriteContext contextOf(ShardState shardState) {
    return new WriteContext(
        shardState.databases(),
        shardState.settings.at(shardState.featureLevel).limits(),
        random,
        shardState.featureLevel,
        scripts);
  }

  LockChecks locks() {
    return locks;
  }

  ChangeRecorder changes() {
    return changes;
  }

  ScriptRedirection redirection() {
    return redirection;
  }

  UndoableItems undoable() {
    return undoable;
  }

  /** Sets the listener for write calls. */
  void writeCallListener(WriteCallListener listener) {
    writeCallListener = listener;
  }

  /** Sets the observer. */
  void observer(StateMachineObserver newObserver) {
    observer = newObserver;
  }

  StateMachineObserver observer() {
    return observer;
  }

  /**
   * Returns the command that these arguments name, or null if it is unknown at the shard's feature
   * level.
   */
  @Nullable Command find(byte[][] argv) {
    return table.find(argv, state.featureLevel);
  }

  /** Like {@link #find}, for an item's own commands, as opposed to the calls of its scripts. */
  @Nullable Command findLogged(byte[][] argv) {
    return BulkLoadCommands.find(table, argv, state.featureLevel);
  }

  /** How much the {@link BulkLoadCommands} of the last entry have added to the dataset. */
  long loadedBytes() {
    return loadedBytes;
  }

  /** Returns the blocking condition of the command that just returned {@link Reply.Waits}. */
  BlockingCondition blockingCondition() {
    return context.blockingCondition();
  }

  // ---------------------------------------------------------------- logged commands

  /** Starts an entry with this budget, which is enforced from feature level 3 on. */
  void beginEntry(EntryBudget budget) {
    loadedBytes = 0;
    if (state.featureLevel >= FeatureLevel.ENTRY_BUDGET) {
      entryUsage.begin(budget, state.settings.at(state.featureLevel).maxSteps());
      waitersUsage.begin(budget, state.settings.at(state.featureLevel).maxSteps());
    } else {
      entryUsage.beginUnlimited();
      waitersUsage.beginUnlimited();
    }
  }

  /** Whether the entry's budget is exhausted, so that no further item may start. */
  boolean isExhausted() {
    return entryUsage.isExhausted();
  }

  /** Makes the running item the last of its entry. */
  void exhaustEntry() {
    entryUsage.exhaust();
  }

  /**
   * Whether the budget for serving blocked clients is exhausted. It is separate, so that the
   * clients an expensive command unblocks are still served before the next command.
   */
  boolean areWaitersExhausted() {
    return waitersUsage.isExhausted();
  }

  /** Charges the re-executed command of a blocked client. */
  void endWaiter() {
    end();
    waitersUsage.charge(context.meter());
  }

  /** Starts a pass over the blocked clients, or ends it if the argument is null. */
  void sharedStreamReplies(@Nullable SharedStreamReplies pass) {
    context.sharedStreamReplies(pass);
  }

  /** Sets whether a client of this replica may read the replies to logged commands. */
  void repliesNeeded(boolean needed) {
    repliesNeeded = needed;
  }

  /** The metered size of the last item's reply. */
  long lastReplyBytes() {
    return context.meter().usedReplyBytes();
  }

  /** The work of the last item. */
  long lastSteps() {
    return context.meter().usedSteps();
  }

  /** Changes the database and rules for the rest of the current item or read. */
  @SuppressWarnings("ReferenceEquality") // only a shortcut: instances are usually shared
  void scope(Scope value) {
    if (value != scope && !value.equals(scope)) {
      scope = value;
      context.scope(value);
      readContext.scope(value);
    }
  }

  Scope scope() {
    return scope;
  }

  /** Runs a plain client's SELECT. The caller restores the scope when its effect ends. */
  Reply select(byte[][] argv) {
    try {
      scope(scope.withDatabase(DatabaseArguments.require(new Arguments(argv), 1)));
      return Reply.OK;
    } catch (CommandException rejected) {
      return rejected.reply();
    }
  }

  /** Whether this is a SELECT for {@link #select}. */
  boolean isSelect(byte[][] argv) {
    return scope.isPlain() && DatabaseArguments.isSelect(argv);
  }

  /**
   * Notes the error of a limit that the meter does not enforce. It stops the item only if its
   * script passes it on.
   */
  void noteLimit(String errorText) {
    catchableLimit = errorText;
  }

  /** Whether this error of the item's last command is that of a limit which Redis lacks. */
  boolean isLimit(Reply.Error error) {
    return context.meter().hasRejected()
        || (catchableLimit != null && error.text().contains(catchableLimit));
  }

  /** Stops counting the growth of the item, which has been undone. */
  void undone(long earlierLoadedBytes) {
    loadedBytes = earlierLoadedBytes;
    context.meter().undone();
  }

  /** Charges the item that has run to its entry. */
  void end() {
    entryUsage.charge(context.meter());
    changes.endItem();
  }

  /**
   * Starts an item and seeds the PRNG for its commands.
   *
   * @param keepsReply whether every replica builds the reply, as for a forwarded item
   * @param maxReplyBytes see {@link BatchItem.Forwarded}
   */
  void begin(
      Permissions itemCaller,
      Scope itemScope,
      boolean keepsReply,
      long maxReplyBytes,
      boolean transaction,
      long randomSeed) {
    changes.endItem(); // Keys can expire between items, and undoing this one does not revive them.
    reset(itemCaller, itemScope, repliesNeeded || keepsReply, randomSeed);
    context.meter().beginItem(entryUsage.itemLimits(), buildsReply);
    if (state.featureLevel >= FeatureLevel.REPLY_COPIES) {
      context.meter().destination().limitOrigin(maxReplyBytes);
    }
    context.begin(transaction);
  }

  private void reset(Permissions newCaller, Scope newScope, boolean withReply, long randomSeed) {
    caller = newCaller;
    scope(newScope);
    requiredSlots.beginItem(newScope);
    buildsReply = withReply;
    time = null;
    overLimit = false;
    fromMigration = false;
    publishedBytes = 0;
    catchableLimit = null;
    random.reseed(randomSeed);
  }

  Permissions caller() {
    return caller;
  }

  /** Sets the subscriber counts of the batch that is applied next. */
  void subscribers(SubscriberCounts counts) {
    subscribers = counts;
  }

  SubscriberCounts subscribers() {
    return subscribers;
  }

  /** Adds to the bytes published by the item's scripts and returns the total. */
  long addPublishedBytes(long bytes) {
    publishedBytes += bytes;
    return publishedBytes;
  }

  /** The reply to TIME, which is constant within an item or read. */
  Reply time(ReadContext running) {
    long millis = running.nowMillis();
    if (state.featureLevel < FeatureLevel.MICROSECOND_TIME) {
      return Reply.time(millis * 1000);
    }
    if (time == null) {
      time =
          Reply.time(
              running.isLogged() ? state.clock.nextLogged(millis) : state.clock.nextRead(millis));
    }
    return time;
  }

  boolean hasReadTime() {
    return time != null;
  }

  /** Whether the proposer of the current item was over its memory limit. */
  boolean isOverLimit() {
    return overLimit;
  }

  /** Runs an item that consists of this command. */
  Reply call(@Nullable Command command, BatchItem.Single single) {
    redirection.itemStarted(single);
    overLimit = single.overLimit();
    return admit(single.migrationRun()) ? call(command, single.argv()) : MigrationFence.STALE_RUN;
  }

  /** Notes the sender of the current item. Returns false for a run that no longer has the fence. */
  private boolean admit(int migrationRun) {
    fromMigration = migrationRun != 0;
    return !fromMigration || migrationRun == fence.run();
  }

  private boolean isReadOnly(Scope selected, Command command, byte[][] argv) {
    return !fromMigration && fence.covers(command, argv, selected.database());
  }

  /** Runs a transaction: all of its commands, or none. */
  Reply call(BatchItem.Transaction transaction) {
    redirection.itemStarted(transaction);
    if (!admit(transaction.migrationRun())) {
      return MigrationFence.STALE_RUN;
    }
    List<byte[][]> commands = transaction.commands();
    int imported =
        scope.isPlain() || commands.isEmpty() || !DatabaseArguments.isSelect(commands.getFirst())
            ? Databases.FIRST
            : DatabaseArguments.parse(commands.getFirst()[1]);
    if (imported > Databases.FIRST) {
      if (state.featureLevel < FeatureLevel.PLAIN_CLIENTS) {
        // The shard is about to be raised. Until then, the keys must not end up in database 0.
        return new Reply.Elsewhere(Databases.anchorSlot(imported));
      }
      scope(new Scope(imported, Scope.Mode.PLAIN_SPLIT));
    }
    Reply rejection = rejection(transaction);
    if (rejection != null) {
      return rejection; // all or nothing
    }
    for (BatchItem.Watched watched : transaction.watched()) {
      if (!databases
          .watchTokens()
          .isUnchanged(watched.database(), watched.key(), watched.version())) {
        return Reply.NIL_ARRAY;
      }
    }
    if (storedArgumentBytes(transaction) > Math.max(0, context.meter().limits().freeBytes())) {
      return RedisErrors.execAbort(Meter.OUT_OF_MEMORY);
    }
    TransactionCalls nodeCommands = nodeCommands();
    try {
      return callAll(commands, nodeCommands);
    } finally {
      nodeCommands.end();
    }
  }

  private Reply callAll(List<byte[][]> commands, TransactionCalls nodeCommands) {
    List<Reply> replies = new ArrayList<>(commands.size());
    for (byte[][] argv : commands) {
      Command command = findLogged(argv);
      Reply reply = isSelect(argv) ? select(argv) : nodeCommands.call(command, argv);
      if (reply == null) {
        reply = command == null ? unknown(argv) : callQueued(replies.size(), command, argv);
      }
      if (context.featureLevel() >= FeatureLevel.DISCARDED_RESULTS) {
        context.meter().chargeDiscarded(reply);
      }
      undoable.check(reply, /* inTransaction= */ true);
      replies.add(buildsReply ? reply : Reply.NIL);
    }
    return Reply.array(replies);
  }

  private Reply callQueued(int position, Command command, byte[][] argv) {
    if (!command.mayBeSlow(argv.length) || state.featureLevel < FeatureLevel.COMMAND_TIMES) {
      return localValues.call(context, command, argv);
    }
    observer.timedCommandStarted();
    Reply reply = localValues.call(context, command, argv);
    observer.timedCommandEnded(position);
    return reply;
  }

  /** Changes the settings within a transaction. */
  void useSettings(Map<String, String> values) {
    state.settings.override(values);
    context.limits(state.settings.at(state.featureLevel).limits());
    databases.accessStats().settings(state.settings.memory(state.featureLevel));
    settingsListener.run();
    observer.settingsChanged();
  }

  /** Sets the listener for {@link #useSettings}. */
  void settingsListener(Runnable listener) {
    settingsListener = listener;
  }

  ReplicaLocalValues localValues() {
    return localValues;
  }

  private @Nullable Reply rejection(BatchItem.Transaction transaction) {
    requiredSlots.clear();
    for (BatchItem.Watched watched : transaction.watched()) {
      requiredSlots.addKey(watched.database(), watched.key());
    }
    Scope selected = scope;
    boolean readOnly = false;
    for (byte[][] argv : transaction.commands()) {
      Command command = findLogged(argv);
      if (isSelect(argv)) {
        int database = DatabaseArguments.parse(argv[1]);
        selected = database == DatabaseArguments.INVALID ? selected : scope.withDatabase(database);
      } else if (command != null && command.acceptsCount(argv.length) && !isNodeCall(command)) {
        requiredSlots.addCommand(selected, command, argv, false);
        readOnly |= isReadOnly(selected, command, argv);
      }
    }
    Reply notServed = requiredSlots.rejection(scope, !fromMigration);
    return notServed == null && readOnly ? RedisErrors.execAbort(fence.rejection()) : notServed;
  }

  /** These need no slot: the channel of SPUBLISH is not a key. */
  private boolean isNodeCall(Command command) {
    return command.body() instanceof Body.Node
        && state.featureLevel >= FeatureLevel.NODE_COMMANDS_IN_ENTRY;
  }

  private long storedArgumentBytes(BatchItem.Transaction transaction) {
    long bytes = 0;
    for (byte[][] argv : transaction.commands()) {
      Command command = findLogged(argv);
      bytes += command != null && command.has(CommandFlag.DENYOOM) ? argumentBytes(argv) : 0;
    }
    return bytes;
  }

  static long argumentBytes(byte[][] argv) {
    long bytes = 0;
    for (byte[] argument : argv) {
      bytes += ARGUMENT_BYTES + argument.length;
    }
    return bytes;
  }

  static void chargeArguments(Meter meter, Command command, byte[][] argv, long bytes) {
    meter.beginCommand(
        command.has(CommandFlag.DENYOOM) ? bytes : 0,
        COMMAND_STEPS + (long) Meter.ELEMENT_STEPS * argv.length + bytes / Meter.BYTES_PER_STEP);
  }

  /** Charges a command's arguments; throws if it may not run. */
  private void beginCommand(Meter meter, Command command, byte[][] argv) {
    long bytes = argumentBytes(argv);
    if (!withinScript) {
      meter.received(bytes);
    }
    chargeArguments(meter, command, argv, bytes);
    boolean checksPatterns =
        !caller.allowsAll()
            && (scope.allowsAnyKeys() || state.featureLevel >= FeatureLevel.SORT_IN_SLOT);
    String option = checksPatterns ? SortPatterns.firstOption(command, argv) : null;
    if (option != null) {
      meter.work(Meter.product(argv.length + bytes / Meter.BYTES_PER_STEP, caller.text().length()));
      caller.checkSortPatterns(command, argv);
    }
  }

  /** Runs one command, as {@link #find} has found it, with all checks. */
  Reply call(@Nullable Command command, byte[][] argv) {
    if (command == null) {
      return unknown(argv);
    }
    if (!command.acceptsCount(argv.length)) {
      return RedisErrors.wrongArity(command.fullName());
    }
    if (!state.isInitialized()) {
      return NO_GENESIS;
    }
    Reply rejection = ownershipRejection(command, argv);
    if (rejection != null) {
      return rejection;
    }
    Meter meter = context.meter();
    // The commands of a script have charged their own growth by the time that it ends.
    long unchargedBytes = databases.bytes() - meter.grownBytes();
    long tableBytes = databases.slotTableBytes();
    Reply reply = run(command, argv);
    databases.endCommand();
    changes.endCommand(command, scope.database(), argv, reply instanceof Reply.Error);
    if (state.featureLevel >= FeatureLevel.CHARGED_SLOTS && !command.runsScript()) {
      meter.addSlotTables(databases.slotTableBytes() - tableBytes);
    }
    long grownBytes = databases.bytes() - meter.grownBytes() - unchargedBytes;
    meter.endCommand(reply, grownBytes);
    loadedBytes += BulkLoadCommands.contains(command) ? grownBytes : 0;
    return reply;
  }

  private Reply run(Command command, byte[][] argv) {
    try {
      beginCommand(context.meter(), command, argv);
      if (context.meter().hasManySlotTables() && MOVE_KEYS.contains(command.fullName())) {
        context.meter().beforeMovingKey();
      }
      return switch (command.body()) {
        case Body.Write write ->
            isReadOnly(scope, command, argv) ? fence.rejection() : call(write, argv);
        case Body.Read read ->
            context.meter().checkedRead(executeRead(command, read, context, argv));
        case Body.Fixed fixed -> fixed.reply();
        case Body.Node node -> RedisErrors.notForShard(command.fullName());
        case Body.Container container ->
            new Reply.Error("ERR '" + command.fullName() + "' needs a subcommand");
      };
    } catch (CommandException rejected) {
      return context.meter().replyTo(rejected);
    } catch (WrongTypeException wrongType) {
      return new Reply.Error(String.valueOf(wrongType.getMessage()));
    }
  }

  private Reply call(Body.Write write, byte[][] argv) {
    long randomSeed = random.state();
    long startedBefore = scriptsStarted;
    beforeWrite();
    Reply reply = write.function().execute(context, new Arguments(argv));
    if (scriptsStarted == startedBefore) { // a script's writes were already reported individually
      written(context.nowMillis(), randomSeed, argv, reply);
    }
    return reply;
  }

  /** Replays a source shard's write on keys being migrated from it, exactly as it ran there. */
  void replayMigratedWrite(MoveRecords.Call call, EncodingLimits limits) {
    databases.beginWrite(call.timeMillis(), state.version());
    Command command = findAtAnyLevel(call.argv());
    if (command != null && command.body() instanceof Body.Write write) {
      WriteContext replay =
          new WriteContext(
              databases,
              limits,
              new DeterministicRandom(call.randomSeed()),
              state.featureLevel,
              scripts);
      // The call succeeded at its source, possibly under the plain port's rules.
      if (state.featureLevel >= FeatureLevel.PLAIN_CLIENTS || call.database() != Databases.FIRST) {
        replay.scope(new Scope(call.database(), Scope.Mode.PLAIN));
      }
      try {
        write.function().execute(replay, new Arguments(call.argv()));
      } catch (CommandException | WrongTypeException ignored) {
        // Not fatal for this shard: the copy is verified against the source before cutover.
      }
      databases.endCommand();
    }
  }

  // ---------------------------------------------------------------- transactions across shards

  /** The command of a call that a coordinator has validated, or that has already run. */
  Command findInternal(byte[][] argv) {
    return Objects.requireNonNull(findAtAnyLevel(argv));
  }

  private @Nullable Command findAtAnyLevel(byte[][] argv) {
    Command command = ValueTransfer.find(table, argv);
    return command == null ? BulkLoadCommands.find(argv) : command;
  }

  ScriptService scripts() {
    return scripts;
  }

  MigrationFence fence() {
    return fence;
  }

  /** The meter of the current item. */
  Meter meter() {
    return context.meter();
  }

  /** Starts running the node commands of the current item. */
  TransactionCalls nodeCommands() {
    return new TransactionCalls(this, state, context);
  }

  /** Charges the entry for work that had a meter of its own. */
  void charge(Meter meter) {
    entryUsage.charge(meter);
  }

  /** Must precede each write that is reported. */
  void beforeWrite() {
    bytesBeforeWrite = listenedBytes();
  }

  private long listenedBytes() {
    return writeCallListener.equals(WriteCallListener.NONE) ? 0 : databases.bytes();
  }

  /** Reports a write that has run in a context of its own. */
  void replayed(Scope callScope, long timeMillis, long randomSeed, byte[][] argv, Reply reply) {
    scope(callScope);
    written(timeMillis, randomSeed, argv, reply);
  }

  private void written(long timeMillis, long randomSeed, byte[][] argv, Reply reply) {
    if (state.archive.isOn() && !(reply instanceof Reply.Error)) {
      state.archive.written(
          argv[0],
          scope.database(),
          state.index,
          state.replicatedTimeMillis,
          databases.undoRecord());
    }
    writeCallListener.called(
        timeMillis, randomSeed, argv, reply, listenedBytes() - bytesBeforeWrite);
  }

  // ---------------------------------------------------------------- within a script

  /** Records that the current command has started a script. */
  void scriptStarted() {
    scriptsStarted++;
  }

  /**
   * Whether this replica has run a cluster client's script. That cannot wait for the lock of an
   * undeclared key. Not replicated.
   */
  boolean hasClusterScripts() {
    return hasClusterScripts;
  }

  /**
   * Runs a command for a script, in the context of the command that runs the script. In a logged
   * script it may write; in a local one it is part of the same read.
   */
  Reply callFromScript(ReadContext outer, Command command, byte[][] argv) {
    withinScript = true;
    hasClusterScripts |= !scope.isPlain();
    try {
      return dispatchScriptCall(outer, command, argv);
    } finally {
      withinScript = false;
    }
  }

  private Reply dispatchScriptCall(ReadContext outer, Command command, byte[][] argv) {
    if (outer instanceof WriteContext) {
      return localValues.call(context, command, argv);
    }
    Reply rejection = ownershipRejection(command, argv);
    if (rejection != null) {
      return rejection;
    }
    return switch (command.body()) {
      case Body.Read read -> executeMeteredRead(command, read, outer, argv);
      case Body.Fixed fixed -> fixed.reply();
      default -> new Reply.Error("ERR '" + command.fullName() + "' is not a read");
    };
  }

  /** Whether a script may publish to a shard channel. For plain clients, channels have no slot. */
  boolean servesChannel(byte[] channel) {
    return scope.isPlain() || state.ownership.owns(HashSlot.of(channel));
  }

  void countLoggedReads(boolean on) {
    databases.stats().countLogged(on);
  }

  /** Executes a read that is not in the log. */
  private Reply executeMeteredRead(
      Command command, Body.Read read, ReadContext commandContext, byte[][] argv) {
    Reply reply;
    try {
      beginCommand(commandContext.meter(), command, argv);
      reply = executeRead(command, read, commandContext, argv);
    } catch (CommandException rejected) {
      reply = rejected.reply();
    }
    commandContext.meter().endCommand(reply, 0);
    return reply;
  }

  private Reply executeRead(
      Command command, Body.Read read, ReadContext commandContext, byte[][] argv) {
    observer.readStarted(command, argv);
    databases.stats().inReadCommand(true);
    try {
      return read.function().execute(commandContext, new Arguments(argv));
    } catch (CommandException rejected) {
      return commandContext.meter().replyTo(rejected);
    } catch (WrongTypeException wrongType) {
      return new Reply.Error(String.valueOf(wrongType.getMessage()));
    } finally {
      databases.stats().inReadCommand(false);
      observer.readEnded();
    }
  }

  private static Reply.Error unknown(byte[][] argv) {
    return new Reply.Error("ERR unknown command '" + Ascii.text(argv[0]) + "'");
  }

  /** Returns null if this shard serves all that the command needs, and otherwise its reply. */
  private @Nullable Reply ownershipRejection(Command command, byte[][] argv) {
    // Below level 7, a cluster client's script has not waited for the locks that a listing meets.
    if (withinScript
        && (scope.isPlain()
            || state.featureLevel >= FeatureLevel.WHOLE_LISTINGS
            || !LockChecks.isListing(command))
        && locks.mustWait(scope, command, argv)) {
      redirection.beforeLockedKey();
      // A script cannot pause, so it sees a locked key like one in a cutover. The slot is not used.
      return new Reply.Elsewhere(Databases.anchorSlot(scope.database()));
    }
    int keyIndex = command.singleKeyIndex();
    if (keyIndex > 0
        && !scope.isPlain()
        && state.ownership.owns(databases.at(Databases.FIRST).slotOf(argv[keyIndex]))) {
      return null; // the common case
    }
    requiredSlots.clear();
    requiredSlots.addCommand(scope, command, argv, withinScript);
    Reply rejection = requiredSlots.rejection(scope, !fromMigration && !withinScript);
    if (rejection != null && withinScript) {
      redirection.redirect();
    } else if (rejection == null) {
      redirection.beforeCommand(command);
    }
    return rejection;
  }

  // ---------------------------------------------------------------- local reads

  ReadCost lastRead() {
    return lastRead;
  }

  /** Executes a read; see {@link ShardStateMachine#read}. */
  @Nullable Reply read(
      Command command,
      byte[][] argv,
      Permissions reader,
      Scope readScope,
      long nowMillis,
      long randomSeed,
      long limitBytes) {
    long maxSteps = state.settings.at(state.featureLevel).maxSteps();
    return read(command, argv, reader, readScope, nowMillis, randomSeed, limitBytes, maxSteps, 0);
  }

  /** The same with a limit on the work, and unless it is 0 on the reply, stored values included. */
  @Nullable Reply read(
      Command command,
      byte[][] argv,
      Permissions reader,
      Scope readScope,
      long nowMillis,
      long randomSeed,
      long limitBytes,
      long maxSteps,
      long maxReplyBytes) {
    reset(reader, readScope, /* withReply= */ true, randomSeed);
    lastRead.clear();
    if (!(command.body() instanceof Body.Read read)) {
      return new Reply.Error("ERR '" + command.fullName() + "' is not a read");
    }
    if (!command.isAvailableAt(state.featureLevel)) {
      return unknown(argv);
    }
    if (!state.isInitialized()) {
      return NO_GENESIS;
    }
    Reply rejection = ownershipRejection(command, argv);
    if (rejection != null) {
      return rejection;
    }
    databases.beginRead(
        Math.max(nowMillis, state.replicatedTimeMillis), state.replicatedTimeMillis);
    if (readLimits.replyBytes() != limitBytes || readLimits.steps() != maxSteps) {
      readLimits = new Meter.Limits(0, 0, limitBytes, maxSteps);
    }
    Meter meter = readContext.meter();
    meter.beginItem(readLimits, true);
    meter.destination().limitOrigin(maxReplyBytes);
    Reply reply =
        command.runsScript() && redirection.isPossible()
            ? redirection.read(() -> executeMeteredRead(command, read, readContext, argv))
            : executeMeteredRead(command, read, readContext, argv);
    lastRead.replyBytes = meter.usedReplyBytes();
    lastRead.copiedBytes = meter.copiedReplyBytes();
    lastRead.steps = meter.usedSteps();
    if (databases.needsClockAdvance()) {
      databases.stats().rollBackRead();
      return null;
    }
    return reply;
  }
}
