package io.flotilla.node.search;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.search.QueryCall.Part;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Concurrent calls of one query to its shards. Not thread-safe. */
final class PendingParts {
  /** Lets a shard's own error, which names the cause of a timeout, arrive first. */
  private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** How often a pending call checks its client and its node. */
  private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** A call's destination and its ID, which also names the view that it may leave open. */
  record Callee(GroupId group, NodeId node, long id) {}

  private final SearchCalls calls;
  private final Attempt attempt;
  private final Map<Callee, Future<Part>> pending = new LinkedHashMap<>();

  PendingParts(SearchCalls calls, Attempt attempt) {
    this.calls = calls;
    this.attempt = attempt;
  }

  void start(Callee callee, SearchCalls.Service service, ByteSink body) {
    Reservation memory = attempt.memory();
    memory.add(2L * body.size());
    Duration timeout = Duration.ofNanos(attempt.remainingNanos() + GRACE_NANOS);
    SearchCalls caller = calls; // The task must not refer to the other parts: it may outlive them.
    FutureTask<Part> part =
        new FutureTask<>(() -> {
          Reply reply =
              memory.pinning(
                  2L * body.size(), () -> caller.call(callee.node, service, body, timeout, memory));
          memory.add(-2L * body.size());
          return Part.of(reply);
        });
    Thread.startVirtualThread(part);
    pending.put(callee, part);
  }

  /**
   * Returns a call's part, or {@link Part#NONE} if it failed or is no longer worth waiting for.
   * Throws the client's error.
   */
  Part await(Callee callee, Predicate<Callee> isWorthWaiting) {
    do {
      Part part = ShardQuery.poll(requireNonNull(pending.get(callee)), CHECK_NANOS);
      if (part != null) {
        // After a failed transfer, the shard may hold a view.
        if (!part.equals(Part.NONE)) {
          pending.remove(callee);
        }
        return part;
      }
      attempt.requireClient();
      if (System.nanoTime() - attempt.deadlineNanos() >= GRACE_NANOS) {
        throw new CommandException(RequestLimits.TIMEOUT);
      }
    } while (isWorthWaiting.test(callee));
    return Part.NONE;
  }

  /** Cancels the calls whose parts were not received, which also releases their views. */
  void cancel() {
    pending.keySet().forEach(callee -> calls.cancel(callee.node, callee.id));
  }
}
