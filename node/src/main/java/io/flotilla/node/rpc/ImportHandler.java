package io.flotilla.node.rpc;

import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.statemachine.command.CommandTable;
import java.time.Duration;

/**
 * Executes imports and forwarded commands on this node. The node must belong to a cluster, except
 * to report its limits.
 */
public interface ImportHandler {
  /**
   * Executes an import batch in a group that this node leads, and returns an outcome for each item.
   */
  LoadResponse load(LoadRequest request, Duration timeout);

  /** Returns the commands that clients can use. */
  CommandTable commands();

  /** Returns the setting maxmemory; 0 for no limit. */
  long maxMemoryBytes();

  /** Returns the maximum argument length of a command forwarded to another node. */
  int commandBytesMax();

  /** Same, for an element that cannot be split: the maximum that any client may write. */
  default int elementBytesMax() {
    return commandBytesMax();
  }

  /** Reserves heap for an import and returns whether it fits. A negative amount releases it. */
  default boolean reserveHeap(long bytes) {
    return true;
  }

  /** The heap that is neither used nor reserved. */
  long spareHeapBytes();
}
