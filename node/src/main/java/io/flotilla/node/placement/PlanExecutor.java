package io.flotilla.node.placement;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.LeaderZone;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups.LeaderView;
import io.flotilla.proto.metadata.EndStep;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.Step.ReplicaMove;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.TopologySteps;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executes the current step if this node leads the affected group: a shard, or else the metadata
 * group.
 *
 * <p>Stateless: each tick compares the group's members with the step and either makes one change or
 * reports completion. Only the group's own leader does either, on this one thread and based on
 * metadata read within its term, so no late change can follow a report.
 */
public final class PlanExecutor {
  private static final Logger log = LoggerFactory.getLogger(PlanExecutor.class);

  /**
   * Minimum number of voters at which the leader swaps one in a single call and chooses the order
   * of adding and removing.
   */
  private static final int MIN_VOTERS_FOR_SWAP = 3;

  private final SlotOperations metadata;
  private final LocalGroups groups;
  private final PlacementRpc rpc;
  private final Predicate<Shard> mayRemove;

  /** {@code mayRemove} is asked repeatedly before a shard is removed, and can delay that. */
  public PlanExecutor(
      SlotOperations metadata, LocalGroups groups, PlacementRpc rpc, Predicate<Shard> mayRemove) {
    this.mayRemove = mayRemove;
    this.metadata = metadata;
    this.groups = groups;
    this.rpc = rpc;
  }

  /** Performs the next action, if any. */
  public void tick() {
    MetadataState state = metadata.known();
    Operation operation = TopologySteps.running(state.getOperationsList()).orElse(null);
    if (operation == null || !TopologySteps.hasMovedSlots(operation, state.getMigrationsList())) {
      return;
    }
    Step step = TopologySteps.current(operation);
    String shard = TopologySteps.shardOf(step);
    LeaderView leaderView =
        groups.leaderView(
            shard.isEmpty()
                ? groups.metadataGroup()
                : ClusterViewBuilder.group(SlotOperations.shard(state, shard)));
    if (leaderView == null || !metadata.newest().getOperationsList().contains(operation)) {
      return;
    }
    EndStep.Builder end =
        EndStep.newBuilder()
            .setOperation(operation.getNumber())
            .setStep(operation.getReshaping().getStepsDone());
    try {
      if (advance(step, leaderView, operation.getReshaping().hasStopping())) {
        LogPosition settled = groups.confirm(leaderView);
        metadata.endStep(
            end.addAllVoters(leaderView.voters())
                .setTerm(settled.term())
                .setIndex(settled.index())
                .setBytes(
                    step.getMoveReplica().getTo().isEmpty()
                        ? 0
                        : groups.bytes(leaderView.group())));
      }
    } catch (MoveException e) {
      String reason = String.valueOf(e.getMessage());
      if (!reason.equals(operation.getNote()) && groups.leaderView(leaderView.group()) != null) {
        log.info(
            "topology change step cannot finish yet, retrying: operation={} step={} cause={}",
            operation.getNumber(),
            step.getWhat(),
            reason);
        metadata.endStep(end.setSetback(reason));
      }
    }
  }

  /** Returns true if the group has reached the step's target state; otherwise moves it closer. */
  private boolean advance(Step step, LeaderView leaderView, boolean stopping) {
    return switch (step.getKindCase()) {
      case JOIN -> addListener(leaderView, step.getJoin().getId());
      case PROMOTE -> stopping || swapVoter(leaderView, "", step.getPromote());
      case RETIRE ->
          (stopping && leaderView.voters().contains(step.getRetire()))
              || swapVoter(leaderView, step.getRetire(), "");
      case MOVE_REPLICA -> move(step.getMoveReplica(), leaderView, stopping);
      case REMOVE_SHARD -> {
        requireNoTransactions(step.getRemoveShard());
        yield mayRemove.test(SlotOperations.shard(metadata.known(), step.getRemoveShard()));
      }
      default -> true;
    };
  }

  /** Other shards take the removal of a transaction's home as its abort. */
  private void requireNoTransactions(String shard) {
    MetadataState state = metadata.known();
    if (state.getFeatureLevel() >= FeatureLevel.CROSS_SHARD_TRANSACTIONS
        && rpc.isNeededByTransactions(SlotOperations.shard(state, shard).getNumber())) {
      throw new MoveException(
          "open-transactions",
          "the shard's transactions are not known to be complete; see 'flotilla transactions'");
    }
  }

  private boolean addListener(LeaderView leaderView, String node) {
    if (!leaderView.has(node)) {
      rpc.adopt(node);
      if (rpc.hasReplica(node, leaderView.group())) {
        groups.change(leaderView, leaderView.voters(), with(leaderView.listeners(), node));
      }
    }
    return leaderView.has(node);
  }

  /**
   * The old replica is removed only once the new one knows that it is a voter. A stopped move adds
   * no replica, rolls back if the new node is down, and retains the old replica if the quorum needs
   * it.
   */
  private boolean move(ReplicaMove move, LeaderView leaderView, boolean stopping) {
    String to = move.getTo();
    if (stopping && !(leaderView.has(to) && groups.isAlive(to))) {
      return !leaderView.has(move.getFrom())
          || !leaderView.has(to)
          || swapVoter(leaderView, to, "");
    }
    if (stopping && !hasHealthyQuorum(leaderView, without(leaderView.voters(), move.getFrom()))) {
      return true;
    }
    long settledIndex = SlotOperations.shard(metadata.known(), move.getShard()).getSettledIndex();
    return (!leaderView.has(to) || rpc.votes(to, leaderView.group(), settledIndex))
        && swapVoter(leaderView, move.getFrom(), to);
  }

  /** Swaps voter {@code from} for {@code to}; either may be empty. */
  private boolean swapVoter(LeaderView leaderView, String from, String to) {
    boolean adding = !to.isEmpty() && !leaderView.voters().contains(to);
    if (!adding && !leaderView.has(from)) {
      return true;
    }
    if (adding && !rpc.hasReplica(to, leaderView.group())) {
      return false;
    }
    List<String> enlarged = adding ? with(leaderView.voters(), to) : leaderView.voters();
    List<String> wanted = without(enlarged, from);
    if (adding && (groups.isAlive(from) || leaderView.voters().size() < MIN_VOTERS_FOR_SWAP)) {
      groups.change(leaderView, enlarged, without(leaderView.listeners(), to));
    } else if (!hasHealthyQuorum(leaderView, wanted) || (!to.isEmpty() && !groups.isAlive(to))) {
      throw new MoveException(
          "no-majority", "too few of the remaining voters are reachable and caught up");
    } else if (from.equals(groups.self())) {
      groups.transferLeadership(leaderView.group(), successors(leaderView, wanted));
    } else {
      groups.change(leaderView, wanted, without(without(leaderView.listeners(), from), to));
    }
    return false;
  }

  private boolean hasHealthyQuorum(LeaderView leaderView, List<String> voters) {
    return 2 * voters.stream().filter(node -> groups.isHealthy(leaderView, node)).count()
        > voters.size();
  }

  /** Orders the voters by the number of shards that they lead, the leader zone first. */
  private List<String> successors(LeaderView leaderView, List<String> voters) {
    List<String> leaders =
        metadata.known().getShardsList().stream()
            .filter(shard -> !ClusterViewBuilder.group(shard).equals(leaderView.group()))
            .map(Shard::getPreferredLeader)
            .toList();
    LeaderZone zone = LeaderZone.of(metadata.known());
    return voters.stream()
        .sorted(
            Comparator.comparing((String node) -> !zone.contains(node))
                .thenComparingInt(node -> Collections.frequency(leaders, node)))
        .toList();
  }

  static List<String> with(List<String> nodes, String one) {
    return Stream.concat(nodes.stream(), Stream.of(one)).toList();
  }

  static List<String> without(List<String> nodes, String one) {
    return nodes.stream().filter(node -> !node.equals(one)).toList();
  }
}
