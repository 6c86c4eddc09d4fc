package io.flotilla.statemachine.keyspace;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;

/**
 * The {@link KeyspaceWalk}s of several databases, started at one point in time with one visitor.
 *
 * <p>Steps advance one walk after another, so only one large value is in progress at a time. Writes
 * can still make any of the walks visit a range.
 */
public final class DatabasesWalk {
  private final Queue<KeyspaceWalk> walks;

  DatabasesWalk(List<KeyspaceWalk> walks) {
    this.walks = new ArrayDeque<>(walks);
  }

  /** See {@link KeyspaceWalk#step}. */
  public boolean step(int byteBudget) {
    if (!walks.isEmpty() && !walks.element().step(byteBudget)) {
      walks.remove();
    }
    return !walks.isEmpty();
  }

  /** Ends the walk, finished or not. */
  public void close() {
    walks.forEach(KeyspaceWalk::close);
    walks.clear();
  }
}
