package io.flotilla.node.clusterwide;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.statemachine.metadata.ApplyResult;
import java.time.Duration;

/**
 * Cluster operations used by cluster-wide commands. Thread-safe; all methods except {@link
 * #metadata} and {@link #memory} block until a response arrives.
 */
public interface ClusterAccess {
  /** The metadata applied on this node; empty until the node belongs to a cluster. */
  MetadataState metadata();

  /**
   * Proposes a metadata change.
   *
   * @throws io.flotilla.node.metadata.MetadataUnavailableException if no result arrives in time
   */
  ApplyResult change(MetadataEntry entry, Duration timeout);

  /** The heap that the metadata takes on this node. */
  MetadataMemory memory();

  /** The function library version that the shard's leader has applied; 0 if no leader responds. */
  long librariesVersion(GroupId shard);

  /** The same for the settings, which include a migration's fence. */
  long settingsVersion(GroupId shard);

  /** The metadata version whose ACL users the given node enforces; 0 if it does not respond. */
  long usersVersion(String node);

  /** Runs a keyless command once on the shard's leader, even if the leader is low on memory. */
  LoadOutcome run(GroupId shard, byte[][] command);
}
