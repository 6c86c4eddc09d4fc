package io.flotilla.node.sentinel;

import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;

/** What a Sentinel shares with the other client ports of its node. No method may block. */
public interface SentinelHost {
  /** The node's clocks and users. */
  SessionContext context();

  /** Runs COMMAND, or a HELP subcommand, for the {@link SentinelTable}. */
  Reply describe(Command command, byte[][] argv);

  /** The lines of INFO's server section that describe the process. */
  String serverInfo();

  /** The lines of INFO's CPU section. */
  String cpuInfo();

  /** The replication offset that a node reports. */
  long offset(NodeId node);
}
