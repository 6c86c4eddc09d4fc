package io.flotilla.node.rpc;

import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordChangesResponse;
import io.flotilla.proto.nodes.ShardPosition;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * This node's part in the streams of Redis replicas; see {@link io.flotilla.node.psync.ChangeRpc}.
 */
public interface ChangeHandler {

  RecordChangesResponse recordChanges(RecordChangesRequest request);

  /** Ends only by an exception. */
  void readChanges(ShardPosition after, Consumer<ChangeBatch> output) throws IOException;

  /** Returns the index of the entry. */
  long commitBarrier(String groupId, Duration timeout);

  /** Implements the admin call of this name. */
  RedisReplica awaitRedisReplica(String replicationId, Duration timeout);
}
