package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;

/**
 * The result of applying one log entry.
 *
 * @param replies one per item of a batch, in order: {@link Reply.Waits} for a client that blocks,
 *     {@link Reply.Deferred} for an item that did not fit the budget, met a lock or lacked a
 *     subscriber count
 * @param exhaustedAt the position of the item that exhausted the budget, or −1. All later items
 *     were deferred. The skipped rest of a forwarded run counts as part of the item, which is
 *     itself deferred only if it lacked a count
 * @param readsExhausted whether the batch may have deferred reads or produced a large volume of
 *     replies
 * @param newWaiters the number of clients that the batch blocked
 * @param outOfOrder whether all items were deferred because an earlier batch did not run completely
 * @param metLocks whether an item was deferred because of a lock; see {@link LockDeferrals}
 * @param loggedItemMetLocks whether that was a logged item
 */
@SuppressWarnings("ArrayRecordComponent") // never compared, and the caller owns the array
public record EntryResult(
    Reply[] replies,
    int exhaustedAt,
    boolean readsExhausted,
    int newWaiters,
    boolean outOfOrder,
    boolean metLocks,
    boolean loggedItemMetLocks) {
  /** The result of every entry that is not a batch. */
  static final EntryResult NONE = new EntryResult(new Reply[0], -1, false, 0, false, false, false);

  static EntryResult allDeferred(int items) {
    Reply[] replies = new Reply[items];
    Arrays.fill(replies, Reply.DEFERRED);
    return new EntryResult(replies, -1, false, 0, true, false, false);
  }

  /** Whether the batches that depend on this one may run. The same on all replicas. */
  public boolean isComplete() {
    return exhaustedAt < 0 && !outOfOrder && !loggedItemMetLocks;
  }
}
