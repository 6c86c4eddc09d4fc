package io.flotilla.node.shard;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.apply.LockFootprint;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Proposes the FREEZE step of a slot migration, which does nothing while a transaction holds locks
 * in its slots. New LOCKs on those slots are held back until the current ones are released.
 *
 * <p>Confined to the shard loop unless a method states otherwise.
 */
final class SlotFreezer {
  /** Below the slot mover's timeout for the step. The mover then retries the whole batch. */
  private static final long MAX_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(700);

  private final ShardReplica shard;
  private final ShardLoop loop;
  private final ShardStateMachine machine;
  private final LongSupplier nanoTime;
  private final List<Freeze> waiting = new ArrayList<>();

  private record Freeze(
      MoveStep step,
      LockFootprint keys,
      long deadlineNanos,
      CompletableFuture<LogPosition> outcome) {}

  SlotFreezer(
      ShardReplica shard, ShardLoop loop, ShardStateMachine machine, LongSupplier nanoTime) {
    this.shard = shard;
    this.loop = loop;
    this.machine = machine;
    this.nanoTime = nanoTime;
  }

  /** Completes like {@link ShardReplica#propose}, with the last attempt. Thread-safe. */
  CompletableFuture<LogPosition> freeze(MoveStep step) {
    return CompletableFuture.completedFuture(step).thenComposeAsync(this::start, loop::execute);
  }

  private CompletableFuture<LogPosition> start(MoveStep step) {
    LockFootprint keys = LockFootprint.of(EntryCodec.slots(step.getFreeze().getSlotsList()));
    Freeze freeze =
        new Freeze(step, keys, nanoTime.getAsLong() + MAX_WAIT_NANOS, new CompletableFuture<>());
    long claim = shard.claimKeys(keys, true);
    attempt(freeze);
    return freeze.outcome.whenComplete((position, failure) -> shard.releaseClaim(claim));
  }

  private boolean mustWait(Freeze freeze) {
    return machine.locks().blocks(freeze.keys) && nanoTime.getAsLong() - freeze.deadlineNanos < 0;
  }

  private void attempt(Freeze freeze) {
    if (mustWait(freeze)) {
      waiting.add(freeze);
      shard.home.schedule(
          () -> shard.executeIfOpen(this::retry), freeze.deadlineNanos - nanoTime.getAsLong());
      return;
    }
    var unused =
        shard
            .propose(timestamp -> new LogEntry.Move(timestamp, freeze.step))
            .whenComplete((position, failure) -> {
              if (failure != null) {
                freeze.outcome.completeExceptionally(failure);
              } else if (mustWait(freeze)) { // A LOCK was already in flight.
                attempt(freeze);
              } else {
                freeze.outcome.complete(position);
              }
            });
  }

  /** Proposes the steps whose wait is over. Called after each entry. */
  void retry() {
    for (int i = waiting.size() - 1; i >= 0; i--) {
      if (!mustWait(waiting.get(i))) {
        attempt(waiting.remove(i));
      }
    }
  }

  /** Fails the waiting steps, because the replica is closing. */
  void close() {
    waiting.forEach(freeze ->
        freeze.outcome.completeExceptionally(
            new ProposalException(
                "the entry was not applied",
                ProposalFailures.failure(Proposal.Rejection.CLOSED, null))));
    waiting.clear();
  }
}
