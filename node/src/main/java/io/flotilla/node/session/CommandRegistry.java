package io.flotilla.node.session;

import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.RequestGate.Stage;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The command table as sessions use it: each command with its runner and its statistics.
 *
 * <p>Startup fails if a node command has no binding, or if a binding names a command that is not in
 * the table. Thread-safe, and immutable except for the statistics.
 */
public final class CommandRegistry {
  /** Collects the runners of the node's commands, and the gates that may reject commands. */
  public static final class Bindings {
    private final Map<String, CommandRunner> runners = new HashMap<>();
    private final List<RequestGate> gates = new ArrayList<>();
    private final Map<String, ClientFilter> clientFilters = new HashMap<>();
    private final Map<String, LongSupplier> gauges = new HashMap<>();
    private final Map<String, EntryCommand> entryCommands = new HashMap<>();
    private final Map<String, ScriptCommand> scriptCommands = new HashMap<>();
    private final Map<String, List<LimitCheck>> limitChecks = new HashMap<>();
    private @Nullable Authenticator authenticator;
    private PauseExemption pauseExemption = (command, argv, recheck) -> false;
    private FlushListener flushListener = (session, callback) -> callback.complete(Reply.OK);

    /**
     * Binds a command that runs once all earlier replies of the connection are ready. Use it for
     * anything that observes, changes or emits.
     */
    public Bindings inOrder(String fullName, NodeCommand command) {
      return onNode(fullName, command, Ordering.IN_ORDER);
    }

    /**
     * Binds a command that runs as soon as it arrives. Use it for commands that depend on nothing
     * else.
     */
    public Bindings immediate(String fullName, NodeCommand command) {
      return onNode(fullName, command, Ordering.IMMEDIATE);
    }

    /** Binds a custom runner, which is also allowed for shard commands. */
    public Bindings run(String fullName, CommandRunner runner) {
      if (runners.put(fullName, runner) != null) {
        throw new IllegalStateException("command " + fullName + " is bound twice");
      }
      return this;
    }

    /**
     * Adds a gate that checks every request. Gates of the same stage run in the order they were
     * bound.
     */
    public Bindings gate(RequestGate gate) {
      gates.add(gate);
      return this;
    }

    /** Binds the part of a node command that runs in the log entry of a transaction. */
    public Bindings inEntry(String fullName, EntryCommand command) {
      entryCommands.put(fullName, command);
      return this;
    }

    /** Adds a check that a command must pass before its transaction has any effect. */
    public Bindings beforeExec(String fullName, LimitCheck check) {
      limitChecks.computeIfAbsent(fullName, any -> new ArrayList<>()).add(check);
      return this;
    }

    /** Lets scripts call a node command. A {@link ServerQuery} needs no such binding. */
    public Bindings forScripts(String fullName, ScriptCommand command) {
      scriptCommands.put(fullName, command);
      return this;
    }

    private Bindings onNode(String fullName, NodeCommand command, Ordering ordering) {
      if (command instanceof ServerQuery query) {
        forScripts(fullName, (context, call) -> query.reply(context, call.argv()));
      }
      return run(fullName, new NodeCommandRunner(command, ordering));
    }

    /** Sets the authenticator, which is required. */
    public Bindings authenticator(Authenticator value) {
      authenticator = value;
      return this;
    }

    /** Sets the exemption from CLIENT PAUSE WRITE. */
    public Bindings pauseExemption(PauseExemption value) {
      pauseExemption = value;
      return this;
    }

    /** Sets the listener that completes flushes. */
    public Bindings flushListener(FlushListener value) {
      flushListener = value;
      return this;
    }

    /** Adds a CLIENT LIST or KILL filter for this uppercase keyword, replacing any built-in one. */
    public Bindings clientFilter(String keyword, ClientFilter filter) {
      clientFilters.put(keyword, filter);
      return this;
    }

    /** Binds an INFO field to a value, which may be read from any thread. */
    public Bindings gauge(String field, LongSupplier value) {
      gauges.put(field, value);
      return this;
    }
  }

  private final CommandTable table;
  private final IdentityHashMap<Command, BoundCommand> entries = new IdentityHashMap<>();
  private final Map<String, BoundCommand> byFullName = new HashMap<>();
  private final Map<String, EntryCommand> entryCommands;
  private final Map<String, ScriptCommand> scriptCommands;
  private final Authenticator authenticator;
  private final PauseExemption pauseExemption;
  private final FlushListener flushListener;
  private final Map<String, ClientFilter> clientFilters;
  private final Map<String, LongSupplier> gauges;

  /** Creates the registry for this table and these bindings. */
  public CommandRegistry(CommandTable table, Bindings bindings) {
    this.table = table;
    Bindings all = new Bindings();
    TransactionState.bind(all);
    bindings.runners.forEach(all::run);
    for (Command command : table.all()) {
      CommandRunner bound = all.runners.remove(command.fullName());
      BoundCommand entry =
          new BoundCommand(
              command,
              bound == null ? runner(command) : bound,
              bindings.gates,
              bindings.limitChecks.getOrDefault(command.fullName(), List.of()));
      entries.put(command, entry);
      byFullName.put(command.fullName(), entry);
    }
    if (!all.runners.isEmpty()) {
      throw new IllegalStateException(
          "bound commands are missing from the table: " + all.runners.keySet());
    }
    authenticator = Objects.requireNonNull(bindings.authenticator, "no authenticator is bound");
    pauseExemption = bindings.pauseExemption;
    flushListener = bindings.flushListener;
    clientFilters = Map.copyOf(bindings.clientFilters);
    gauges = Map.copyOf(bindings.gauges);
    entryCommands = Map.copyOf(bindings.entryCommands);
    scriptCommands = Map.copyOf(bindings.scriptCommands);
  }

  /** The default runner of an unbound command; null for a command that never runs. */
  private static @Nullable CommandRunner runner(Command command) {
    return switch (command.body()) {
      case Body.Read read -> shardRunner(command);
      case Body.Write write -> shardRunner(command);
      case Body.Fixed fixed ->
          new NodeCommandRunner(
              (NodeCommand.Sync) (session, argv) -> fixed.reply(), Ordering.IMMEDIATE);
      case Body.Container container -> null;
      case Body.Node node ->
          throw new IllegalStateException(
              "nothing is bound to " + command.fullName() + ", which is a node command");
    };
  }

  private static CommandRunner shardRunner(Command command) {
    return switch (command.coverage()) {
      case NAMED_KEYS -> KeyedCommand.BY_KEYS;
      case NAMED_SLOT -> KeyedCommand.BY_SLOT;
      case NAMED_DATABASES, DATABASE, ALL_DATABASES, ALL_SHARDS, ANY_SHARD ->
          new ShardFanOut(command.merge());
    };
  }

  /** The authenticator. */
  public Authenticator authenticator() {
    return authenticator;
  }

  FlushListener flushListener() {
    return flushListener;
  }

  PauseExemption pauseExemption() {
    return pauseExemption;
  }

  @Nullable EntryCommand entryCommand(BoundCommand entry) {
    return entryCommands.get(entry.command().fullName());
  }

  @Nullable ScriptCommand scriptCommand(Command command) {
    return scriptCommands.get(command.fullName());
  }

  /** The table. */
  public CommandTable table() {
    return table;
  }

  /** All entries, in table order. */
  public List<BoundCommand> entries() {
    List<BoundCommand> all = new ArrayList<>();
    for (Command command : table.all()) {
      all.add(entry(command));
    }
    return all;
  }

  /** The total number of calls of all commands. */
  public long calls() {
    return entries.values().stream().mapToLong(BoundCommand::calls).sum();
  }

  /** Sets all counters to zero. */
  public void resetCounters() {
    entries.values().forEach(BoundCommand::reset);
  }

  /** The value that a feature provides for this INFO field; 0 if none does. */
  public long gauge(String field) {
    return gauges.getOrDefault(field, () -> 0).getAsLong();
  }

  /** The additional CLIENT LIST and KILL filters, by keyword. */
  public Map<String, ClientFilter> clientFilters() {
    return clientFilters;
  }

  /** The first error from the gates of a stage; null if the request may proceed. */
  @Nullable Reply rejection(Stage stage, Session session, ClientRequest request) {
    for (RequestGate gate : request.entry().gates(stage)) {
      Reply rejection = gate.rejection(session, request);
      if (rejection != null) {
        return rejection;
      }
    }
    return null;
  }

  /** The command that these arguments name. */
  Command command(byte[][] argv) {
    Command command = table.find(argv);
    if (command == null) {
      throw new IllegalArgumentException("unknown command: " + Ascii.text(argv[0]));
    }
    return command;
  }

  /** The entry with this name, such as {@code xgroup|create}; null if there is none. */
  @Nullable BoundCommand find(String fullName) {
    return byFullName.get(fullName);
  }

  BoundCommand entry(Command command) {
    BoundCommand entry = entries.get(command);
    if (entry == null) {
      throw new IllegalStateException(command.fullName() + " belongs to another command table");
    }
    return entry;
  }
}
