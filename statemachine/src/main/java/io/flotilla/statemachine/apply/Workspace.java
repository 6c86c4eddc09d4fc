package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandKeys;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.KeyspaceEventListener;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The scratch state in which a coordinator runs scripts, and commands on values that it has
 * gathered. It keeps its settings, libraries and compiled scripts between requests, but no keys.
 *
 * <p>Used by one request at a time.
 */
public final class Workspace {
  private static final long UNLIMITED = EntryBudget.UNLIMITED.freeBytes();

  /** Runs the commands that scripts call. */
  @FunctionalInterface
  public interface ScriptHost {
    /**
     * Returns the reply to a command with a valid number of arguments, or throws to end the script.
     */
    Reply call(int database, Command command, byte[][] argv);
  }

  /**
   * A key's value as {@link ValueTransfer} carries it. The payload is null if the key is absent.
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Stored(DatabaseKey key, byte @Nullable [] payload) {
    /** Wraps the reply to {@link ValueTransfer#fetch}. */
    public static Stored of(DatabaseKey key, Reply fetched) {
      return new Stored(key, fetched instanceof Reply.Bulk bulk ? bulk.bytes() : null);
    }

    /** The command that gives the key this state. */
    public byte[][] toCommand() {
      return ValueTransfer.store(key.key(), payload);
    }
  }

  /** The new state of a key, with the notifications of the command that changed it. */
  public record Change(Stored stored, List<Operation.Event> events) {}

  /**
   * The outcome of a command on gathered values. If it {@code exceedsLimit}, the reply says which.
   */
  public record Result(Reply reply, List<Change> changes, boolean exceedsLimit) {}

  private final ShardState state = new ShardState();
  private final CommandExecutor executor;
  private @Nullable TransactionCalls nodeCommands;
  private long gatheredSteps;
  private @Nullable Databases predicted;

  /** Creates a workspace with the default settings. */
  public Workspace(CommandTable table) {
    state.initialize(new SipHash(0, 0));
    state.featureLevel = FeatureLevel.CROSS_SHARD_TRANSACTIONS;
    state.ownership.own(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1));
    state.databases().countPackedSizes(true);
    executor = new CommandExecutor(table, state);
  }

  // ---------------------------------------------------------------- settings, libraries and
  // scripts

  /** The operation that fetches the settings and libraries if they are outdated. */
  public Operation.Environment environmentQuery() {
    return new Operation.Environment(state.settings.version(), state.libraries.version());
  }

  /** A shard's reply to that operation. */
  static Reply environment(ShardState shard, Operation.Environment known) {
    List<Reply> settings = new ArrayList<>();
    if (shard.settings.version() > known.settingsVersion()) {
      settings.add(Reply.integer(shard.settings.version()));
      shard
          .settings
          .values()
          .forEach((name, value) -> settings.addAll(List.of(utf8(name), utf8(value))));
    }
    List<Reply> libraries = new ArrayList<>();
    if (shard.libraries.version() > known.librariesVersion()) {
      libraries.add(Reply.integer(shard.libraries.version()));
      shard.libraries.texts().forEach(text -> libraries.add(Reply.bulk(text.toByteArray())));
    }
    SipHash hash = shard.databases().at(Databases.FIRST).hash();
    return Reply.array(
        Reply.array(settings),
        Reply.array(libraries),
        Reply.integer(shard.featureLevel),
        Reply.integer(hash.k0()),
        Reply.integer(hash.k1()));
  }

  private static Reply utf8(String text) {
    return Reply.bulk(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Adopts a shard's reply to the {@link #environmentQuery}. Call before {@link #begin}. */
  public void setEnvironment(Reply reply) {
    List<? extends Reply> parts = ((Reply.Array) reply).elements();
    List<? extends Reply> settings = ((Reply.Array) parts.get(0)).elements();
    List<? extends Reply> libraries = ((Reply.Array) parts.get(1)).elements();
    if (!settings.isEmpty()) {
      Map<String, String> values = new TreeMap<>();
      for (int i = 1; i < settings.size(); i += 2) {
        values.put(
            new String(bytes(settings.get(i)), StandardCharsets.UTF_8),
            new String(bytes(settings.get(i + 1)), StandardCharsets.UTF_8));
      }
      state.settings.update(integer(settings.getFirst()), values, state.featureLevel);
    }
    if (!libraries.isEmpty()) {
      state.libraries.replace(
          integer(libraries.getFirst()),
          libraries.stream().skip(1).map(text -> ByteString.copyFrom(bytes(text))).toList());
    }
    state.featureLevel = (int) integer(parts.get(2));
    // Clients must not be able to choose members that collide.
    SipHash hash = new SipHash(integer(parts.get(3)), integer(parts.get(4)));
    SipHash current = state.databases().at(Databases.FIRST).hash();
    if (hash.k0() != current.k0() || hash.k1() != current.k1()) {
      state.initialize(hash);
      predicted = null;
      state.databases().countPackedSizes(true);
    }
    executor.rebind(state);
  }

  private static byte[] bytes(Reply reply) {
    return ((Reply.Bulk) reply).bytes();
  }

  private static long integer(Reply reply) {
    return ((Reply.Int) reply).value();
  }

  /** The source of a script that has run here, by its lowercase SHA1; null if it is not cached. */
  public byte @Nullable [] source(String sha1) {
    Script script = state.scripts.find(sha1);
    return script == null ? null : script.text();
  }

  /** See {@link ShardStateMachine#compileLibrariesWith}. */
  public void compileLibrariesWith(Function<List<ByteString>, LibrarySet> compiler) {
    state.libraries.compiler = compiler;
  }

  /** The approximate memory of the scripts and empty keyspaces that it keeps between requests. */
  public long idleBytes() {
    return state.scripts.memoryBytes()
        + state.libraries.sourceBytes()
        + state.databases().fixedBytes()
        + (predicted == null ? 0 : predicted.fixedBytes());
  }

  // ---------------------------------------------------------------- one request

  /** Returns an empty keyspace with the current environment, which the caller must close. */
  public PredictedKeys beginPredictions() {
    if (predicted == null) {
      predicted = new Databases(state.databases().at(Databases.FIRST).hash());
      predicted.countPackedSizes(true);
    }
    return new PredictedKeys(
        DirectCalls.writeContext(
            predicted,
            state.settings.at(state.featureLevel).limits(),
            state.featureLevel,
            executor.scripts()),
        maxSteps());
  }

  /** Starts an item, whose scripts and node commands share one set of limits. */
  public void begin(
      BatchItem item,
      long timeMicros,
      long randomSeed,
      long memoryBytes,
      StateMachineObserver node,
      ScriptHost host) {
    state.replicatedTimeMillis = timeMicros / 1000;
    state.clock.beginDryRun(new MicrosecondClock(), timeMicros);
    state.databases().beginWrite(state.replicatedTimeMillis, 0);
    executor.observer(node);
    executor.localValues().coordinate(host);
    executor.beginEntry(new EntryBudget(UNLIMITED, memoryBytes, memoryBytes, UNLIMITED));
    executor.begin(
        item.caller(),
        Scope.CLUSTER,
        /* keepsReply= */ true,
        0,
        /* transaction= */ true,
        randomSeed);
    nodeCommands = executor.nodeCommands();
  }

  /** Ends an item, whether or not it has begun or completed. */
  public void end() {
    if (nodeCommands != null) {
      nodeCommands.end();
      nodeCommands = null;
    }
    gatheredSteps = 0;
    executor.observer(StateMachineObserver.NONE);
    executor.localValues().coordinate(null);
  }

  /** Runs a script command or a command on the script cache, as part of the item. */
  public Reply call(Scope scope, BatchItem.Single single) {
    // Its keys are not stored here, so no rule on slots applies.
    executor.scope(scope.isPlain() ? Scope.plain(scope.database(), false) : scope);
    return executor.call(executor.find(single.argv()), single);
  }

  /**
   * Runs a node command of a transaction as its entry would. Returns null for any other command.
   */
  public @Nullable Reply callNodeCommand(byte[][] argv) {
    if (Ascii.equalsIgnoreCase(argv[0], "INFO")) {
      return KeyCounts.reply(-1, state.databases());
    }
    boolean listsSlots =
        Ascii.equalsIgnoreCase(argv[0], "SLOTUSAGE")
            || Ascii.equalsIgnoreCase(argv[0], "SCANSLOTS");
    return listsSlots
        ? RequiredSlots.ON_DIFFERENT_SHARDS
        : requireNonNull(nodeCommands).call(executor.find(argv), argv);
  }

  /** Whether the item has called TIME. */
  public boolean hasReadTime() {
    return executor.hasReadTime();
  }

  /** Whether the item has exceeded a limit on memory or work. */
  public boolean exceedsLimit() {
    return executor.meter().hasRejected();
  }

  /** The work that the request has done here. */
  public long steps() {
    return gatheredSteps + (nodeCommands == null ? 0 : executor.lastSteps());
  }

  /** The limit on the work of one request. */
  public long maxSteps() {
    return state.settings.at(state.featureLevel).maxSteps();
  }

  /** Runs a command on these values. All other keys are absent. */
  public Result run(Operation.Call call, List<Stored> values, long timeMillis, long memoryBytes) {
    Databases databases = state.databases();
    WriteContext context =
        DirectCalls.writeContext(
            databases,
            state.settings.at(state.featureLevel).limits(),
            state.featureLevel,
            executor.scripts());
    Meter meter = context.meter();
    meter.beginItem(
        new Meter.Limits(UNLIMITED, memoryBytes, memoryBytes, maxSteps() - gatheredSteps), true);
    Command command = executor.findInternal(call.argv());
    try {
      databases.beginWrite(timeMillis, 1);
      for (Stored each : values) {
        if (each.payload() != null
            && run(context, each.key(), each.toCommand()) instanceof Reply.Error error) {
          return new Result(error, List.of(), meter.hasRejected());
        }
      }
      Map<DatabaseKey, List<Operation.Event>> events = new TreeMap<>();
      databases.events((database, eventClass, event, key) ->
          events
              .computeIfAbsent(new DatabaseKey(database, key), unused -> new ArrayList<>())
              .add(new Operation.Event(eventClass, event)));
      databases.beginWrite(timeMillis, 2);
      Reply reply = DirectCalls.run(context, command, call);
      databases.events(KeyspaceEventListener.NO_OP);
      return command.writes() && !meter.hasRejected()
          ? withChanges(context, reply, values, events)
          : new Result(reply, List.of(), meter.hasRejected());
    } finally {
      gatheredSteps += meter.usedSteps();
      databases.events(KeyspaceEventListener.NO_OP);
      databases.beginWrite(0, 0); // before all expiration times
      CommandKeys.of(call.database(), command, call.argv())
          .forEach(key -> databases.at(key.database()).take(key.key()));
      databases.beginWrite(state.replicatedTimeMillis, 0);
    }
  }

  private Result withChanges(
      WriteContext context,
      Reply reply,
      List<Stored> values,
      Map<DatabaseKey, List<Operation.Event>> events) {
    List<Change> changes = new ArrayList<>();
    for (Stored before : values) {
      DatabaseKey key = before.key();
      Keyspace keyspace = state.databases().at(key.database());
      boolean exists = keyspace.exists(key.key());
      if (exists ? keyspace.versionOf(key.key()) == 2 : before.payload() != null) {
        Reply fetched = run(context, key, ValueTransfer.fetch(key.key()));
        if (fetched instanceof Reply.Error) {
          return new Result(fetched, List.of(), true);
        }
        changes.add(new Change(Stored.of(key, fetched), events.getOrDefault(key, List.of())));
      }
    }
    return new Result(reply, changes, false);
  }

  private Reply run(WriteContext context, DatabaseKey key, byte[][] argv) {
    return DirectCalls.run(
        context,
        executor.findInternal(argv),
        new Operation.Call(key.database(), 0, false, argv, null));
  }
}
