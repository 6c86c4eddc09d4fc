package io.flotilla.node.rpc;

import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.console.NodeHistory;
import io.flotilla.proto.nodes.LocalStatusResponse;

/**
 * Reports this node's identity and status. {@link #status} works only once the node belongs to a
 * cluster.
 */
public interface StatusHandler {
  Identity identity();

  /** Returns the status of this node and its replicas. */
  LocalStatusResponse status();

  /** Returns what this node has recorded for the console. */
  NodeHistory history(HistoryRequest request);
}
