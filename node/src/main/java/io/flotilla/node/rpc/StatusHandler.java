package io.flotilla.node.rpc;

import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.nodes.LocalStatusResponse;

/**
 * Reports this node's identity and status. Only {@link #identity} works before the node belongs to
 * a cluster.
 */
public interface StatusHandler {
  Identity identity();

  /** Returns the status of this node and its replicas. */
  LocalStatusResponse status();
}
