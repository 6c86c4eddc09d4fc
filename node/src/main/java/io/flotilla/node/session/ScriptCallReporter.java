package io.flotilla.node.session;

import io.flotilla.node.forwarding.ScriptCallReport;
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
  private final SessionContext context;

  ScriptCallReporter(SessionContext context) {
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
      Monitor.disconnectAll(context, "the leader could not send all calls of a script");
    }
  }

  private void show(int database, byte[][] argv) {
    long bytes = Monitor.quotedBytes(argv);
    if (bytes > MonitorLines.MAX_BYTES) {
      Monitor.disconnectAll(context, MonitorLines.NO_MEMORY);
    } else {
      Monitor.show(context, Monitor.line(context.wallMicros(), database, "lua", argv), bytes);
    }
  }
}
