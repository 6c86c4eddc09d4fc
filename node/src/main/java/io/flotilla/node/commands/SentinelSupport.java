package io.flotilla.node.commands;

import io.flotilla.node.sentinel.SentinelHost;
import io.flotilla.node.sentinel.SentinelTable;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.Objects;

/** Gives the Sentinel port the implementations of COMMAND, HELP and INFO. Thread-safe. */
public final class SentinelSupport implements SentinelHost {
  private final SessionContext context;
  private final NodeInfo nodeInfo;
  private final CommandCommands commands = new CommandCommands(SentinelTable.TABLE);
  private volatile ProcessUsage usage = ProcessUsage.now();

  public SentinelSupport(SessionContext context, NodeInfo nodeInfo) {
    this.context = context;
    this.nodeInfo = nodeInfo;
  }

  /** Measures the CPU time. Call periodically, and not on an event loop. */
  public void sample() {
    usage = ProcessUsage.now();
  }

  @Override
  public SessionContext context() {
    return context;
  }

  @Override
  public Reply describe(Command command, byte[][] argv) {
    return command.fullName().endsWith("|help")
        ? ContainerHelp.lines(Objects.requireNonNull(SentinelTable.TABLE.find(argv[0])))
        : commands.reply(FeatureLevel.FIRST, command.fullName(), argv);
  }

  @Override
  public String serverInfo() {
    StringBuilder out = new StringBuilder();
    ProcessInfo.server(nodeInfo, context.wallMillis(), out);
    return out.toString();
  }

  @Override
  public String cpuInfo() {
    StringBuilder out = new StringBuilder();
    ProcessInfo.cpu(usage, out);
    return out.toString();
  }

  @Override
  public long offset(NodeId node) {
    return nodeInfo.offset(node);
  }
}
