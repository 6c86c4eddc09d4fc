package io.flotilla.node.guards;

import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Finds the running nodes whose admin port does not respond. Metadata changes and slot moves reach
 * their leaders through that port, which has no heartbeats of its own. Not thread-safe.
 */
public final class AdminPortProbe {
  /** Five seconds between calls, because the port carries no client's reads or writes. */
  static final int PERIOD_TICKS = 25;

  private static final int RETRY_TICKS = 5;
  private static final int MIN_FAILURES = 3;

  private static final class Target {
    @Nullable CompletableFuture<Boolean> call;
    int waitTicks = PERIOD_TICKS;
    int absentTicks;
    long failures;
  }

  private final Function<NodeId, CompletableFuture<Boolean>> ping;
  private final Map<NodeId, Target> targets = new HashMap<>();

  /**
   * @param ping calls a node without blocking, and completes with whether it has responded
   */
  public AdminPortProbe(Function<NodeId, CompletableFuture<Boolean>> ping) {
    this.ping = ping;
  }

  /** Returns those of these nodes that are unreachable. Call every {@link FaultDetector#PERIOD}. */
  public List<NodeId> tick(Set<NodeId> running) {
    // A busy node's report can be late, which must not restart the detection.
    targets.forEach(
        (node, target) -> target.absentTicks = running.contains(node) ? 0 : target.absentTicks + 1);
    targets.values().removeIf(target -> target.absentTicks >= PERIOD_TICKS);
    List<NodeId> unreachable = new ArrayList<>();
    for (NodeId node : running) {
      Target target = targets.computeIfAbsent(node, id -> new Target());
      CompletableFuture<Boolean> call = target.call;
      if (call == null && --target.waitTicks == 0) {
        target.call = ping.apply(node).exceptionally(failure -> false);
      } else if (call != null && call.isDone()) {
        target.failures = call.join() ? 0 : target.failures + 1;
        target.waitTicks = target.failures == 0 ? PERIOD_TICKS : RETRY_TICKS;
        target.call = null;
      }
      if (target.failures >= MIN_FAILURES) {
        unreachable.add(node);
      }
    }
    return unreachable;
  }
}
