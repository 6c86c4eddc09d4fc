package io.flotilla.node.migration;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.Verdict;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * What moving slots asks of the cluster. Any thread; all but {@link #metadata} wait for an answer.
 */
public interface MoveLinks {
  /** The metadata as this node has applied them. */
  MetadataState metadata();

  /**
   * Proposes a change, and waits until this node has applied what the verdict was given on.
   *
   * @throws io.flotilla.node.metadata.MetadataUnavailableException if that takes too long
   */
  Verdict change(MetadataEntry entry);

  /**
   * Has a shard's leader commit a step.
   *
   * @throws MoveException if there is no answer in time; it may be done all the same
   */
  MoveStanding step(Shard shard, MoveStep step, Duration timeout);

  /**
   * What these nodes say of their memory and of the slots, by id; who does not answer is missing.
   */
  Map<String, WeighResponse> weigh(List<Node> nodes, SlotSet slots);
}
