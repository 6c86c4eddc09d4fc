package io.flotilla.node.migration;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.ApplyResult;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Cluster operations needed by slot migration. Thread-safe; all methods except {@link #metadata}
 * block for a response.
 */
public interface MigrationRpc {
  /** Returns the metadata as applied on this node. */
  MetadataState metadata();

  /**
   * Proposes a change and waits until this node has applied the state on which the result is based.
   *
   * @throws io.flotilla.node.metadata.MetadataUnavailableException on timeout
   */
  ApplyResult change(MetadataEntry entry);

  /**
   * Commits a step through the shard's leader.
   *
   * @throws MoveException if there is no response in time; the step may still have been committed
   */
  MoveStanding step(Shard shard, MoveStep step, Duration timeout);

  /**
   * Returns these nodes' free memory and the size of the slots, by node id. Nodes that do not
   * respond are omitted.
   */
  Map<String, WeighResponse> weigh(List<Node> nodes, SlotSet slots);
}
