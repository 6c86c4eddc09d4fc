package io.flotilla.node.metadata;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.MetadataGroup.Outcome;
import io.flotilla.proto.metadata.Barrier;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.ApplyResult;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Changes the metadata from any node: through the local replica if it leads, otherwise through the
 * presumed leader.
 *
 * <p>An attempt with an unknown outcome is retried with the same entry until there is a result or
 * the timeout expires. This is safe because every change is idempotent and checks its
 * preconditions. It is equivalent to reading after a barrier, because the second attempt is applied
 * after the first in log order. The caller must add {@code if_version} or a similar condition to
 * changes that concurrent callers must not both make.
 *
 * <p>A {@link ApplyResult.Conflict} guarantees that nothing was changed. After an attempt with an
 * unknown outcome that guarantee does not hold, and the change fails with {@link
 * AmbiguousConflictException}.
 *
 * <p>Non-blocking; futures complete on the executor's thread.
 */
public final class MetadataClient {
  /**
   * Delay between attempts: shorter than any election, long enough not to load a leaderless node.
   */
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  /**
   * Timeout of one attempt before retrying, possibly on another node. Also applies to local
   * attempts, because a proposal may never learn its outcome.
   */
  private static final Duration ATTEMPT_TIMEOUT = Duration.ofSeconds(2);

  private final MetadataGroup group;
  private final LeaderHints hints;
  private final Function<NodeId, @Nullable Endpoint> adminOf;
  private final MetadataRpc rpc;
  private final ScheduledExecutorService executor;

  /**
   * Creates a client.
   *
   * @param adminOf returns a node's admin endpoint, if known
   */
  public MetadataClient(
      MetadataGroup group,
      LeaderHints hints,
      Function<NodeId, @Nullable Endpoint> adminOf,
      MetadataRpc rpc,
      ScheduledExecutorService executor) {
    this.group = group;
    this.hints = hints;
    this.adminOf = adminOf;
    this.rpc = rpc;
    this.executor = executor;
  }

  /**
   * Makes the change; fails with {@link MetadataUnavailableException} if there is no result in
   * time.
   */
  public CompletableFuture<ApplyResult> change(MetadataEntry entry, Duration timeout) {
    Attempts attempts = new Attempts(entry, System.nanoTime() + timeout.toNanos());
    attempts.next();
    return attempts.result;
  }

  /** Commits a no-op entry, whose result is ordered after everything committed before this call. */
  public CompletableFuture<ApplyResult> barrier(Duration timeout) {
    return change(
        MetadataEntry.newBuilder().setBarrier(Barrier.getDefaultInstance()).build(), timeout);
  }

  private final class Attempts {
    private final MetadataEntry entry;
    private final long deadlineNanos;
    private final CompletableFuture<ApplyResult> result = new CompletableFuture<>();
    private volatile boolean everUnknown;
    private volatile String lastFailure = "the metadata group has no known leader";

    Attempts(MetadataEntry entry, long deadlineNanos) {
      this.entry = entry;
      this.deadlineNanos = deadlineNanos;
    }

    void next() {
      if (System.nanoTime() - deadlineNanos >= 0) {
        result.completeExceptionally(new MetadataUnavailableException(everUnknown, lastFailure));
        return;
      }
      long left = Math.max(1, deadlineNanos - System.nanoTime());
      Duration timeout =
          left < ATTEMPT_TIMEOUT.toNanos() ? Duration.ofNanos(left) : ATTEMPT_TIMEOUT;
      if (group.log().isLeader()) {
        CompletableFuture<Outcome> local = new CompletableFuture<>();
        CompletableFuture<Void> unused =
            local
                .completeOnTimeout(
                    new Outcome.Unknown("no outcome within " + timeout),
                    timeout.toNanos(),
                    TimeUnit.NANOSECONDS)
                .thenAccept(this::onOutcome);
        group.propose(entry, local::complete);
        return;
      }
      LeaderHint leader = hints.leader(group.id());
      Endpoint admin = leader == null ? null : adminOf.apply(leader.node());
      if (leader == null || admin == null || leader.node().equals(group.log().self())) {
        retryLater();
        return;
      }
      CompletableFuture<?> unused =
          rpc.propose(admin, entry, timeout)
              .handle((applyResult, e) -> {
                if (e == null) {
                  onOutcome(new Outcome.Decided(ApplyResult.of(applyResult), LogPosition.NONE));
                } else if (e instanceof MetadataRpc.RejectedException
                    || e.getCause() instanceof MetadataRpc.RejectedException) {
                  onOutcome(new Outcome.NotDone(String.valueOf(e.getMessage())));
                } else {
                  onOutcome(new Outcome.Unknown("metadata leader: " + e.getMessage()));
                }
                return null;
              });
    }

    private void onOutcome(Outcome outcome) {
      switch (outcome) {
        case Outcome.Decided decided -> {
          try {
            executor.execute(() -> finish(decided.result()));
          } catch (RejectedExecutionException e) {
            finish(decided.result());
          }
        }
        case Outcome.NotDone notDone -> {
          lastFailure = notDone.reason();
          retryLater();
        }
        case Outcome.Unknown unknown -> {
          everUnknown = true;
          lastFailure = unknown.reason();
          retryLater();
        }
      }
    }

    private void finish(ApplyResult applyResult) {
      if (everUnknown && applyResult instanceof ApplyResult.Conflict conflict) {
        result.completeExceptionally(new AmbiguousConflictException(conflict.reason()));
      } else {
        result.complete(applyResult);
      }
    }

    private void retryLater() {
      try {
        ScheduledFuture<?> unused =
            executor.schedule(this::next, RETRY_DELAY.toMillis(), TimeUnit.MILLISECONDS);
      } catch (RejectedExecutionException e) {
        result.completeExceptionally(
            new MetadataUnavailableException(everUnknown, "the node is shutting down"));
      }
    }
  }
}
