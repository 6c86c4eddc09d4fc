package io.flotilla.node.shard;

import io.flotilla.statemachine.apply.LockChecks;
import io.flotilla.statemachine.apply.LockFootprint;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The locks that a leader's next entry will probably meet: those of the LOCKs that it has proposed,
 * until their DECIDE, COMMIT or ABORT arrives. A write for such a key waits without a log entry,
 * and then shares that of the unlock. A wrong expectation costs only an entry or a review of the
 * {@link LockWaits}.
 *
 * <p>Guarded by the proposer's lock.
 */
final class ExpectedLocks {
  /** Each write is compared with all of them. A hot key has one at a time. */
  private static final int MAX_TRANSACTIONS = 16;

  /** Larger requests would hold the proposer's lock for too long. */
  private static final int MAX_REQUEST_BYTES = 16 << 10;

  /** A transaction's keys, and the batch of its last LOCK until that has completed. */
  private record Expected(LockFootprint keys, @Nullable WriteBatch batch) {}

  private final Function<BatchItem, LockFootprint> footprints;
  private final Map<TransactionId, Expected> byId = new LinkedHashMap<>();

  ExpectedLocks(Function<BatchItem, LockFootprint> footprints) {
    this.footprints = footprints;
  }

  void proposed(WriteBatch batch) {
    if (!batch.hasSteps()) {
      return;
    }
    for (Request request : batch.requests()) {
      if (request.step == TransactionStep.Kind.LOCK
          && request.logBytes <= MAX_REQUEST_BYTES
          && byId.size() < MAX_TRANSACTIONS
          && StepCodec.decode(request.argv()) instanceof TransactionStep.Lock lock) {
        LockFootprint keys = LockFootprint.of(lock);
        Expected before = byId.put(lock.id(), new Expected(keys, batch));
        if (before != null) {
          keys.addAll(before.keys);
        }
      }
    }
  }

  /**
   * Drops the transactions whose LOCK was refused or has ended, and returns whether there were any.
   * Called on the shard loop.
   */
  boolean retainHeld(LockChecks locks) {
    if (byId.isEmpty()) {
      return false;
    }
    // A lock can outlast the memory reservations of its batch by far.
    byId.replaceAll((id, each) ->
        each.batch != null && each.batch.completed ? new Expected(each.keys, null) : each);
    return byId.entrySet()
        .removeIf(each -> each.getValue().batch == null && !locks.isHolder(each.getKey()));
  }

  /** Drops the transactions of a batch that has failed, and returns whether there were any. */
  boolean failed(WriteBatch batch) {
    return byId.values().removeIf(each -> batch.equals(each.batch));
  }

  void clear() {
    byId.clear();
  }

  /** Drops and returns the keys that a new request unlocks; null if it unlocks none of them. */
  @Nullable LockFootprint unlockedBy(Request request) {
    if (request.step == null || !request.needsLog() || request.step.mayWait() || byId.isEmpty()) {
      return null;
    }
    Expected ended =
        switch (StepCodec.decode(request.argv())) {
          case TransactionStep.Decide decide -> byId.remove(decide.id());
          case TransactionStep.Commit commit -> byId.remove(commit.id());
          case TransactionStep.Abort abort -> byId.remove(abort.id());
          default -> null;
        };
    return ended == null ? null : ended.keys;
  }

  /**
   * The keys of a new request if it would meet a lock, and can wait because no earlier request of
   * its connection is in progress. Otherwise null.
   */
  @Nullable LockFootprint blockedKeys(Request request) {
    BatchItem.Forwarded item = byId.isEmpty() ? null : request.forwarded();
    if (item == null
        || request.step != null
        || request.logBytes > MAX_REQUEST_BYTES
        || item.continuesRun()
        || item.predecessor() != 0
        || request.isResent()) {
      return null;
    }
    LockFootprint keys = footprints.apply(item);
    return blocks(keys) ? keys : null;
  }

  boolean blocks(LockFootprint keys) {
    return byId.values().stream().anyMatch(each -> each.keys.overlaps(keys));
  }
}
