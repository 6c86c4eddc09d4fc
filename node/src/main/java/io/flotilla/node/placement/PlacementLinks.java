package io.flotilla.node.placement;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.SurveyResponse;
import java.util.List;

/** What reshaping asks of other nodes. Calls block, and throw where they fail. */
public interface PlacementLinks {
  /** What these nodes tell; who does not answer is missing. */
  List<SurveyResponse> survey(List<Node> nodes, Measure by);

  /** Tells a node that it belongs to this cluster. */
  void adopt(String node);

  /** Whether the node answers, and has a replica of the group open. */
  boolean hasReplica(String node, GroupId group);

  /** Whether that replica has applied this entry, and knows that it votes. */
  boolean votes(String node, GroupId group, long index);
}
