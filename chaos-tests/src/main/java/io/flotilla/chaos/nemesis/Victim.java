package io.flotilla.chaos.nemesis;

import io.flotilla.proto.admin.ClusterStatus;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * The one node that a partial failure affects. Unless another fault overlaps, the cluster is
 * healthy beforehand and must serve during the failure.
 */
final class Victim {
  /** Short, so that a request that is stuck at the victim does not use up the liveness limit. */
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(1);

  private final NemesisContext context;
  private final Optional<ClusterStatus> before;
  private final Target target;
  private final int node;

  /** Chooses a node. At least three times in four, it is a leader. */
  Victim(NemesisContext context, Random random) {
    this.context = context;
    before =
        context.isOverlapping() ? Optional.empty() : Optional.of(context.cluster().awaitHealthy());
    target = Target.any(random, Target.ONE, Target.LEADER, Target.LEADER, Target.METADATA_LEADER);
    node = target.choose(context.cluster(), random).getFirst();
  }

  int node() {
    return node;
  }

  /** Formats the node and its failure for reports. */
  String describe(String failure) {
    return target.describe(List.of(node)) + " " + failure;
  }

  /** Runs the liveness check, which reports its own violations. */
  void checkLiveness(String failure) {
    checkLiveness(failure, REPLY_TIMEOUT);
  }

  /** Runs the liveness check, and ignores replies that take longer than the timeout. */
  void checkLiveness(String failure, Duration replyTimeout) {
    before.ifPresent(status ->
        context.liveness().checkDespite(node, status, replyTimeout, "while " + describe(failure)));
  }
}
