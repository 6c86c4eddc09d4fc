package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.Senders.CommandId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.transactions.StepCodec;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Selects the items of one batch that are deferred because of locks: those that meet a lock, and
 * those that may follow one of them on its connection.
 *
 * <p>A forwarded item names its predecessor, so only the rest of its run follows it. The entry does
 * not identify the connections of other items, so they all follow one that is deferred.
 *
 * <p>Invariant: a read that only the leader sees never changes what happens to a logged item. The
 * leader keeps the later reads of its connection in order.
 */
final class LockDeferrals {
  private final LockChecks locks;
  private final Set<CommandId> forwarded = new LinkedHashSet<>();
  private boolean anyDirect;
  private boolean anyRead;
  private boolean previous;

  LockDeferrals(LockChecks locks) {
    this.locks = locks;
  }

  /**
   * Decides on the batch's next item, after unpacking its chunks.
   *
   * @param mayDeferRead whether no write of its connection follows, if it is an unlogged read
   */
  boolean defers(BatchItem item, boolean mayDeferRead) {
    previous =
        switch (item) {
          case BatchItem.Forwarded each -> defersForwarded(each);
          case BatchItem.LocalRead read -> defersRead(read, mayDeferRead);
          default -> defersDirect(item);
        };
    return previous;
  }

  private boolean defersDirect(BatchItem item) {
    anyDirect = anyDirect || locks.mustWait(item);
    return anyDirect;
  }

  private boolean defersForwarded(BatchItem.Forwarded item) {
    boolean follows =
        item.hasPrevious()
            && forwarded.contains(new CommandId(item.sender(), item.previousNumber()));
    if (follows || locks.mustWait(item)) {
      forwarded.add(new CommandId(item.sender(), item.number()));
      return true;
    }
    return false;
  }

  private boolean defersRead(BatchItem.LocalRead read, boolean mayDefer) {
    boolean follows = StepCodec.kindOf(read.argv()) != null ? previous : anyDirect;
    boolean defers = follows || (mayDefer && locks.mustWait(read));
    anyRead |= defers;
    return defers;
  }

  /** Whether a logged item was deferred. The same on all replicas. */
  boolean anyLogged() {
    return anyDirect || !forwarded.isEmpty();
  }

  /** Whether any item was deferred. */
  boolean any() {
    return anyRead || anyLogged();
  }
}
