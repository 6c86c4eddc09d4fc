package io.flotilla.node.placement;

import io.flotilla.node.metadata.Views;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups.Led;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.proto.metadata.EndStep;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.Step.ReplicaMove;
import io.flotilla.statemachine.metadata.Steps;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the step that is under way, if this node leads the group that it concerns: a shard, or else
 * the metadata group.
 *
 * <p>It remembers nothing: each look compares the group's members with the step, and makes one
 * change or reports the end. Only a group's own leader does either, on this one thread, and by
 * metadata that it has read within its term; so no late change can follow a report.
 */
public final class StepTaker {
  private static final Logger log = LoggerFactory.getLogger(StepTaker.class);

  /**
   * With so many voters the leader exchanges one by itself, and knows best who comes or goes first.
   */
  private static final int EXCHANGED_VOTERS_LEAST = 3;

  private final SlotOperations metadata;
  private final LocalGroups groups;
  private final PlacementLinks links;

  public StepTaker(SlotOperations metadata, LocalGroups groups, PlacementLinks links) {
    this.metadata = metadata;
    this.groups = groups;
    this.links = links;
  }

  /** Does what is next. */
  public void look() {
    MetadataState state = metadata.known();
    Operation operation = Steps.running(state.getOperationsList()).orElse(null);
    if (operation == null || !Steps.hasMovedSlots(operation, state.getMigrationsList())) {
      return;
    }
    Step step = Steps.current(operation);
    String shard = Steps.shardOf(step);
    Led led =
        groups.led(
            shard.isEmpty()
                ? groups.metadataGroup()
                : Views.group(SlotOperations.shard(state, shard)));
    if (led == null || !metadata.newest().getOperationsList().contains(operation)) {
      return;
    }
    EndStep.Builder end =
        EndStep.newBuilder()
            .setOperation(operation.getNumber())
            .setStep(operation.getReshaping().getStepsDone());
    try {
      if (advance(step, led, operation.getReshaping().hasStopping())) {
        LogPosition settled = groups.confirm(led);
        metadata.endStep(
            end.addAllVoters(led.voters())
                .setTerm(settled.term())
                .setIndex(settled.index())
                .setBytes(step.getMoveReplica().getTo().isEmpty() ? 0 : groups.bytes(led.group())));
      }
    } catch (MoveException e) {
      String why = String.valueOf(e.getMessage());
      if (!why.equals(operation.getNote()) && groups.led(led.group()) != null) {
        log.info("operation {}: {}: {}", operation.getNumber(), step.getWhat(), why);
        metadata.endStep(end.setSetback(why));
      }
    }
  }

  /** Whether the group has come to rest; else it is brought nearer. */
  private boolean advance(Step step, Led led, boolean stopping) {
    return switch (step.getKindCase()) {
      case JOIN -> listen(led, step.getJoin().getId());
      case PROMOTE -> stopping || exchange(led, "", step.getPromote());
      case RETIRE ->
          (stopping && led.voters().contains(step.getRetire()))
              || exchange(led, step.getRetire(), "");
      case MOVE_REPLICA -> move(step.getMoveReplica(), led, stopping);
      default -> true;
    };
  }

  private boolean listen(Led led, String node) {
    if (!led.has(node)) {
      links.adopt(node);
      if (links.hasReplica(node, led.group())) {
        groups.change(led, led.voters(), with(led.listeners(), node));
      }
    }
    return led.has(node);
  }

  /**
   * The old replica goes only when the new one knows its part. A move that is stopped adds nobody,
   * goes back if the newcomer is gone, and keeps the old replica if the quorum needs it.
   */
  private boolean move(ReplicaMove move, Led led, boolean stopping) {
    String to = move.getTo();
    if (stopping && !(led.has(to) && groups.isAlive(to))) {
      return !led.has(move.getFrom()) || !led.has(to) || exchange(led, to, "");
    }
    if (stopping && !hasLiveQuorum(without(led.voters(), move.getFrom()))) {
      return true;
    }
    long floor = SlotOperations.shard(metadata.known(), move.getShard()).getSettledIndex();
    return (!led.has(to) || links.votes(to, led.group(), floor))
        && exchange(led, move.getFrom(), to);
  }

  /** Either node may be empty. */
  private boolean exchange(Led led, String from, String to) {
    boolean comes = !to.isEmpty() && !led.voters().contains(to);
    if (!comes && !led.has(from)) {
      return true;
    }
    if (comes && !links.hasReplica(to, led.group())) {
      return false;
    }
    List<String> more = comes ? with(led.voters(), to) : led.voters();
    List<String> wanted = without(more, from);
    if (comes && (groups.isAlive(from) || led.voters().size() < EXCHANGED_VOTERS_LEAST)) {
      groups.change(led, more, without(led.listeners(), to));
    } else if (!hasLiveQuorum(wanted) || (!to.isEmpty() && !groups.isAlive(to))) {
      throw new MoveException("no-majority", "too few of the voters that are to stay answer");
    } else if (from.equals(groups.self())) {
      groups.handOver(led.group(), heir(led, wanted));
    } else {
      groups.change(led, wanted, without(without(led.listeners(), from), to));
    }
    return false;
  }

  private boolean hasLiveQuorum(List<String> voters) {
    return 2 * voters.stream().filter(groups::isAlive).count() > voters.size();
  }

  /** The voter that leads least. */
  private String heir(Led led, List<String> voters) {
    List<String> leaders =
        metadata.known().getShardsList().stream()
            .filter(shard -> !Views.group(shard).equals(led.group()))
            .map(Shard::getPreferredLeader)
            .toList();
    return voters.stream()
        .filter(groups::isAlive)
        .min(Comparator.comparingInt(node -> Collections.frequency(leaders, node)))
        .orElse(voters.getFirst());
  }

  private static List<String> with(List<String> nodes, String one) {
    return Stream.concat(nodes.stream(), Stream.of(one)).toList();
  }

  private static List<String> without(List<String> nodes, String one) {
    return nodes.stream().filter(node -> !node.equals(one)).toList();
  }
}
