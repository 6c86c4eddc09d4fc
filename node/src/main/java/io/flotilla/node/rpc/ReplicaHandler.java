package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;

/** Operates on this node's Raft replicas. The node must belong to a cluster. */
public interface ReplicaHandler {
  /**
   * Proposes an entry to the local metadata replica. Throws FAILED_PRECONDITION "not-leader" if the
   * entry was definitely not applied.
   */
  MetadataVerdict propose(MetadataEntry entry, Duration timeout);

  /** Takes a snapshot of the local replica and returns its index. */
  long snapshot(GroupId group, Duration timeout);

  /** Transfers the leadership of a group that this node leads to another node. */
  void transferLeadership(GroupId group, NodeId to, Duration timeout);

  /** Opens an empty replica; does nothing if it is already open. */
  void openReplica(GroupId group);

  /** Closes the replica of a group that this node is no longer a member of. */
  void closeReplica(GroupId group);

  /**
   * Removes or adds a damaged replica of a group that this node leads; returns a committed
   * position.
   */
  LogPosition rebuild(GroupId group, String node, boolean add);

  /** Changes the members of a group that this node leads. */
  void changeMembers(ChangeMembersRequest request, Duration timeout);
}
