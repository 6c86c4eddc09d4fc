package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.Step.ReplicaMove;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Queries on the record of a topology change, shared by the state machine and the nodes. */
public final class TopologySteps {
  private TopologySteps() {}

  /** The running topology change, if any. */
  public static Optional<Operation> running(Collection<Operation> operations) {
    return operations.stream()
        .filter(each -> each.hasReshaping() && each.getState() == Operation.State.STATE_RUNNING)
        .findAny();
  }

  /** The current step of a running topology change. */
  public static Step current(Operation operation) {
    return operation.getReshaping().getSteps(operation.getReshaping().getStepsDone());
  }

  /** The current step, or a step without a kind if there is none. */
  public static Step current(MetadataState state) {
    return running(state.getOperationsList())
        .map(TopologySteps::current)
        .orElse(Step.getDefaultInstance());
  }

  /** The shard whose members a step changes; empty if none. */
  public static String shardOf(Step step) {
    return step.hasAddShard() ? step.getAddShard().getId() : step.getMoveReplica().getShard();
  }

  /** Returns the reason a topology change cannot start, or null if it can. */
  public static @Nullable String blocker(Collection<Operation> operations, Collection<Node> nodes) {
    return running(operations)
        .map(TopologySteps::inProgressMessage)
        .or(() ->
            successor(nodes)
                .map(node ->
                    "a node replacement is unfinished: run 'flotilla node replace "
                        + node.getName()
                        + "' again"))
        .orElse(null);
  }

  static String inProgressMessage(Operation other) {
    return "operation "
        + other.getNumber()
        + " ("
        + other.getReshaping().getWhat()
        + ") is under way: 'flotilla operations --wait' waits for it, 'flotilla operations cancel "
        + other.getNumber()
        + "' ends it";
  }

  /**
   * Finds a node that is still replacing another. Raft groups may include it before the metadata
   * does.
   */
  public static Optional<Node> successor(Collection<Node> nodes) {
    return nodes.stream()
        .filter(node ->
            !node.getReplaces().isEmpty()
                && nodes.stream().anyMatch(old -> old.getId().equals(node.getReplaces())))
        .findFirst();
  }

  /** The shard's replicas if the move succeeds. */
  public static List<String> replicasAfter(Shard shard, ReplicaMove move) {
    return Stream.concat(shard.getReplicasList().stream(), Stream.of(move.getTo()))
        .filter(node -> !node.isEmpty() && !node.equals(move.getFrom()))
        .toList();
  }

  /**
   * Returns the shard with these replicas, clearing its leader and preferred leader if they are not
   * among them.
   */
  public static Shard withReplicas(Shard shard, List<String> replicas) {
    return shard.toBuilder()
        .clearReplicas()
        .addAllReplicas(replicas)
        .setLeader(replicas.contains(shard.getLeader()) ? shard.getLeader() : "")
        .setPreferredLeader(
            replicas.contains(shard.getPreferredLeader()) ? shard.getPreferredLeader() : "")
        .build();
  }

  /** Whether these voters are the membership that the step aims for. */
  public static boolean isReached(Step step, List<String> voters) {
    String joining = step.hasPromote() ? step.getPromote() : step.getMoveReplica().getTo();
    return (joining.isEmpty() || voters.contains(joining))
        && !voters.contains(step.hasRetire() ? step.getRetire() : step.getMoveReplica().getFrom());
  }

  /** Whether all slots of the current step have moved, and both shards have applied the outcome. */
  public static boolean hasMovedSlots(Operation operation, Collection<Migration> batches) {
    MoveSlots move = operation.getMoveSlots();
    return move.getSlotsMoved() >= SlotRanges.slots(move.getSlotsList()).size()
        && batches.stream().noneMatch(batch -> batch.getOperation() == operation.getNumber());
  }
}
