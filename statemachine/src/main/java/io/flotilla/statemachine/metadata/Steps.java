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

/** What the machine and the nodes both read from the record of a reshaping. */
public final class Steps {
  private Steps() {}

  /** The reshaping that runs. */
  public static Optional<Operation> running(Collection<Operation> operations) {
    return operations.stream()
        .filter(each -> each.hasReshaping() && each.getState() == Operation.State.STATE_RUNNING)
        .findAny();
  }

  /** The step under way of one that runs. */
  public static Step current(Operation operation) {
    return operation.getReshaping().getSteps(operation.getReshaping().getStepsDone());
  }

  /** The step under way; of no kind if there is none. */
  public static Step current(MetadataState state) {
    return running(state.getOperationsList()).map(Steps::current).orElse(Step.getDefaultInstance());
  }

  /** The shard whose members a step changes; empty if none. */
  public static String shardOf(Step step) {
    return step.hasAddShard() ? step.getAddShard().getId() : step.getMoveReplica().getShard();
  }

  /** Why no reshaping can begin; null if one can. */
  public static @Nullable String obstacle(
      Collection<Operation> operations, Collection<Node> nodes) {
    return running(operations)
        .map(Steps::isUnderWay)
        .or(() ->
            successor(nodes)
                .map(node ->
                    "a replacement is not finished: give 'flotilla node replace "
                        + node.getName()
                        + "' again"))
        .orElse(null);
  }

  static String isUnderWay(Operation other) {
    return "operation "
        + other.getNumber()
        + " ("
        + other.getReshaping().getWhat()
        + ") is under way: 'flotilla operations --wait' waits for it, 'flotilla operations cancel "
        + other.getNumber()
        + "' ends it";
  }

  /** A node that is still taking another's place: groups may count it before the metadata do. */
  public static Optional<Node> successor(Collection<Node> nodes) {
    return nodes.stream()
        .filter(node ->
            !node.getReplaces().isEmpty()
                && nodes.stream().anyMatch(old -> old.getId().equals(node.getReplaces())))
        .findFirst();
  }

  /** The shard's replicas if the move goes well. */
  public static List<String> replicasAfter(Shard shard, ReplicaMove move) {
    return Stream.concat(shard.getReplicasList().stream(), Stream.of(move.getTo()))
        .filter(node -> !node.isEmpty() && !node.equals(move.getFrom()))
        .toList();
  }

  /** The shard on these nodes, and neither led by another nor preferring one. */
  public static Shard withReplicas(Shard shard, List<String> replicas) {
    return shard.toBuilder()
        .clearReplicas()
        .addAllReplicas(replicas)
        .setLeader(replicas.contains(shard.getLeader()) ? shard.getLeader() : "")
        .setPreferredLeader(
            replicas.contains(shard.getPreferredLeader()) ? shard.getPreferredLeader() : "")
        .build();
  }

  /** Whether these voters are what a step wants of its group. */
  public static boolean isReached(Step step, List<String> voters) {
    String coming = step.hasPromote() ? step.getPromote() : step.getMoveReplica().getTo();
    return (coming.isEmpty() || voters.contains(coming))
        && !voters.contains(step.hasRetire() ? step.getRetire() : step.getMoveReplica().getFrom());
  }

  /** Whether all slots of the step under way have arrived, and both shards have followed. */
  public static boolean hasMovedSlots(Operation operation, Collection<Migration> batches) {
    MoveSlots move = operation.getMoveSlots();
    return move.getSlotsMoved() >= SlotRanges.slots(move.getSlotsList()).size()
        && batches.stream().noneMatch(batch -> batch.getOperation() == operation.getNumber());
  }
}
