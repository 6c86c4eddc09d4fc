package io.flotilla.node.session;

import io.flotilla.node.forwarding.ScriptCallReport;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Reports the commands that scripts call to monitors, and counts them like any other command.
 * Thread-safe.
 */
public final class ScriptCallReporter implements ScriptCallListener {
  /**
   * A script may occupy the thread that would send its lines. A monitor is disconnected if more
   * than this would be queued, or more than the pool has.
   */
  private static final long MAX_WAITING_BYTES = 32 << 20;

  /** Overhead of a queued line beyond its text. */
  private static final int LINE_BYTES = 100;

  private final SessionContext context;
  private final Reservation waiting;

  ScriptCallReporter(SessionContext context, MemoryPool pool) {
    this.waiting = pool.open(MemoryUse.DIAGNOSTICS);
    this.context = context;
  }

  @Override
  public void called(Command command, int database, byte[][] argv, boolean failed) {
    BoundCommand entry = context.registry().entry(command);
    entry.recordNestedCall(failed);
    if (entry.monitored() && context.clients().isMonitored()) {
      show(database, argv);
    }
  }

  @Override
  public void rejected(Command command) {
    context.registry().entry(command).recordRejection();
  }

  @Override
  public void caught(Reply.Error error) {
    context.counters().error(error);
  }

  @Override
  public @Nullable Reply nodeReply(NodeCall call) {
    ScriptCommand bound = context.registry().scriptCommand(call.command());
    return bound == null ? null : bound.reply(context, call);
  }

  @Override
  public void applyNodeCommand(Command command) {
    ScriptCommand bound = context.registry().scriptCommand(command);
    if (bound != null) {
      bound.apply(context);
    }
  }

  /** Reports the calls of a forwarded request, except commands that this release does not know. */
  void report(ScriptCallReport report) {
    CommandRegistry registry = context.registry();
    for (ScriptCallReport.CommandCount each : report.commands()) {
      BoundCommand entry = registry.find(each.fullName());
      if (entry != null) {
        entry.recordNestedCalls(each.calls(), each.failed(), each.rejected());
      }
    }
    report.caughtErrors().forEach(each -> context.counters().addErrors(each.code(), each.count()));
    for (ScriptCallReport.Line line : report.lines()) {
      byte[][] argv = line.arguments().toArray(byte[][]::new);
      Command command = registry.table().find(argv);
      if (command != null && registry.entry(command).monitored()) {
        show(line.database(), argv);
      }
    }
    if (report.linesLost()) {
      context.clients().monitors().forEach(this::disconnect);
      Monitor.relay(context, null);
    }
  }

  private void disconnect(Session monitor) {
    context.clients().stopMonitor(monitor);
    context.counters().outputLimitDisconnections.increment();
    monitor.kill();
  }

  private void show(int database, byte[][] argv) {
    long bytes = LINE_BYTES + Monitor.quotedBytes(argv);
    Reply.Simple line =
        bytes > MAX_WAITING_BYTES
            ? null
            : Monitor.line(context.wallMicros(), database, "lua", argv);
    Monitor.relay(context, line);
    for (Session monitor : context.clients().monitors()) {
      if (line == null || waiting.bytes() + bytes > MAX_WAITING_BYTES || !waiting.tryAdd(bytes)) {
        disconnect(monitor);
      } else {
        monitor
            .connection()
            .loop()
            .execute(() -> {
              waiting.add(-bytes);
              monitor.push(line);
            });
      }
    }
  }
}
