package io.flotilla.node.shard;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.readindex.ReadPoint;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A log controlled by the test: it records proposals, and the test decides the outcome of each. */
final class ScriptedLog implements ShardLog {
  private final GroupId group;
  private final NodeId self;
  final Deque<Proposal> proposed = new ArrayDeque<>();
  long term = 1;
  boolean leading;
  boolean ready;
  long committed = -1;
  LogPosition applied = LogPosition.NONE;
  Voters voters;
  @Nullable LeaderHint hint;
  int stepDowns;
  boolean batchedApply;
  Runnable beforeBatchingStarts = () -> {};
  final List<NodeId> eagerFollowers = new ArrayList<>();

  ScriptedLog(GroupId group, NodeId self) {
    this.group = group;
    this.self = self;
    this.voters = new Voters(Set.of(self), Set.of());
  }

  /** Makes this replica the ready leader of the given term. */
  void lead(long newTerm) {
    term = newTerm;
    leading = true;
    ready = true;
    applied = new LogPosition(newTerm, applied.index());
    hint = new LeaderHint(newTerm, self);
  }

  /** Ends this replica's leadership. */
  void loseLeadership() {
    leading = false;
    ready = false;
    hint = null;
  }

  ReadPoint point() {
    return ReadPoint.take(this);
  }

  @Override
  public GroupId group() {
    return group;
  }

  @Override
  public NodeId self() {
    return self;
  }

  @Override
  public void propose(Proposal proposal) {
    proposed.add(proposal);
  }

  @Override
  public long currentTerm() {
    return term;
  }

  @Override
  public boolean isLeaderReady() {
    return leading && ready;
  }

  @Override
  public boolean isLeader() {
    return leading;
  }

  @Override
  public long committedIndex() {
    return committed;
  }

  @Override
  public LogPosition lastApplied() {
    return applied;
  }

  @Override
  public @Nullable LeaderHint leader() {
    return hint;
  }

  @Override
  public Voters voters() {
    return voters;
  }

  @Override
  public int followersPersisted(long index) {
    return 0;
  }

  @Override
  public void stepDown(String reason) {
    stepDowns++;
    loseLeadership();
  }

  @Override
  public void sendCommitsEagerly(NodeId follower) {
    eagerFollowers.add(follower);
  }

  @Override
  public void setBatchedApply(boolean enabled) {
    if (enabled) {
      beforeBatchingStarts.run();
    }
    batchedApply = enabled;
  }
}
