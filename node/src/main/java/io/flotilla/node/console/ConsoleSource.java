package io.flotilla.node.console;

import io.flotilla.proto.console.ClusterHistory;
import io.flotilla.proto.console.ConsoleState;
import io.flotilla.proto.console.HistoryRequest;

/**
 * Collects the console's data from all nodes. The methods block until every node has responded or
 * timed out, and throw {@link io.flotilla.node.rpc.AdminException} while this node has no cluster.
 */
public interface ConsoleSource {
  /** Returns the current state, without a version. */
  ConsoleState state() throws InterruptedException;

  ClusterHistory history(HistoryRequest request) throws InterruptedException;
}
