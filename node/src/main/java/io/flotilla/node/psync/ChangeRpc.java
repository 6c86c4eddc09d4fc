package io.flotilla.node.psync;

import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordChangesResponse;
import io.flotilla.proto.nodes.ShardPosition;
import java.io.IOException;
import java.util.function.Consumer;

/** Calls to the nodes whose replicas supply change records, including this one. Each blocks. */
public interface ChangeRpc {

  /** Starts, renews or ends a lease on the node's change records. */
  RecordChangesResponse record(Node node, RecordChangesRequest request) throws IOException;

  /**
   * Passes on the records after a position, and an empty batch at least twice a second. It ends
   * only by an exception, such as one from the output.
   *
   * @param memory holds a batch while it is received
   */
  void read(Node node, ShardPosition after, Reservation memory, Consumer<ChangeBatch> output)
      throws IOException;

  /**
   * Returns an index that follows a shard's acknowledged writes and the current holders of locks.
   */
  long commitBarrier(Node leader, String groupId) throws IOException;

  /** Waits until this node has applied every committed change of the metadata. */
  void awaitMetadata() throws IOException;
}
