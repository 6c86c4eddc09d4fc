package io.flotilla.node.errands;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.statemachine.metadata.Verdict;
import java.time.Duration;

/** What errands ask of the cluster. Any thread; all but {@link #metadata} wait for an answer. */
public interface ClusterReach {
  /** The metadata as this node has applied them; empty while it belongs to no cluster. */
  MetadataState metadata();

  /**
   * Proposes a change of the metadata.
   *
   * @throws io.flotilla.node.metadata.MetadataUnavailableException if there is no verdict in time
   */
  Verdict change(MetadataEntry entry, Duration timeout);

  /** The version of the libraries that the shard's leader has applied; 0 if none answers. */
  long librariesVersion(GroupId shard);

  /** The version of the metadata whose users the node of this id obeys; 0 if it does not answer. */
  long usersVersion(String node);

  /** Has the shard's leader run a command without keys, once, however short of memory it is. */
  LoadOutcome run(GroupId shard, byte[][] command);
}
