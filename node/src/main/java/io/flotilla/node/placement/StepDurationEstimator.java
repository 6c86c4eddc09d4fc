package io.flotilla.node.placement;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Step;
import java.util.List;
import java.util.function.Predicate;

/**
 * Estimates step durations from recent steps of the same kind in this cluster, or else assumes a
 * small, busy host.
 */
final class StepDurationEstimator {
  private static final long STEP_MILLIS = 1000;

  /** The default estimate has the weight of an observation of this many bytes. */
  private static final long GUESS_BYTES = 64 << 20;

  private static final long REPLICA_GUESS_MILLIS = 3000;
  private static final long SLOTS_GUESS_MILLIS = 6000;

  private StepDurationEstimator() {}

  static List<Step> estimate(List<Step> steps, MetadataState state) {
    double ofReplicas = millisPerByte(state, Step::hasMoveReplica, REPLICA_GUESS_MILLIS);
    double ofSlots = millisPerByte(state, Step::hasMoveSlots, SLOTS_GUESS_MILLIS);
    return steps.stream()
        .map(step ->
            step.toBuilder()
                .setExpectedMillis(
                    STEP_MILLIS
                        + Math.round(
                            step.getBytesExpected() * (step.hasMoveSlots() ? ofSlots : ofReplicas)))
                .build())
        .toList();
  }

  private static double millisPerByte(MetadataState state, Predicate<Step> kind, long guessMillis) {
    List<Step> seen =
        state.getOperationsList().stream()
            .flatMap(each -> each.getReshaping().getStepsList().stream())
            .filter(kind)
            .filter(step -> step.getBytesMoved() > GUESS_BYTES / 4)
            .toList();
    return (double) (guessMillis + seen.stream().mapToLong(Step::getTookMillis).sum())
        / (GUESS_BYTES + seen.stream().mapToLong(Step::getBytesMoved).sum());
  }
}
