package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.heap.HeapGauge;

/**
 * Creates a group's state machine when its replica opens on this node.
 *
 * <p>Called once per opening, on a Ratis thread, before anything is restored or applied; must not
 * use the log yet. The log and the loop belong to the replica and are valid while it is open.
 */
@FunctionalInterface
public interface StateMachineFactory {
  ReplicatedStateMachine open(GroupId group, ShardLog log, ShardLoop loop);

  /** The heap that the state machines share. */
  default HeapGauge heap() {
    return HeapGauge.UNLIMITED;
  }
}
