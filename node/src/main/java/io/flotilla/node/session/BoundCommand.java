package io.flotilla.node.session;

import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.RequestGate.Stage;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTrait;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** A command with its dispatch attributes and statistics. */
public final class BoundCommand {
  private static final long SMALL_REPLY_BYTES = 16 << 10;
  private static final int MAX_HASHED_BYTES = 32;
  private static final int FORMS = 61;

  private final Command command;
  private final @Nullable CommandRunner runner;
  private final RequestGate[] permissionGates;
  private final RequestGate[] modeGates;
  private final List<LimitCheck> limitChecks;
  private final Target target;
  private final Ordering ordering;
  private final int onlyKeyIndex;
  private final boolean staysInOneSlot;
  private final boolean noAuth;
  private final boolean noMulti;
  private final boolean denyOom;
  private final boolean changes;
  private final boolean monitored;
  private final boolean audited;
  private final boolean isClientReply;
  private final boolean exec;
  private final boolean watch;
  private final boolean queued;
  private final boolean shardCommand;
  private final DurationHistogram durations = new DurationHistogram();
  private final LongAdder nestedCalls = new LongAdder();
  private final LongAdder rejected = new LongAdder();
  private final LongAdder failed = new LongAdder();
  private final LongAdder slow = new LongAdder();

  /** Has a bit for each form with which a node command has had a large reply. */
  private final AtomicLong largeForms = new AtomicLong();

  BoundCommand(
      Command command,
      @Nullable CommandRunner runner,
      List<RequestGate> gates,
      List<LimitCheck> limitChecks) {
    this.limitChecks = List.copyOf(limitChecks);
    this.permissionGates = gatesOf(command, Stage.PERMISSIONS, gates);
    this.modeGates = gatesOf(command, Stage.MODE, gates);
    this.command = command;
    this.runner = runner;
    this.target = runner == null ? Target.NODE : runner.target();
    this.ordering = runner == null ? Ordering.IMMEDIATE : runner.ordering();
    this.onlyKeyIndex = command.singleKeyIndex();
    this.staysInOneSlot = onlyKeyIndex > 0 && !command.fullName().equals("move");
    this.noAuth = command.has(CommandFlag.NO_AUTH);
    this.noMulti = command.has(CommandFlag.NO_MULTI);
    this.denyOom = command.has(CommandFlag.DENYOOM) || command.runsScriptThatWrites();
    this.changes =
        command.has(CommandFlag.WRITE)
            || command.has(CommandFlag.MAY_REPLICATE)
            || command.writes()
            || command.has(CommandTrait.PUBLISHES);
    this.audited = CommandAudit.covers(command);
    this.isClientReply = command.fullName().equals("client|reply");
    this.exec = command.fullName().equals("exec");
    this.watch = command.fullName().equals("watch");
    this.queued = !command.has(CommandTrait.NEVER_QUEUED);
    this.shardCommand = command.body() instanceof Body.Write || command.body() instanceof Body.Read;
    // Redis skips a script here only to show it earlier, ahead of the commands it calls.
    this.monitored =
        command.runsScript()
            || (!command.has(CommandFlag.SKIP_MONITOR) && !command.has(CommandFlag.ADMIN));
  }

  private static RequestGate[] gatesOf(Command command, Stage stage, List<RequestGate> gates) {
    return gates.stream()
        .filter(gate -> gate.stage() == stage && gate.appliesTo(command))
        .toArray(RequestGate[]::new);
  }

  boolean isAudited() {
    return audited;
  }

  List<LimitCheck> limitChecks() {
    return limitChecks;
  }

  /** Records the size of a node command's reply, or of a part of it. */
  void recordReply(ClientRequest request, long bytes) {
    if (bytes - request.cost() > SMALL_REPLY_BYTES) {
      largeForms.updateAndGet(forms -> forms | formOf(request));
    }
  }

  /** Whether this request's reply is likely to be much larger than the request. */
  boolean expectsLargeReply(ClientRequest request) {
    long forms = largeForms.get();
    return forms != 0 && (forms & formOf(request)) != 0;
  }

  /** Distinguishes {@code INFO memory} from {@code INFO everything}, apart from collisions. */
  private static long formOf(ClientRequest request) {
    byte[][] argv = request.arguments();
    byte[] last = argv[argv.length - 1];
    int hash = argv.length + (last.length > MAX_HASHED_BYTES ? 0 : Arrays.hashCode(last));
    return 1L << Math.floorMod(hash, FORMS);
  }

  /** The command. */
  public Command command() {
    return command;
  }

  /** How often it ran. */
  public long calls() {
    return durations.count() + nestedCalls.sum();
  }

  /** Total time from arrival to reply, in microseconds: the latency seen by clients. */
  public long micros() {
    return durations.sumNanos() / 1000;
  }

  /**
   * Latency of each call, from arrival to reply. Excludes calls inside a transaction or script,
   * because the client waits for the whole.
   */
  public DurationHistogram durations() {
    return durations;
  }

  /** How often it was rejected before it ran. */
  public long rejectedCalls() {
    return rejected.sum();
  }

  /** How often it ran and returned an error. */
  public long failedCalls() {
    return failed.sum();
  }

  /** How often it entered the slow log. */
  public long slowCalls() {
    return slow.sum();
  }

  /** Its runner. */
  CommandRunner runner() {
    if (runner == null) {
      throw new IllegalStateException(
          command.fullName() + " is a container command and has no runner");
    }
    return runner;
  }

  RequestGate[] gates(Stage stage) {
    return stage == Stage.PERMISSIONS ? permissionGates : modeGates;
  }

  Target target() {
    return target;
  }

  Ordering ordering() {
    return ordering;
  }

  /** Whether a shard's state machine executes it. */
  public boolean isShardCommand() {
    return shardCommand;
  }

  /** Whether it covers all keys that this node leads, or those in one slot. */
  boolean coversShards() {
    return target == Target.SHARDS || target == Target.SLOT;
  }

  /** Whether a replica may serve it to clients that allow replica reads. */
  boolean readsReplicas() {
    return (target == Target.KEYS || target == Target.SLOT) && !changes;
  }

  /** Whether it empties database 0 if this database is selected. */
  boolean flushesFirstDatabase(int selected) {
    return target == Target.SHARDS
        && (command.fullName().equals("flushall")
            || (selected == 0 && command.fullName().equals("flushdb")));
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

  int onlyKeyIndex() {
    return onlyKeyIndex;
  }

  /** Whether it has one key and uses no other database, so that it never needs a coordinator. */
  boolean staysInOneSlot() {
    return staysInOneSlot;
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

  /** Whether it is CLIENT REPLY, which also controls its own reply. */
  boolean isClientReply() {
    return isClientReply;
  }

  void recordCall(long tookNanos, boolean error) {
    durations.record(tookNanos);
    if (error) {
      failed.increment();
    }
  }

  /** Records a call inside a transaction or script. */
  void recordNestedCall(boolean error) {
    nestedCalls.increment();
    if (error) {
      failed.increment();
    }
  }

  /** Records the calls of a forwarded request's scripts. */
  void recordNestedCalls(long calls, long failedCalls, long rejectedCalls) {
    nestedCalls.add(calls);
    failed.add(failedCalls);
    rejected.add(rejectedCalls);
  }

  void recordSlowCall() {
    slow.increment();
  }

  void recordRejection() {
    rejected.increment();
  }

  void reset() {
    durations.reset();
    nestedCalls.reset();
    rejected.reset();
    failed.reset();
    slow.reset();
  }
}
