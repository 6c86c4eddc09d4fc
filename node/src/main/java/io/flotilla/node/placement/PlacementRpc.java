package io.flotilla.node.placement;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.SurveyResponse;
import java.util.List;

/** Calls to other nodes for topology changes. Calls block and throw on failure. */
public interface PlacementRpc {
  /** Returns these nodes' load reports, omitting nodes that do not respond. */
  List<SurveyResponse> survey(List<Node> nodes, Measure by);

  /** Notifies a node that it belongs to this cluster. */
  void adopt(String node);

  /** Whether the node responds and has an open replica of the group. */
  boolean hasReplica(String node, GroupId group);

  /** Whether that replica has applied this entry and knows that it is a voter. */
  boolean votes(String node, GroupId group, long index);

  /** Whether a shard without slots may still hold locks, or commit records that others need. */
  boolean isNeededByTransactions(int shardNumber);
}
