package io.flotilla.node.forwarding;

import io.flotilla.node.forwarding.RequestCoordinator.Job;
import io.flotilla.node.forwarding.RequestCoordinator.Result;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One connection's use of the {@link RequestCoordinator}, which has at most one of its jobs.
 *
 * <p>Confined to the connection's loop.
 */
final class StrandCoordination {
  private static final long LARGE_REPLY_BYTES = 64 << 10;

  /**
   * After a declined group, the connection forms none for a time that doubles until one succeeds,
   * so that a contended key costs few wasted attempts.
   */
  private static final long MIN_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private static final long MAX_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Forwarder forwarder;
  private final RunOwner strand;

  /** Ends the wait of the running job; null if there is none. */
  private RequestCoordinator.@Nullable Withdrawal withdrawal;

  private boolean hadLargeReply;
  private long backoffNanos;
  private long declinedNanos;

  StrandCoordination(Forwarder forwarder, RunOwner strand) {
    this.forwarder = forwarder;
    this.strand = strand;
  }

  boolean isRunning() {
    return withdrawal != null;
  }

  /** Whether a {@link PipelineGroup} may start with this request now. */
  boolean mayGroup(ForwardedRequest first) {
    return first.mayJoinGroup()
        && (backoffNanos == 0 || forwarder.nanoTime() - declinedNanos >= backoffNanos)
        && first.replyCapacity() == ReplyCapacity.ANY;
  }

  /** Writes with small replies go on, because a client may send all of them before it reads. */
  boolean lacksCapacity(ForwardedRequest request) {
    return (request.kind() == ForwardedRequest.Kind.READ || hadLargeReply)
        && request.replyCapacity() == ReplyCapacity.NONE;
  }

  /** Starts the first requests as a group, if they form one; returns whether they do. */
  boolean startGroup(Iterator<ForwardedRequest> queued, Callback callback) {
    List<ForwardedRequest> group = PipelineGroup.select(queued, forwarder.crossShardScripts);
    if (group.isEmpty()) {
      return false;
    }
    group.forEach(ForwardedRequest::orderPushesAfterReply);
    List<Call> calls = group.stream().map(ForwardedRequest::call).toList();
    Kind kind = calls.stream().anyMatch(PipelineGroup::isAtomicUnit) ? Kind.GROUP : Kind.PIPELINE;
    start(new Job(kind, calls, List.of(), strand.client, group.getFirst().isTracked()), callback);
    return true;
  }

  /** Starts a request, whose call has other arguments once it has waited at a shard. */
  void start(ForwardedRequest request, Call call, Kind kind, Callback callback) {
    if (kind != Kind.BLOCKING) {
      request.orderPushesAfterReply();
    }
    start(
        new Job(kind, List.of(call), request.watchedShards(), strand.client, request.isTracked()),
        callback);
  }

  private void start(Job job, Callback callback) {
    forwarder.countCalls(job.calls().size());
    Consumer<Result> onLoop = result -> strand.loop.execute(() -> finished(job, result, callback));
    withdrawal = forwarder.coordinator().start(job, onLoop);
  }

  private void finished(Job job, Result result, Callback callback) {
    withdrawal = null;
    if (result instanceof RequestCoordinator.Replied replied) {
      hadLargeReply = ReplySize.of(replied.calls().getLast().reply()) > LARGE_REPLY_BYTES;
    }
    boolean isDeclined =
        result instanceof RequestCoordinator.Declined
            || (result instanceof RequestCoordinator.Replied replied && replied.declinesNext());
    if (job.calls().size() > 1 && isDeclined) {
      backoffNanos = Math.clamp(2 * backoffNanos, MIN_BACKOFF_NANOS, MAX_BACKOFF_NANOS);
      declinedNanos = forwarder.nanoTime();
    } else if (job.calls().size() > 1 && result instanceof RequestCoordinator.Replied) {
      backoffNanos = 0;
    }
    callback.finished(job.calls().size(), result);
  }

  /** Ends the wait of the running job, if there is one and it blocks. */
  void withdraw(boolean clientLeft) {
    if (withdrawal != null) {
      withdrawal.withdraw(clientLeft);
    }
  }

  /** Receives the result of a job for the strand's first requests. */
  interface Callback {
    void finished(int requests, Result result);
  }
}
