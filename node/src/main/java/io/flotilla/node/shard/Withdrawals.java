package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.LogEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Predicate;

/**
 * Proposes the entries that unblock clients.
 *
 * <p>A command that could still consume an element is withdrawn at once, ahead of all batches. An
 * AWAIT consumes nothing, so it waits for the withdrawal in flight and shares the next entry.
 *
 * <p>Confined to the shard loop, except for {@link #hasQueued}.
 */
final class Withdrawals {
  /** Keeps an entry below 16 KiB. */
  private static final int MAX_PER_ENTRY = 1024;

  private final Consumer<ControlProposal> proposer;
  private final IntSupplier featureLevel;

  /** Those that wait for the entry in flight, or whose entry did not reach the log. */
  private final Queue<Waiter.Name> queued = new ConcurrentLinkedQueue<>();

  private volatile boolean inFlight;

  Withdrawals(Consumer<ControlProposal> proposer, IntSupplier featureLevel) {
    this.proposer = proposer;
    this.featureLevel = featureLevel;
  }

  void add(Waiter.Name name, boolean mayWait) {
    if (mayWait && inFlight && sharesEntries()) {
      queued.add(name);
    } else {
      propose(List.of(name));
    }
  }

  boolean hasQueued() {
    return !queued.isEmpty();
  }

  /** Proposes the queued withdrawals of the waiters that match, and drops the others. */
  void flush(Predicate<Waiter.Name> isBlocked) {
    List<Waiter.Name> names = new ArrayList<>();
    for (Waiter.Name name = queued.poll(); name != null; name = queued.poll()) {
      if (isBlocked.test(name)) {
        names.add(name);
      }
    }
    int perEntry = sharesEntries() ? MAX_PER_ENTRY : 1;
    for (int from = 0; from < names.size(); from += perEntry) {
      propose(names.subList(from, Math.min(from + perEntry, names.size())));
    }
  }

  private boolean sharesEntries() {
    return featureLevel.getAsInt() >= FeatureLevel.SHARED_WITHDRAWALS;
  }

  private void propose(List<Waiter.Name> names) {
    inFlight = true;
    proposer.accept(new Withdrawal(names));
  }

  private final class Withdrawal extends ControlProposal {
    private final List<Waiter.Name> names;

    Withdrawal(List<Waiter.Name> names) {
      this.names = names;
    }

    @Override
    LogEntry createEntry(long timestampMillis) {
      return new LogEntry.Withdraw(timestampMillis, names);
    }

    /** The results arrive as effects. */
    @Override
    void applied(LogPosition position) {
      inFlight = false;
      flush(name -> true);
    }

    /** A new term drops all waiters; if the current term continues, the next tick retries. */
    @Override
    void failed(Failure reason) {
      queued.addAll(names);
      inFlight = false;
    }
  }
}
