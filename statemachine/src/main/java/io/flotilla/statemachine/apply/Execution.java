package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.FanOut;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Wait;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.WrongTypeException;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.MoveRecords;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The only door to a command's function.
 *
 * <p>An item of a batch begins by {@link #begin}, and then makes one {@link #call}, or as a
 * transaction several. Whatever else runs commands on every replica comes the same way, so that the
 * checks stand in one place: the feature level, the number of arguments, the slots; and so that
 * {@link WriteCalls} misses nothing. What only one replica answers is a {@link #read}.
 *
 * <p>One thread: the shard's loop.
 */
final class Execution {
  private static final Reply.Error NO_GENESIS =
      new Reply.Error("CLUSTERDOWN The shard has not begun yet");

  private static final int OWNED = -1;

  /** What an argument takes in the heap beside its bytes, about. */
  private static final int ARGUMENT_BYTES = 32;

  /** The work of finding and checking a command, and of looking up one key. */
  private static final int COMMAND_STEPS = 16;

  private final CommandTable table;
  private final EntryAccount account = new EntryAccount();
  private final EntryAccount waitersAccount = new EntryAccount();
  private final ReadCost lastRead = new ReadCost();
  private final Dice dice = new Dice(0);
  private final ScriptService scripts;
  private ShardState state;
  private Keyspace keyspace;
  private WriteContext context;
  private ReadContext readContext;
  private Meter.Limits readLimits = new Meter.Limits(0, 0, 0, 0);
  private long scriptsBegun;
  private boolean overLimit;
  private boolean withinScript;
  private long publishedBytes;
  private boolean repliesNeeded = true;
  private Rights caller = Rights.ALL;
  private WriteCalls writeCalls = WriteCalls.UNHEARD;
  private MachineObserver observer = MachineObserver.NONE;

  /** What a read outside of the log has used. */
  static final class ReadCost {
    /** The size of its reply, bytes that it shares with the keyspace included. */
    long replyBytes;

    long copiedBytes;
    long steps;
  }

  /** Runs the commands of this table on this state. */
  Execution(CommandTable table, ShardState state) {
    this.table = table;
    this.state = state;
    this.keyspace = state.databases().at(Databases.FIRST);
    this.scripts = new ScriptService(this, state);
    this.context = contextOf(state, keyspace);
    this.readContext = readContextOf(state, keyspace);
  }

  /** Goes on with this state: another one, or one with other keys, settings or level. */
  void renew(ShardState newState) {
    state = newState;
    keyspace = state.databases().at(Databases.FIRST);
    scripts.renew(state);
    context = contextOf(state, keyspace);
    readContext = readContextOf(state, keyspace);
  }

  private ReadContext readContextOf(ShardState of, Keyspace keys) {
    return new ReadContext(
        keys, of.settings.limits(of.featureLevel), dice, of.featureLevel, scripts);
  }

  private WriteContext contextOf(ShardState of, Keyspace keys) {
    return new WriteContext(
        keys, of.settings.limits(of.featureLevel), dice, of.featureLevel, scripts);
  }

  /** Who hears of write calls from now on. */
  void writeCalls(WriteCalls listener) {
    writeCalls = listener;
  }

  /** Who looks on from now on. */
  void observer(MachineObserver newObserver) {
    observer = newObserver;
  }

  MachineObserver observer() {
    return observer;
  }

  /** The command that these arguments name, if the shard knows it at its feature level. */
  @Nullable Command find(byte[][] argv) {
    Command command = table.find(argv);
    return command == null || command.isKnownAt(state.featureLevel) ? command : null;
  }

  /** What the command waits for that has just answered {@link Reply.Waits}. */
  Wait awaited() {
    return context.awaited();
  }

  // ---------------------------------------------------------------- in the log

  /** Starts an entry under this budget, which counts from feature level 3 on. */
  void beginEntry(EntryBudget budget) {
    if (state.featureLevel >= FeatureLevel.ENTRY_BUDGET) {
      account.begin(budget, state.settings.maxSteps());
      waitersAccount.begin(budget, state.settings.maxSteps());
    } else {
      account.beginUnlimited();
      waitersAccount.beginUnlimited();
    }
  }

  /** Whether the entry's budget is used up, so that no further item may begin. */
  boolean isExhausted() {
    return account.isExhausted();
  }

  /**
   * Whether serving blocked clients has used up a budget by itself. They have one of their own, so
   * that a costly command does not keep the clients that it wakes from going before the next one.
   */
  boolean areWaitersExhausted() {
    return waitersAccount.isExhausted();
  }

  /** Charges the command of a blocked client that has run again. */
  void endWaiter() {
    end();
    waitersAccount.charge(context.meter());
  }

  /** A pass over the blocked clients begins, or with null ends. */
  void fanOut(@Nullable FanOut pass) {
    context.fanOut(pass);
  }

  /** Says whether a client of this replica may read the replies to logged commands. */
  void repliesNeeded(boolean needed) {
    repliesNeeded = needed;
  }

  /** Charges the item that has run to its entry. */
  void end() {
    account.charge(context.meter());
  }

  /** An item begins, whose commands throw these dice. */
  void begin(boolean transaction, long diceSeed) {
    context.meter().beginItem(account.itemLimits(), repliesNeeded);
    context.begin(transaction);
    overLimit = false;
    publishedBytes = 0;
    dice.reseed(diceSeed);
  }

  /** Says whether the proposer of the item that has begun was short of memory. */
  void overLimit(boolean value) {
    overLimit = value;
  }

  /** Says whose item or read is next. */
  void caller(Rights rights) {
    caller = rights;
  }

  Rights caller() {
    return caller;
  }

  /** Counts what the scripts of the item publish; how much that is by now. */
  long publishes(long bytes) {
    publishedBytes += bytes;
    return publishedBytes;
  }

  boolean isOverLimit() {
    return overLimit;
  }

  /** Runs a transaction: all of its commands, or none. */
  Reply call(Item.Transaction transaction) {
    for (Item.Watched watched : transaction.watched()) {
      int slot = keyspace.slotOf(watched.key());
      if (!state.ownership.owns(slot)) {
        return new Reply.Elsewhere(slot);
      }
    }
    for (byte[][] argv : transaction.commands()) {
      Command command = find(argv);
      int elsewhere =
          command == null || !command.acceptsCount(argv.length)
              ? OWNED
              : slotElsewhere(command, argv);
      if (elsewhere != OWNED) {
        return new Reply.Elsewhere(elsewhere); // all of it or nothing of it
      }
    }
    for (Item.Watched watched : transaction.watched()) {
      if (keyspace.versionOf(watched.key()) != watched.version()) {
        return Reply.NIL_ARRAY;
      }
    }
    if (storedArgumentBytes(transaction) > Math.max(0, context.meter().limits().freeBytes())) {
      return Errors.execAbort(Meter.OUT_OF_MEMORY);
    }
    List<Reply> replies = new ArrayList<>(transaction.commands().size());
    for (byte[][] argv : transaction.commands()) {
      Reply reply = call(find(argv), argv);
      replies.add(repliesNeeded ? reply : Reply.NIL);
    }
    return Reply.array(replies);
  }

  private long storedArgumentBytes(Item.Transaction transaction) {
    long bytes = 0;
    for (byte[][] argv : transaction.commands()) {
      Command command = find(argv);
      bytes += command != null && command.has(Flag.DENYOOM) ? argumentBytes(argv) : 0;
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
        command.has(Flag.DENYOOM) ? bytes : 0,
        COMMAND_STEPS + (long) Meter.ELEMENT_STEPS * argv.length + bytes / Meter.BYTES_PER_STEP);
  }

  /** Runs one command, as {@link #find} has found it, with all checks. */
  Reply call(@Nullable Command command, byte[][] argv) {
    if (command == null) {
      return unknown(argv);
    }
    if (!command.acceptsCount(argv.length)) {
      return Errors.wrongArity(command.fullName());
    }
    if (!state.hasBegun()) {
      return NO_GENESIS;
    }
    int elsewhere = slotElsewhere(command, argv);
    if (elsewhere != OWNED) {
      return new Reply.Elsewhere(elsewhere);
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
        case Body.Read read -> answer(command, read, context, argv);
        case Body.Fixed fixed -> fixed.reply();
        case Body.Node node ->
            new Reply.Error("ERR '" + command.fullName() + "' is not a command for a shard");
        case Body.Container container ->
            new Reply.Error("ERR '" + command.fullName() + "' needs a subcommand");
      };
    } catch (CommandException refused) {
      return refused.reply();
    } catch (WrongTypeException wrongType) {
      return new Reply.Error(String.valueOf(wrongType.getMessage()));
    }
  }

  private Reply call(Body.Write write, byte[][] argv) {
    long diceSeed = dice.state();
    long begunBefore = scriptsBegun;
    Reply reply = write.function().answer(context, new Arguments(argv));
    if (scriptsBegun == begunBefore) { // what a script has called was told call by call
      writeCalls.called(keyspace.nowMillis(), diceSeed, argv);
    }
    return reply;
  }

  /** Repeats another shard's write on keys that arrive from there, as it ran there. */
  void repeat(MoveRecords.Call call, EncodingLimits limits) {
    keyspace.beginWrite(call.timeMillis(), state.index);
    Command command = table.find(call.argv());
    if (command != null && command.body() instanceof Body.Write write) {
      try {
        write
            .function()
            .answer(
                new WriteContext(
                    keyspace, limits, new Dice(call.diceSeed()), state.featureLevel, scripts),
                new Arguments(call.argv()));
      } catch (CommandException | WrongTypeException differs) {
        // No reason to end this shard: the copy is compared with the source before it counts.
      }
    }
  }

  // ---------------------------------------------------------------- within a script

  /** A script begins within the command that is under way. */
  void scriptBegins() {
    scriptsBegun++;
  }

  /**
   * Runs a command for a script, in the context of the command that runs the script: so in the log
   * it may write, and on one replica it is part of the same read.
   */
  Reply callWithin(ReadContext outer, Command command, byte[][] argv) {
    withinScript = true;
    try {
      return callOfScript(outer, command, argv);
    } finally {
      withinScript = false;
    }
  }

  private Reply callOfScript(ReadContext outer, Command command, byte[][] argv) {
    if (outer instanceof WriteContext) {
      return call(command, argv);
    }
    int elsewhere = slotElsewhere(command, argv);
    if (elsewhere != OWNED) {
      return new Reply.Elsewhere(elsewhere);
    }
    return switch (command.body()) {
      case Body.Read read -> metered(command, read, outer, argv);
      case Body.Fixed fixed -> fixed.reply();
      default -> new Reply.Error("ERR '" + command.fullName() + "' is not a read");
    };
  }

  /** A script's PUBLISH or SPUBLISH. How many hear it differs between replicas, so it says 0. */
  Reply publish(byte[] channel, byte[] text, boolean inShard) {
    if (inShard && !state.ownership.owns(keyspace.slotOf(channel))) {
      return new Reply.Elsewhere(keyspace.slotOf(channel));
    }
    observer.published(channel, text, inShard);
    return Reply.ZERO;
  }

  /** Answers a read that is not in the log. */
  private Reply metered(Command command, Body.Read read, ReadContext reading, byte[][] argv) {
    Reply reply;
    try {
      beginCommand(reading.meter(), command, argv);
      reply = answer(command, read, reading, argv);
    } catch (CommandException refused) {
      reply = refused.reply();
    }
    reading.meter().endCommand(reply, 0);
    return reply;
  }

  private Reply answer(Command command, Body.Read read, ReadContext reading, byte[][] argv) {
    observer.readBegins(command, argv);
    try {
      return read.function().answer(reading, new Arguments(argv));
    } catch (CommandException refused) {
      return refused.reply();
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
  private int slotElsewhere(Command command, byte[][] argv) {
    int only = command.onlyKeyPlace();
    if (only > 0) {
      int slot = keyspace.slotOf(argv[only]);
      return state.ownership.owns(slot) ? OWNED : slot;
    }
    int[] places = command.keyPlaces(argv);
    if (places != null) {
      for (int place : places) {
        int slot = keyspace.slotOf(argv[place]);
        if (!state.ownership.owns(slot)) {
          return slot;
        }
      }
    }
    SlotSet inCutOver = state.moving.inCutOver();
    // A script cannot wait half-way; what it lists is without the slots that it could not touch.
    boolean waits =
        !inCutOver.isEmpty() && coversKeys(command) && (command.writes() || !withinScript);
    return waits ? inCutOver.first() : OWNED;
  }

  /**
   * Whether a command concerns keys that it does not name, so that it must know which slots are the
   * shard's.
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

  // ---------------------------------------------------------------- on one replica

  ReadCost lastRead() {
    return lastRead;
  }

  /** Answers a read; see {@link ShardMachine#read}. */
  @Nullable Reply read(
      Command command, byte[][] argv, long nowMillis, long diceSeed, long limitBytes) {
    lastRead.replyBytes = 0;
    lastRead.copiedBytes = 0;
    lastRead.steps = 0;
    if (!(command.body() instanceof Body.Read read)) {
      return new Reply.Error("ERR '" + command.fullName() + "' is not a read");
    }
    if (!command.isKnownAt(state.featureLevel)) {
      return unknown(argv);
    }
    if (!state.hasBegun()) {
      return NO_GENESIS;
    }
    int elsewhere = slotElsewhere(command, argv);
    if (elsewhere != OWNED) {
      return new Reply.Elsewhere(elsewhere);
    }
    keyspace.beginRead(Math.max(nowMillis, state.machineTimeMillis), state.machineTimeMillis);
    dice.reseed(diceSeed);
    long maxSteps = state.settings.maxSteps();
    if (readLimits.replyBytes() != limitBytes || readLimits.steps() != maxSteps) {
      readLimits = new Meter.Limits(0, 0, limitBytes, maxSteps);
    }
    Meter meter = readContext.meter();
    meter.beginItem(readLimits, true);
    Reply reply = metered(command, read, readContext, argv);
    lastRead.replyBytes = meter.usedReplyBytes();
    lastRead.copiedBytes = meter.copiedReplyBytes();
    lastRead.steps = meter.usedSteps();
    if (keyspace.metDeadlineAhead()) {
      keyspace.giveUpRead();
      return null;
    }
    return reply;
  }
}
