package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Runs the requests that one shard cannot run alone. Thread-safe; never blocks. */
public interface RequestCoordinator {
  /**
   * A client's work for the coordinator.
   *
   * @param calls one command or transaction, or the commands of a pipeline
   * @param watchedShards for each watched key of a transaction, the shard that issued its version
   * @param isTracked whether its client uses client-side caching, for which the shards must know
   *     whose calls they run
   */
  record Job(
      Kind kind, List<Call> calls, List<ShardId> watchedShards, long client, boolean isTracked) {}

  /** The result of a job. */
  sealed interface Result {}

  /**
   * The result of one call.
   *
   * @param spansShards whether no single shard could have run it
   */
  record CallResult(
      Reply reply,
      long executionNanos,
      List<Denial> denials,
      ScriptCallReport scriptCalls,
      boolean spansShards) {}

  /**
   * The job's first calls have run. Any others must be submitted again.
   *
   * @param indexes for each shard that has logged a step, the index of the last one
   * @param commits completes with the same for the COMMITs that may follow this result
   * @param declinesNext whether the next call must run alone
   */
  record Replied(
      List<CallResult> calls,
      Map<GroupId, Long> indexes,
      CompletableFuture<Map<GroupId, Long>> commits,
      boolean declinesNext)
      implements Result {}

  /** None of its calls has a reply. */
  record Failed(Failure failure) implements Result {}

  /** A pipeline or group has not run, and its calls must run one by one. */
  record Declined() implements Result {}

  /** Ends the wait of a blocking job, which then gets its timeout reply unless it was served. */
  interface Withdrawal {
    /** Ends the wait. If its client has left, no retry takes an element. */
    void withdraw(boolean clientLeft);
  }

  /**
   * Starts a job.
   *
   * @param callback called once, on any thread
   */
  Withdrawal start(Job job, Consumer<Result> callback);
}
