package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.LogEntry;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Sets a shard's replicated clock to the cluster's time (decision 0053).
 *
 * <p>The first {@link LogEntry.ResetClock} also sets the {@link LeaderClock}, so no later entry has
 * the old time. If expired keys remain, the entry has no effect and the replicated clock stands
 * still. The entry is repeated once the sweeps have removed them, for as long as the term lasts.
 *
 * <p>Confined to the shard loop, except that a proposal can fail on any thread.
 */
final class ClockReset {
  private final ShardReplica shard;
  private final ShardStateMachine machine;

  private volatile @Nullable CompletableFuture<LogPosition> outcome;
  private volatile boolean proposing;
  private long term;

  ClockReset(ShardReplica shard, ShardStateMachine machine) {
    this.shard = shard;
    this.machine = machine;
  }

  /** Starts a reset or joins the current one. Returns the position of the entry that ends it. */
  CompletableFuture<LogPosition> start() {
    failIfDeposed();
    CompletableFuture<LogPosition> current = outcome;
    if (current != null) {
      return current;
    }
    if (!shard.leadsWithAllApplied()
        || !shard.isLeading()
        || machine.featureLevel() < FeatureLevel.CLOCK_RESET) {
      return CompletableFuture.failedFuture(notLeading());
    }
    current = new CompletableFuture<>();
    outcome = current;
    term = machine.appliedTerm();
    propose();
    return current;
  }

  /** Thread-safe. */
  boolean isPending() {
    return outcome != null;
  }

  /** Called periodically while a reset is pending. */
  void retry() {
    failIfDeposed();
    if (isPending() && !proposing && !machine.hasExpiredKeys()) {
      propose();
    }
  }

  private void failIfDeposed() {
    CompletableFuture<LogPosition> current = outcome;
    if (current != null && (!shard.leadsOnLoop() || shard.term() != term)) {
      outcome = null;
      current.completeExceptionally(notLeading());
    }
  }

  private static ProposalException notLeading() {
    return new ProposalException(
        "the clock was not reset", new Failure.NotReady("this replica is no ready leader"));
  }

  private void propose() {
    proposing = true;
    shard.propose(new Attempt(term));
  }

  private final class Attempt extends ControlProposal {
    private final long attemptTerm;

    Attempt(long attemptTerm) {
      this.attemptTerm = attemptTerm;
    }

    @Override
    LogEntry createEntry(long timestampMillis) {
      return new LogEntry.ResetClock(shard.clock.reset(attemptTerm), attemptTerm);
    }

    @Override
    void applied(LogPosition position) {
      proposing = false;
      CompletableFuture<LogPosition> current = outcome;
      if (current != null && machine.replicatedTimeMillis() == sealedEntry().timestampMillis()) {
        outcome = null;
        current.complete(position);
      }
    }

    @Override
    void failed(Failure cause) {
      proposing = false;
    }
  }
}
