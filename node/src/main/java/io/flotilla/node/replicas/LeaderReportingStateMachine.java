package io.flotilla.node.replicas;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.LeaderHints;
import org.jspecify.annotations.Nullable;

/**
 * A state machine decorator that also reports a shard's leader changes to the node's {@link
 * LeaderHints}.
 */
public final class LeaderReportingStateMachine extends ForwardingStateMachine {
  private final GroupId group;
  private final LeaderHints hints;

  public LeaderReportingStateMachine(
      GroupId group, ReplicatedStateMachine machine, LeaderHints hints) {
    super(machine);
    this.group = group;
    this.hints = hints;
  }

  @Override
  public void leaderChanged(@Nullable LeaderHint leader, boolean selfIsLeader) {
    super.leaderChanged(leader, selfIsLeader);
    if (leader != null && selfIsLeader) {
      hints.confirmed(group, leader);
    } else if (leader != null) {
      hints.offer(group, leader);
    }
  }

  @Override
  public void leaderReady() {
    super.leaderReady();
    hints.ready(group);
  }
}
