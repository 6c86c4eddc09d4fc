package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Scope;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.SharedStreamReplies;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.WrongTypeException;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.MoveRecords;
import java.util.ArrayList;
import java.util.List;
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
  private static final Reply.Error NO_GENESIS =
      new Reply.Error("CLUSTERDOWN The shard has not begun yet");

  private static final int OWNED = -1;

  /** Approximate heap overhead of an argument. */
  private static final int ARGUMENT_BYTES = 32;

  /** The work of finding and checking a command, and of looking up one key. */
  private static final int COMMAND_STEPS = 16;

  private final CommandTable table;
  private final EntryUsage entryUsage = new EntryUsage();
  private final EntryUsage waitersUsage = new EntryUsage();
  private final ReadCost lastRead = new ReadCost();
  private final DeterministicRandom random = new DeterministicRandom(0);
  private final ScriptService scripts;
  private ShardState state;
  private Keyspace keyspace;
  private WriteContext context;
  private ReadContext readContext;
  private Meter.Limits readLimits = new Meter.Limits(0, 0, 0, 0);
  private long scriptsStarted;
  private boolean overLimit;
  private boolean withinScript;
  private long publishedBytes;
  private boolean repliesNeeded = true;
  private boolean keepsReplies;
  private Scope scope = Scope.CLUSTER;
  private Permissions caller = Permissions.ALL;
  private SubscriberCounts subscribers = SubscriberCounts.NONE;
  private WriteCallListener writeCallListener = WriteCallListener.NONE;
  private StateMachineObserver observer = StateMachineObserver.NONE;

  /** Resource usage of a read outside the log. */
  static final class ReadCost {
    /** The size of its reply, bytes that it shares with the keyspace included. */
    long replyBytes;

    long copiedBytes;
    long steps;
  }

  /** Runs the commands of this table on this state. */
  CommandExecutor(CommandTable table, ShardState state) {
    this.table = table;
    this.state = state;
    this.keyspace = state.databases().at(Databases.FIRST);
    this.scripts = new ScriptService(this, state);
    this.context = contextOf(state, keyspace);
    this.readContext = readContextOf(state, keyspace);
  }

  /**
   * Switches to this state. Call after the state, or its keyspace, settings or feature level, has
   * been replaced.
   */
  void rebind(ShardState newState) {
    state = newState;
    keyspace = state.databases().at(Databases.FIRST);
    scripts.rebind(state);
    context = contextOf(state, keyspace);
    readContext = readContextOf(state, keyspace);
  }

  private ReadContext readContextOf(ShardState shardState, Keyspace keys) {
    return new ReadContext(
        keys,
        shardState.settings.limits(shardState.featureLevel),
        random,
        shardState.featureLevel,
        scripts);
  }

  private WriteContext contextOf(ShardState shardState, Keyspace keys) {
    return new WriteContext(
        keys,
        shardState.settings.limits(shardState.featureLevel),
        random,
        shardState.featureLevel,
        scripts);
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

  /** Returns the blocking condition of the command that just returned {@link Reply.Waits}. */
  BlockingCondition blockingCondition() {
    return context.blockingCondition();
  }

  // ---------------------------------------------------------------- logged commands

  /** Starts an entry with this budget, which is enforced from feature level 3 on. */
  void beginEntry(EntryBudget budget) {
    if (state.featureLevel >= FeatureLevel.ENTRY_BUDGET) {
      entryUsage.begin(budget, state.settings.maxSteps());
      waitersUsage.begin(budget, state.settings.maxSteps());
    } else {
      entryUsage.beginUnlimited();
      waitersUsage.beginUnlimited();
    }
  }

  /** Whether the entry's budget is exhausted, so that no further item may start. */
  boolean isExhausted() {
    return entryUsage.isExhausted();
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

  /** Sets whether the next item is forwarded, so that every replica builds its reply. */
  void keepsReplies(boolean value) {
    keepsReplies = value;
  }

  /** The metered size of the last item's reply. */
  long lastReplyBytes() {
    return context.meter().usedReplyBytes();
  }

  /** Sets the client's database and rules for the next item or read. */
  void scope(Scope value) {
    scope = value;
  }

  Scope scope() {
    return scope;
  }

  /** Charges the item that has run to its entry. */
  void end() {
    entryUsage.charge(context.meter());
  }

  /** Starts an item and seeds the PRNG for its commands. */
  void begin(boolean transaction, long randomSeed) {
    context.meter().beginItem(entryUsage.itemLimits(), repliesNeeded || keepsReplies);
    context.begin(transaction);
    overLimit = false;
    publishedBytes = 0;
    random.reseed(randomSeed);
  }

  /** Sets whether the proposer of the current item was over its memory limit. */
  void overLimit(boolean value) {
    overLimit = value;
  }

  /** Sets the caller's permissions for the next item or read. */
  void caller(Permissions permissions) {
    caller = permissions;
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

  boolean isOverLimit() {
    return overLimit;
  }

  /** Runs a transaction: all of its commands, or none. */
  Reply call(BatchItem.Transaction transaction) {
    for (BatchItem.Watched watched : transaction.watched()) {
      int slot = keyspace.slotOf(watched.key());
      if (!state.ownership.owns(slot)) {
        return new Reply.Elsewhere(slot);
      }
    }
    for (byte[][] argv : transaction.commands()) {
      Command command = find(argv);
      int unownedSlot =
          command == null || !command.acceptsCount(argv.length)
              ? OWNED
              : firstUnownedSlot(command, argv);
      if (unownedSlot != OWNED) {
        return new Reply.Elsewhere(unownedSlot); // all or nothing
      }
    }
    for (BatchItem.Watched watched : transaction.watched()) {
      if (keyspace.versionOf(watched.key()) != watched.version()) {
        return Reply.NIL_ARRAY;
      }
    }
    if (storedArgumentBytes(transaction) > Math.max(0, context.meter().limits().freeBytes())) {
      return RedisErrors.execAbort(Meter.OUT_OF_MEMORY);
    }
    List<Reply> replies = new ArrayList<>(transaction.commands().size());
    for (byte[][] argv : transaction.commands()) {
      Reply reply = call(find(argv), argv);
      replies.add(repliesNeeded || keepsReplies ? reply : Reply.NIL);
    }
    return Reply.array(replies);
  }

  private long storedArgumentBytes(BatchItem.Transaction transaction) {
    long bytes = 0;
    for (byte[][] argv : transaction.commands()) {
      Command command = find(argv);
      bytes += command != null && command.has(CommandFlag.DENYOOM) ? argumentBytes(argv) : 0;
    }
    return bytes;
  }

  private static long argumentBytes(byte[][] argv) {
    long bytes = 0;
    for (byte[] argument : argv) {
      bytes += ARGUMENT_BYTES + argument.length;
    }
    return bytes;
  }

  /** Charges a command's arguments; throws if it may not run. */
  private void beginCommand(Meter meter, Command command, byte[][] argv) {
    long bytes = argumentBytes(argv);
    if (!withinScript) {
      meter.received(bytes);
    }
    meter.beginCommand(
        command.has(CommandFlag.DENYOOM) ? bytes : 0,
        COMMAND_STEPS + (long) Meter.ELEMENT_STEPS * argv.length + bytes / Meter.BYTES_PER_STEP);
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
    int unownedSlot = firstUnownedSlot(command, argv);
    if (unownedSlot != OWNED) {
      return new Reply.Elsewhere(unownedSlot);
    }
    Meter meter = context.meter();
    // The commands of a script have charged their own growth by the time that it ends.
    long unchargedBytes = keyspace.bytes() - meter.grownBytes();
    Reply reply = run(command, argv);
    meter.endCommand(reply, keyspace.bytes() - meter.grownBytes() - unchargedBytes);
    return reply;
  }

  private Reply run(Command command, byte[][] argv) {
    try {
      beginCommand(context.meter(), command, argv);
      return switch (command.body()) {
        case Body.Write write -> call(write, argv);
        case Body.Read read -> executeRead(command, read, context, argv);
        case Body.Fixed fixed -> fixed.reply();
        case Body.Node node ->
            new Reply.Error("ERR '" + command.fullName() + "' is not a command for a shard");
        case Body.Container container ->
            new Reply.Error("ERR '" + command.fullName() + "' needs a subcommand");
      };
    } catch (CommandException rejected) {
      return rejected.reply();
    } catch (WrongTypeException wrongType) {
      return new Reply.Error(String.valueOf(wrongType.getMessage()));
    }
  }

  private Reply call(Body.Write write, byte[][] argv) {
    long randomSeed = random.state();
    long startedBefore = scriptsStarted;
    Reply reply = write.function().execute(context, new Arguments(argv));
    if (scriptsStarted == startedBefore) { // a script's writes were already reported individually
      writeCallListener.called(keyspace.nowMillis(), randomSeed, argv);
    }
    return reply;
  }

  /** Replays a source shard's write on keys being migrated from it, exactly as it ran there. */
  void replayMigratedWrite(MoveRecords.Call call, EncodingLimits limits) {
    keyspace.beginWrite(call.timeMillis(), state.index);
    Command command = table.find(call.argv());
    if (command != null && command.body() instanceof Body.Write write) {
      try {
        write
            .function()
            .execute(
                new WriteContext(
                    keyspace,
                    limits,
                    new DeterministicRandom(call.randomSeed()),
                    state.featureLevel,
                    scripts),
                new Arguments(call.argv()));
      } catch (CommandException | WrongTypeException ignored) {
        // Not fatal for this shard: the copy is verified against the source before cutover.
      }
    }
  }

  // ---------------------------------------------------------------- within a script

  /** Records that the current command has started a script. */
  void scriptStarted() {
    scriptsStarted++;
  }

  /**
   * Runs a command for a script, in the context of the command that runs the script. In a logged
   * script it may write; in a local one it is part of the same read.
   */
  Reply callFromScript(ReadContext outer, Command command, byte[][] argv) {
    withinScript = true;
    try {
      return dispatchScriptCall(outer, command, argv);
    } finally {
      withinScript = false;
    }
  }

  private Reply dispatchScriptCall(ReadContext outer, Command command, byte[][] argv) {
    if (outer instanceof WriteContext) {
      return call(command, argv);
    }
    int unownedSlot = firstUnownedSlot(command, argv);
    if (unownedSlot != OWNED) {
      return new Reply.Elsewhere(unownedSlot);
    }
    return switch (command.body()) {
      case Body.Read read -> executeMeteredRead(command, read, outer, argv);
      case Body.Fixed fixed -> fixed.reply();
      default -> new Reply.Error("ERR '" + command.fullName() + "' is not a read");
    };
  }

  /** Whether this shard serves the slot of a shard channel. */
  boolean servesChannel(byte[] channel) {
    return state.ownership.owns(keyspace.slotOf(channel));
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
    try {
      return read.function().execute(commandContext, new Arguments(argv));
    } catch (CommandException rejected) {
      return rejected.reply();
    } catch (WrongTypeException wrongType) {
      return new Reply.Error(String.valueOf(wrongType.getMessage()));
    } finally {
      observer.readEnded();
    }
  }

  private static Reply.Error unknown(byte[][] argv) {
    return new Reply.Error("ERR unknown command '" + Ascii.text(argv[0]) + "'");
  }

  /** The first slot among the command's keys that this shard does not own, or {@link #OWNED}. */
  private int firstUnownedSlot(Command command, byte[][] argv) {
    int singleKeyIndex = command.singleKeyIndex();
    if (singleKeyIndex > 0) {
      int slot = keyspace.slotOf(argv[singleKeyIndex]);
      return state.ownership.owns(slot) ? OWNED : slot;
    }
    int[] keyIndexes = command.keyIndexes(argv);
    if (keyIndexes != null) {
      for (int keyIndex : keyIndexes) {
        int slot = keyspace.slotOf(argv[keyIndex]);
        if (!state.ownership.owns(slot)) {
          return slot;
        }
      }
    }
    SlotSet inCutOver = state.moving.inCutOver();
    // A script cannot pause midway, so its listings omit the slots that it cannot access.
    boolean waits =
        !inCutOver.isEmpty() && coversKeys(command) && (command.writes() || !withinScript);
    return waits ? inCutOver.first() : OWNED;
  }

  /**
   * Whether a command accesses keys that it does not name, and so depends on which slots the shard
   * owns.
   */
  static boolean coversKeys(Command command) {
    return switch (command.fullName()) {
      case "flushall",
          "flushdb",
          "dbsize",
          "keys",
          "scan",
          "randomkey",
          "cluster|countkeysinslot",
          "cluster|getkeysinslot" ->
          true;
      default -> false;
    };
  }

  // ---------------------------------------------------------------- local reads

  ReadCost lastRead() {
    return lastRead;
  }

  /** Executes a read; see {@link ShardStateMachine#read}. */
  @Nullable Reply read(
      Command command, byte[][] argv, long nowMillis, long randomSeed, long limitBytes) {
    lastRead.replyBytes = 0;
    lastRead.copiedBytes = 0;
    lastRead.steps = 0;
    if (!(command.body() instanceof Body.Read read)) {
      return new Reply.Error("ERR '" + command.fullName() + "' is not a read");
    }
    if (!command.isAvailableAt(state.featureLevel)) {
      return unknown(argv);
    }
    if (!state.isInitialized()) {
      return NO_GENESIS;
    }
    int unownedSlot = firstUnownedSlot(command, argv);
    if (unownedSlot != OWNED) {
      return new Reply.Elsewhere(unownedSlot);
    }
    keyspace.beginRead(Math.max(nowMillis, state.replicatedTimeMillis), state.replicatedTimeMillis);
    random.reseed(randomSeed);
    long maxSteps = state.settings.maxSteps();
    if (readLimits.replyBytes() != limitBytes || readLimits.steps() != maxSteps) {
      readLimits = new Meter.Limits(0, 0, limitBytes, maxSteps);
    }
    Meter meter = readContext.meter();
    meter.beginItem(readLimits, true);
    Reply reply = executeMeteredRead(command, read, readContext, argv);
    lastRead.replyBytes = meter.usedReplyBytes();
    lastRead.copiedBytes = meter.copiedReplyBytes();
    lastRead.steps = meter.usedSteps();
    if (keyspace.needsClockAdvance()) {
      keyspace.stats().rollBackRead();
      return null;
    }
    return reply;
  }
}
