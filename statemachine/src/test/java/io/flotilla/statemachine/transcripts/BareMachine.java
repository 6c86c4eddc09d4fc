package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Shard state machine that owns every slot and has no log, network or real clock. Each write is its
 * own log entry. Reads run as they do on the leader and are checked for side effects.
 */
public final class BareMachine implements Subject {
  /** The initial time: November 14, 2023. */
  private static final long START_MILLIS = 1_700_000_000_000L;

  private static final NodeId NODE = new NodeId("ab".repeat(20));
  private static final long GROUP_SEED = 7;

  private final CommandTable table;
  private final List<String> events = new ArrayList<>();
  private ShardStateMachine machine;
  private long nowMillis = START_MILLIS;
  private long index;
  private boolean listening;
  private boolean verifyingReads = true;
  private Map<String, String> settings = Map.of();
  private @Nullable EntryBudget budget;
  private final int featureLevel;

  /** Creates a state machine with these commands. */
  public BareMachine(CommandTable table) {
    this(table, FeatureLevel.NEWEST);
  }

  /** Creates a state machine at this feature level. */
  public BareMachine(CommandTable table, int featureLevel) {
    this.featureLevel = featureLevel;
    this.table = table;
    machine = newInitializedMachine();
  }

  private ShardStateMachine newInitializedMachine() {
    ShardStateMachine fresh = empty();
    fresh.apply(1, 0, new LogEntry.Raise(nowMillis, featureLevel));
    fresh.apply(1, ++index, new LogEntry.Genesis(nowMillis, new SipHash(1, 2)));
    fresh.apply(
        1,
        ++index,
        new LogEntry.Own(nowMillis, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    if (!settings.isEmpty()) {
      fresh.apply(1, ++index, new LogEntry.Settle(nowMillis, 1, settings));
    }
    return fresh;
  }

  private ShardStateMachine empty() {
    ShardStateMachine fresh = new ShardStateMachine(table, GROUP_SEED, check -> {});
    fresh.observer((database, eventClass, event, key) -> {
      if (listening && !eventClass.isSupplementary()) {
        events.add(Transcript.event(event, key));
      }
    });
    return fresh;
  }

  /** Sets the settings, by name, that apply from the next {@link #reset} on. */
  public void settings(Map<String, String> values) {
    settings = new TreeMap<>(values);
  }

  /** Sets the budget of each later write. By default there is none. */
  public void budget(EntryBudget value) {
    budget = value;
  }

  /** Applies a control entry, created with the current clock time. */
  public void control(LongFunction<LogEntry> factory) {
    machine.apply(1, ++index, factory.apply(nowMillis));
  }

  /** Sets the local clock. The replicated clock never moves backward. */
  public void clock(long millis) {
    nowMillis = millis;
  }

  /** Replaces the state machine with one restored from its snapshot. */
  public void restoreFromSnapshot() {
    ShardStateMachine restored = empty();
    try {
      restored.restore(new ByteArrayInputStream(state()));
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
    machine = restored;
  }

  /** The underlying state machine, for inspection. */
  public ShardStateMachine machine() {
    return machine;
  }

  @Override
  public void reset() {
    machine = newInitializedMachine();
  }

  @Override
  public void advance(long millis) {
    nowMillis += millis;
  }

  @Override
  public void listen(boolean on) {
    listening = on;
    events.clear();
  }

  @Override
  public List<String> events() {
    List<String> recorded = List.copyOf(events);
    events.clear();
    return recorded;
  }

  @Override
  public Reply execute(byte[][] argv) {
    Command command = BulkLoadCommands.find(table, argv, FeatureLevel.NEWEST);
    if (command == null) {
      return Reply.error("ERR unknown command '" + Ascii.text(argv[0]) + "'");
    }
    if (command.body() instanceof Body.Container && argv.length >= 2) {
      return Reply.error(
          "ERR unknown subcommand '%s'. Try %s HELP."
              .formatted(Ascii.text(argv[1]), Ascii.text(argv[0]).toUpperCase(Locale.ROOT)));
    }
    if (!command.acceptsCount(argv.length)) {
      return RedisErrors.wrongArity(command.fullName());
    }
    if (command.body() instanceof Body.Read) {
      return read(command, argv);
    }
    return apply(new BatchItem.Single(argv));
  }

  /** Executes a command without recording its keyspace notifications. */
  public Reply quietly(byte[][] argv) {
    boolean wasListening = listening;
    listening = false;
    Reply reply = execute(argv);
    listening = wasListening;
    return reply;
  }

  /** Runs commands as one EXEC that watches nothing. */
  public Reply transaction(List<byte[][]> commands) {
    return apply(new BatchItem.Transaction(List.of(), commands));
  }

  private Reply apply(BatchItem item) {
    index++;
    LogEntry entry =
        new LogEntry.Batch(new BatchId(NODE, 1, index), nowMillis, List.of(item), budget);
    Reply reply = machine.apply(1, index, entry)[0];

    return reply;
  }

  /** Sets whether each read is checked for changes to the state. On by default. */
  public void verifyReads(boolean on) {
    verifyingReads = on;
  }

  private Reply read(Command command, byte[][] argv) {
    Reply reply = readOnce(command, argv);
    if (reply
        == null) { // it hit an expiration time ahead of the replicated clock: advance the clock
      // first
      machine.apply(1, ++index, new LogEntry.Advance(nowMillis));

      reply = readOnce(command, argv);
    }
    if (reply == null) {
      throw new AssertionError(
          "read still hits an expiration time ahead of the replicated clock after Advance");
    }
    return reply;
  }

  private @Nullable Reply readOnce(Command command, byte[][] argv) {
    byte[] before = verifyingReads ? state() : new byte[0];
    Reply reply = machine.read(command, argv, nowMillis, index);
    if (verifyingReads && !Arrays.equals(before, state())) {
      throw new AssertionError("read command " + command + " changed the state");
    }
    return reply;
  }

  /** Returns the snapshot bytes: all state that replicas must agree on. */
  private byte[] state() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    boolean more = true;
    while (more) {
      more = machine.step(Integer.MAX_VALUE);
    }
    return bytes.toByteArray();
  }
}
