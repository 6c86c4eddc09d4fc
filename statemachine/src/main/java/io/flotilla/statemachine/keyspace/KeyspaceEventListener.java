package io.flotilla.statemachine.keyspace;

import java.util.List;

/** Listener for keyspace events. Called in event order, on the shard loop. */
@FunctionalInterface
public interface KeyspaceEventListener {
  /** No-op listener. */
  KeyspaceEventListener NO_OP = (database, eventClass, event, key) -> {};

  /** Called for each event on a key. */
  void onEvent(int database, NotificationClass eventClass, String event, byte[] key);

  /** Called after {@link #onEvent} for an event on hash fields. The list may be retained. */
  default void onFieldEvent(int database, String event, byte[] key, List<byte[]> fields) {}

  /** Called when a lookup does not find a key. */
  default void missed(int database, byte[] key) {}

  /**
   * Called when whole slots are emptied or databases are swapped, without an event for each key.
   */
  default void cleared() {}
}
