package io.flotilla.node.shard;

import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.shard.readindex.ReplicaProgress;
import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.DatabaseKey;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Copies keys from a replica for the predictions of this node's coordinator.
 *
 * <p>Confined to the shard loop, except for {@link #copy}.
 */
public final class ReplicaCopies {
  /** The result if the replica lags or is closed. */
  public static final Result UNAVAILABLE = new Result(false, null);

  /** A copy, which is null if it would be expensive. */
  public record Result(boolean isAvailable, @Nullable KeyCopy copy) {}

  private record Pending(DatabaseKey key, long index, CompletableFuture<Result> result) {}

  private final ShardLoop loop;
  private final ShardStateMachine machine;
  private final ReplicaProgress.Local progress;
  private final List<Pending> pending = new ArrayList<>();

  ReplicaCopies(ShardLoop loop, ShardStateMachine machine, ReplicaProgress.Local progress) {
    this.loop = loop;
    this.machine = machine;
    this.progress = progress;
  }

  /** Copies a key once this index is applied. The caller gives up by completing the future. */
  public CompletableFuture<Result> copy(DatabaseKey key, long index) {
    progress.readBriefly();
    Pending request = new Pending(key, index, new CompletableFuture<>());
    Runnable task =
        () -> {
          pending.add(request);
          applied();
        };
    try {
      if (!loop.tryRun(task)) {
        loop.execute(task);
      }
    } catch (RejectedExecutionException closed) {
      request.result.complete(UNAVAILABLE);
    }
    return request.result;
  }

  /** Called after each entry. */
  void applied() {
    if (!pending.isEmpty()) {
      pending.removeIf(this::completes);
    }
  }

  private boolean completes(Pending request) {
    if (!request.result.isDone() && request.index <= machine.appliedIndex()) {
      request.result.complete(new Result(true, machine.transactions().copy(request.key)));
    }
    return request.result.isDone();
  }
}
