package io.flotilla.node.placement;

import static io.flotilla.node.placement.PlanExecutor.with;
import static io.flotilla.node.placement.PlanExecutor.without;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups.LeaderView;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Step;
import io.flotilla.statemachine.metadata.TopologySteps;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;

/**
 * The leader's part in rebuilding a damaged replica: it removes the replica and adds it again, each
 * at the request of the replica's node. The metadata does not change.
 *
 * <p>Steps are idempotent, and throw {@link MoveException} if they must be requested again. They
 * never overlap with the {@link PlanExecutor}, which records a group's voters in the metadata: a
 * replica that was added after such a report would be deleted while it is a voter.
 */
public final class RebuildSteps {
  /** A request does not queue for longer, so that it cannot run after its sender has moved on. */
  private static final long LOCK_WAIT_SECONDS = 2;

  private final SlotOperations metadata;
  private final LocalGroups groups;
  private final ReentrantLock membershipLock = new ReentrantLock(true);

  public RebuildSteps(SlotOperations metadata, LocalGroups groups) {
    this.metadata = metadata;
    this.groups = groups;
  }

  /** Runs another task that changes or reports memberships, between steps. */
  public void runExclusively(Runnable task) {
    membershipLock.lock();
    try {
      task.run();
    } finally {
      membershipLock.unlock();
    }
  }

  /** Removes or adds the node's replica, and returns a committed position at which that is done. */
  public LogPosition take(GroupId group, String node, boolean add) throws InterruptedException {
    leaderView(group);
    if (!membershipLock.tryLock(LOCK_WAIT_SECONDS, TimeUnit.SECONDS)) {
      throw new MoveException("busy", "its leader is busy with a membership change");
    }
    try {
      LeaderView before = leaderView(group);
      if (add) {
        add(before, node);
      } else if (before.has(node)) {
        groups.change(before, without(before.voters(), node), without(before.listeners(), node));
      }
      LeaderView after = leaderView(group);
      if (after.has(node) != add) {
        throw new MoveException("overtaken", "its membership changed concurrently");
      }
      return groups.confirm(after);
    } finally {
      membershipLock.unlock();
    }
  }

  private LeaderView leaderView(GroupId group) {
    LeaderView view = groups.leaderView(group);
    if (view == null) {
      throw new MoveException("not-leader", "this node does not lead the group");
    }
    // A change would drop the members that the local metadata lacks.
    Set<String> known =
        metadata.known().getNodesList().stream().map(Node::getId).collect(Collectors.toSet());
    if (!known.containsAll(view.voters()) || !known.containsAll(view.listeners())) {
      throw new MoveException("stale-metadata", "its leader has not caught up with the metadata");
    }
    return view;
  }

  private void add(LeaderView view, String node) {
    if (view.voters().contains(node)) {
      return;
    }
    MetadataState state = metadata.newest();
    if (!isAssigned(state, view.group(), node)) {
      throw new MoveException("moving", "a topology change decides where the replica belongs");
    }
    if (!view.group().equals(groups.metadataGroup())
        || state.getNodesList().stream()
            .anyMatch(n -> n.getId().equals(node) && n.getMetadataVoter())) {
      groups.change(view, with(view.voters(), node), without(view.listeners(), node));
    } else if (!view.has(node)) {
      groups.change(view, view.voters(), with(view.listeners(), node));
    }
  }

  /** Whether the metadata places the replica on the node, and no running step can change that. */
  private boolean isAssigned(MetadataState state, GroupId group, String node) {
    if (state.getNodesList().stream().anyMatch(each -> each.getReplaces().equals(node))) {
      return false;
    }
    Step step = TopologySteps.current(state);
    if (group.equals(groups.metadataGroup())) {
      return state.getNodesList().stream().anyMatch(each -> each.getId().equals(node))
          && !step.getRetire().equals(node);
    }
    return state.getShardsList().stream()
        .filter(shard -> ClusterViewBuilder.group(shard).equals(group))
        .filter(shard -> !shard.getId().equals(TopologySteps.shardOf(step)))
        .anyMatch(shard -> shard.getReplicasList().contains(node));
  }
}
