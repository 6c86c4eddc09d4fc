package io.flotilla.node.replicas;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Caches the results of CHECK entries on this node's replicas for callers that request them shortly
 * afterward. Thread-safe.
 */
public final class DigestResults {
  /**
   * Maximum cached results and pending requests: enough for several verifications of a large node.
   */
  private static final int MAX_RESULTS = 1024;

  private record ResultKey(GroupId group, long checkId) {}

  private final Map<ResultKey, CompletableFuture<ConsistencyCheckResult>> results =
      new LinkedHashMap<>() {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(
            Map.Entry<ResultKey, CompletableFuture<ConsistencyCheckResult>> eldest) {
          return size() > MAX_RESULTS;
        }
      };

  private final Map<GroupId, Long> snapshotIndexes = new HashMap<>();

  /** Records a replica's digest. */
  public void recordResult(GroupId group, ConsistencyCheckResult check) {
    of(group, check.checkId()).complete(check);
  }

  /**
   * Drops a group's results after its state was replaced, since they describe the old state, and
   * cancels its pending requests.
   */
  synchronized void onRestored(GroupId group, long snapshotIndex) {
    snapshotIndexes.put(group, snapshotIndex);
    results.forEach((key, result) -> {
      if (key.group.equals(group)) {
        result.complete(ConsistencyCheckResult.canceled(key.checkId));
      }
    });
    results.keySet().removeIf(key -> key.group.equals(group));
  }

  /** Wraps a state machine so that its results are dropped when its state is replaced. */
  public ReplicatedStateMachine watch(GroupId group, ReplicatedStateMachine machine) {
    return new ForwardingStateMachine(machine) {
      @Override
      public void restore(LogPosition position, InputStream snapshot) throws IOException {
        super.restore(position, snapshot);
        onRestored(group, position.index());
      }
    };
  }

  /** Like {@link #of}, but cancels a check that a snapshot skipped. The index is 0 if unknown. */
  public synchronized CompletableFuture<ConsistencyCheckResult> at(
      GroupId group, long checkId, long index) {
    return index > 0 && index <= snapshotIndexes.getOrDefault(group, 0L)
        ? CompletableFuture.completedFuture(ConsistencyCheckResult.canceled(checkId))
        : of(group, checkId);
  }

  /** The result of a check; completes once the replica has computed it. */
  public synchronized CompletableFuture<ConsistencyCheckResult> of(GroupId group, long checkId) {
    return results.computeIfAbsent(new ResultKey(group, checkId), n -> new CompletableFuture<>());
  }
}
