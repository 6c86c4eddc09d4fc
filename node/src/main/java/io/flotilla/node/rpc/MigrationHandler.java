package io.flotilla.node.rpc;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.bytes.SlotSet;
import java.time.Duration;

/**
 * This node's part in planning and executing slot migrations. The node must belong to a cluster,
 * except for {@link #survey}.
 */
public interface MigrationHandler {
  /** Commits a slot migration step in a group that this node leads. */
  MoveStanding commitMoveStep(GroupId group, MoveStep step, Duration timeout);

  /** Returns this node's free capacity and the size of these slots in its replicas. */
  WeighResponse weigh(SlotSet slots, Duration timeout);

  /**
   * Same, per slot, optionally with the command counts of the next few seconds. Also works before
   * the node is a member.
   */
  SurveyResponse survey(boolean load, Duration timeout) throws InterruptedException;
}
