package io.flotilla.statemachine.blocking;

import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.DatabaseKey;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The times at which blocked commands may succeed without a change to their keys, such as when a
 * pending entry becomes idle for XREADGROUP CLAIM.
 *
 * <p>Not replicated state: the leader uses it to choose entries, and no entry's result depends on
 * it. It is complete on the leader, because waiters do not outlive their term.
 */
public final class RetryTimes {
  private record Retry(long atMillis, Waiter waiter) {}

  private final TreeMap<Name, Retry> byName = new TreeMap<>();
  private final TreeSet<Retry> byTime =
      new TreeSet<>(
          Comparator.comparingLong(Retry::atMillis).thenComparing(retry -> retry.waiter.name()));

  RetryTimes() {}

  /** Sets a waiter's retry time, which may be {@link BlockingCondition#NEVER}. */
  public void set(Waiter waiter, long atMillis) {
    remove(waiter.name());
    if (atMillis != BlockingCondition.NEVER) {
      Retry retry = new Retry(atMillis, waiter);
      byName.put(waiter.name(), retry);
      byTime.add(retry);
    }
  }

  void remove(Name name) {
    Retry retry = byName.remove(name);
    if (retry != null) {
      byTime.remove(retry);
    }
  }

  /** One key of each waiter that is due, without repetitions: at most this many accepted keys. */
  public List<DatabaseKey> due(long nowMillis, int limit, Predicate<DatabaseKey> accepted) {
    TreeSet<DatabaseKey> keys = new TreeSet<>();
    for (Retry retry : byTime) {
      if (retry.atMillis > nowMillis || keys.size() == limit) {
        break;
      }
      Waiter waiter = retry.waiter;
      DatabaseKey key =
          new DatabaseKey(waiter.scope().database(), waiter.condition().keys().getFirst());
      if (accepted.test(key)) {
        keys.add(key);
      }
    }
    return List.copyOf(keys);
  }
}
