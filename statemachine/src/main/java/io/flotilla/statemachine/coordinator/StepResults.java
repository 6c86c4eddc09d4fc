package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.coordinator.AttemptFailed.Cause;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.List;

/** Decodes the responses of shards, and turns their refusals into the failure of an attempt. */
final class StepResults {
  private final Shards shards;

  StepResults(Shards shards) {
    this.shards = shards;
  }

  /** Runs operations that wait for no lock on a shard, outside any transaction. */
  List<? extends Reply> ask(ShardId shard, List<Operation> operations) {
    TransactionStep.Evaluate step =
        new TransactionStep.Evaluate(null, 0, true, shards.memoryBytes(), operations);
    return evaluated(shards.exchange(List.of(new Shards.Request(shard, null, step))).getFirst(), 0)
        .replies();
  }

  StepResult.Evaluated evaluated(Shards.Response response, int position) {
    return (StepResult.Evaluated) of(response, position);
  }

  /** Returns the result of a step that succeeded, and throws otherwise. */
  StepResult of(Shards.Response response, int position) {
    if (position >= response.replies().size()) {
      throw failed(requireNonNull(response.failure()));
    }
    StepResult result = StepResult.of(response.replies().get(position));
    if (result instanceof StepResult.OverLimit limit) {
      throw overLimit(limit.error());
    }
    if (result instanceof StepResult.Refusal refusal) {
      throw switch (refusal) {
        case CONFLICT -> new AttemptFailed(new Cause.Conflict());
        case WATCH_FAILED -> new AttemptFailed(new Cause.WatchFailed());
        case NOT_SERVED -> AttemptFailed.notServed();
        case LOCKS_LOST ->
            AttemptFailed.step(Shards.Failure.UNAVAILABLE, "a shard's leader has changed");
        case OVERLOADED ->
            AttemptFailed.step(
                Shards.Failure.OVERLOADED, "transactions across shards hold too much memory");
      };
    }
    return result;
  }

  static AttemptFailed failed(Shards.Failure failure) {
    return AttemptFailed.step(
        failure,
        switch (failure) {
          case UNAVAILABLE, UNKNOWN -> "a shard has no leader";
          case OVERLOADED -> "a shard is busy, or another transaction holds a key";
          case TOO_LARGE -> AttemptMemory.TOO_LARGE;
        });
  }

  AttemptFailed overLimit(Reply.Error error) {
    return error.code().equals("OOM")
            && !error.equals(Meter.OUT_OF_MEMORY)
            && !shards.hasFullMemory()
        ? new AttemptFailed(new Cause.NeedsMemory())
        : AttemptFailed.rejected(error);
  }
}
