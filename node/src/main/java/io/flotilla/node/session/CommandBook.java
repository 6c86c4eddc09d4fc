package io.flotilla.node.session;

import io.flotilla.node.metrics.Durations;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.CommandRunner.Turn;
import io.flotilla.node.session.Gate.Station;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The command table as sessions use it: each command with how it runs, and its counters.
 *
 * <p>A command that the node should answer and that nothing is bound to refuses to start, as does a
 * binding to a command that is not in the table. Immutable but for the counters; any thread.
 */
public final class CommandBook {
  /** Gathers how the node's commands run, and what may hold commands back. */
  public static final class Bindings {
    private final Map<String, CommandRunner> runners = new HashMap<>();
    private final List<Gate> gates = new ArrayList<>();
    private final Map<String, ClientFilter> clientFilters = new HashMap<>();
    private final Map<String, LongSupplier> gauges = new HashMap<>();
    private @Nullable Logins logins;

    /**
     * Answers when all earlier replies of the connection are there: for whatever observes, changes
     * or emits.
     */
    public Bindings inTurn(String fullName, NodeCommand command) {
      return run(fullName, new NodeCommandRunner(command, Turn.IN_TURN));
    }

    /** Answers in the pass of its arrival, for what depends on nothing else. */
    public Bindings atOnce(String fullName, NodeCommand command) {
      return run(fullName, new NodeCommandRunner(command, Turn.AT_ONCE));
    }

    /** Runs the command in a way of its own; also one of a shard's. */
    public Bindings run(String fullName, CommandRunner runner) {
      if (runners.put(fullName, runner) != null) {
        throw new IllegalStateException("command " + fullName + " is bound twice");
      }
      return this;
    }

    /**
     * Asks the gate for every request; those of a station in the order in which they were bound.
     */
    public Bindings gate(Gate gate) {
      gates.add(gate);
      return this;
    }

    /** Says who may come in; no book is without. */
    public Bindings logins(Logins value) {
      logins = value;
      return this;
    }

    /**
     * Lets CLIENT LIST or KILL choose by this word, in upper case; instead of its own, if it has
     * one.
     */
    public Bindings clientFilter(String word, ClientFilter filter) {
      clientFilters.put(word, filter);
      return this;
    }

    /** Gives a field of INFO its number, which is asked for on any thread. */
    public Bindings gauge(String field, LongSupplier value) {
      gauges.put(field, value);
      return this;
    }
  }

  /** A command, how it is dealt with, and what became of it so far. */
  public static final class BoundCommand {
    private final Command command;
    private final @Nullable CommandRunner runner;
    private final Target target;
    private final Turn turn;
    private final int onlyKeyPlace;
    private final boolean noAuth;
    private final boolean noMulti;
    private final boolean denyOom;
    private final boolean changes;
    private final boolean monitored;
    private final boolean ofReplies;
    private final boolean exec;
    private final boolean watch;
    private final boolean queued;
    private final boolean ofShard;
    private final Durations durations = new Durations();
    private final LongAdder within = new LongAdder();
    private final LongAdder rejected = new LongAdder();
    private final LongAdder failed = new LongAdder();

    private BoundCommand(Command command, @Nullable CommandRunner runner) {
      this.command = command;
      this.runner = runner;
      this.target = runner == null ? Target.NODE : runner.target();
      this.turn = runner == null ? Turn.AT_ONCE : runner.turn();
      this.onlyKeyPlace = command.onlyKeyPlace();
      this.noAuth = command.has(Flag.NO_AUTH);
      this.noMulti = command.has(Flag.NO_MULTI);
      this.denyOom = command.has(Flag.DENYOOM) || command.runsScriptThatWrites();
      this.changes =
          command.has(Flag.WRITE)
              || command.has(Flag.MAY_REPLICATE)
              || command.writes()
              || PUBLISHING.contains(command.fullName());
      this.ofReplies = command.fullName().equals("client|reply");
      this.exec = command.fullName().equals("exec");
      this.watch = command.fullName().equals("watch");
      this.queued = !NEVER_QUEUED.contains(command.fullName());
      this.ofShard = command.body() instanceof Body.Write || command.body() instanceof Body.Read;
      // Redis skips a script here only to show it earlier, ahead of what it calls.
      this.monitored =
          command.runsScript() || (!command.has(Flag.SKIP_MONITOR) && !command.has(Flag.ADMIN));
    }

    /** The command. */
    public Command command() {
      return command;
    }

    /** How often it ran. */
    public long calls() {
      return durations.count() + within.sum();
    }

    /** Time from its arrival to its reply, in all, microseconds: what clients waited. */
    public long micros() {
      return durations.sumNanos() / 1000;
    }

    /**
     * How long clients waited for it, each time that it ran: from its arrival to its reply. Inside
     * a transaction or a script it is not among these, for it is the whole that is waited for.
     */
    public Durations durations() {
      return durations;
    }

    /** How often it was refused before it ran. */
    public long rejectedCalls() {
      return rejected.sum();
    }

    /** How often it ran and answered an error. */
    public long failedCalls() {
      return failed.sum();
    }

    /** How it runs. */
    CommandRunner runner() {
      if (runner == null) {
        throw new IllegalStateException(command.fullName() + " was let through, a container");
      }
      return runner;
    }

    Target target() {
      return target;
    }

    Turn turn() {
      return turn;
    }

    /** Whether a shard's machine answers it. */
    boolean isOfShard() {
      return ofShard;
    }

    /** Whether it is about all keys that this node leads, or some of them by their slot. */
    boolean coversShards() {
      return target == Target.SHARDS || target == Target.SLOT;
    }

    /** Whether a replica may answer it to clients who want that. */
    boolean readsReplicas() {
      return (target == Target.KEYS || target == Target.SLOT) && !changes;
    }

    boolean isExec() {
      return exec;
    }

    boolean isWatch() {
      return watch;
    }

    /** Whether MULTI queues it. */
    boolean isQueued() {
      return queued;
    }

    int onlyKeyPlace() {
      return onlyKeyPlace;
    }

    boolean noAuth() {
      return noAuth;
    }

    boolean noMulti() {
      return noMulti;
    }

    boolean denyOom() {
      return denyOom;
    }

    boolean changes() {
      return changes;
    }

    boolean monitored() {
      return monitored;
    }

    /** Whether it is CLIENT REPLY, which decides on its own reply too. */
    boolean ofReplies() {
      return ofReplies;
    }

    void ran(long tookNanos, boolean error) {
      durations.record(tookNanos);
      if (error) {
        failed.increment();
      }
    }

    /** It ran as a part of a transaction or a script. */
    void ranWithin(boolean error) {
      within.increment();
      if (error) {
        failed.increment();
      }
    }

    void refused() {
      rejected.increment();
    }

    private void reset() {
      durations.reset();
      within.reset();
      rejected.reset();
      failed.reset();
    }
  }

  /** What runs at once even behind MULTI, by {@code processCommand}. */
  private static final Set<String> NEVER_QUEUED =
      Set.of("exec", "discard", "multi", "watch", "quit", "reset");

  /** What counts as a change, as for CLIENT PAUSE WRITE, though COMMAND shows no such flag. */
  private static final Set<String> PUBLISHING = Set.of("publish", "spublish");

  /** What names a slot instead of a key. */
  private static final Set<String> BY_SLOT =
      Set.of("cluster|countkeysinslot", "cluster|getkeysinslot");

  private final CommandTable table;
  private final IdentityHashMap<Command, BoundCommand> entries = new IdentityHashMap<>();
  private final Logins logins;
  private final Gate[] rights;
  private final Gate[] modes;
  private final Map<String, ClientFilter> clientFilters;
  private final Map<String, LongSupplier> gauges;

  /** The book of this table with these bindings. */
  public CommandBook(CommandTable table, Bindings bindings) {
    this.table = table;
    Bindings all = new Bindings();
    Transactions.bind(all);
    bindings.runners.forEach(all::run);
    for (Command command : table.all()) {
      CommandRunner bound = all.runners.remove(command.fullName());
      entries.put(command, new BoundCommand(command, bound == null ? runner(command) : bound));
    }
    if (!all.runners.isEmpty()) {
      throw new IllegalStateException("bound, but in no table: " + all.runners.keySet());
    }
    logins = Objects.requireNonNull(bindings.logins, "nothing says who may come in");
    rights = gates(bindings, Station.RIGHTS);
    modes = gates(bindings, Station.MODE);
    clientFilters = Map.copyOf(bindings.clientFilters);
    gauges = Map.copyOf(bindings.gauges);
  }

  private static Gate[] gates(Bindings bindings, Station station) {
    return bindings.gates.stream().filter(gate -> gate.station() == station).toArray(Gate[]::new);
  }

  /** How a command runs that nothing is bound to; null for what never does. */
  private static @Nullable CommandRunner runner(Command command) {
    return switch (command.body()) {
      case Body.Read read -> ofShard(command);
      case Body.Write write -> ofShard(command);
      case Body.Fixed fixed ->
          new NodeCommandRunner(
              (NodeCommand.Prompt) (session, argv) -> fixed.reply(), Turn.AT_ONCE);
      case Body.Container container -> null;
      case Body.Node node ->
          throw new IllegalStateException(
              "nothing is bound to " + command.fullName() + ", which the node answers");
    };
  }

  private static CommandRunner ofShard(Command command) {
    if (BY_SLOT.contains(command.fullName())) {
      return KeyedCommand.BY_SLOT;
    }
    return command.keySpecs().isEmpty()
        ? new FanOut(ShardCoverage.of(command.fullName()))
        : KeyedCommand.BY_KEYS;
  }

  /** Who may come in. */
  public Logins logins() {
    return logins;
  }

  /** The table. */
  public CommandTable table() {
    return table;
  }

  /** All entries, by the order of the table. */
  public List<BoundCommand> entries() {
    List<BoundCommand> all = new ArrayList<>();
    for (Command command : table.all()) {
      all.add(entry(command));
    }
    return all;
  }

  /** How many commands ran, of all. */
  public long calls() {
    return entries.values().stream().mapToLong(BoundCommand::calls).sum();
  }

  /** Sets all counters to zero. */
  public void resetCounters() {
    entries.values().forEach(BoundCommand::reset);
  }

  /** What a feature tells for this field of INFO; 0 if none does. */
  public long gauge(String field) {
    return gauges.getOrDefault(field, () -> 0).getAsLong();
  }

  /** What CLIENT LIST or KILL can choose by beside its own filters, by their words. */
  public Map<String, ClientFilter> clientFilters() {
    return clientFilters;
  }

  /** The first error of the gates of a station; null if the request may go on. */
  @Nullable Reply refusal(Station station, Session session, ClientRequest request) {
    for (Gate gate : gatesOf(station)) {
      Reply refusal = gate.refusal(session, request);
      if (refusal != null) {
        return refusal;
      }
    }
    return null;
  }

  /** The first error of all gates for a queued request that EXEC is about to run. */
  @Nullable Reply refusalInExec(Session session, ClientRequest queued) {
    for (Station station : Station.values()) {
      for (Gate gate : gatesOf(station)) {
        Reply refusal = gate.refusalInExec(session, queued);
        if (refusal != null) {
          return refusal;
        }
      }
    }
    return null;
  }

  private Gate[] gatesOf(Station station) {
    return station == Station.RIGHTS ? rights : modes;
  }

  /** The command that these arguments name. */
  Command command(byte[][] argv) {
    Command command = table.find(argv);
    if (command == null) {
      throw new IllegalArgumentException("no command " + Ascii.text(argv[0]));
    }
    return command;
  }

  BoundCommand entry(Command command) {
    BoundCommand entry = entries.get(command);
    if (entry == null) {
      throw new IllegalStateException(command.fullName() + " is of another table");
    }
    return entry;
  }
}
