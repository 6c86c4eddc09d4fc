package io.flotilla.statemachine.keyspace;

import java.util.List;

/** Listener for keyspace events. Called in event order, on the shard loop. */
@FunctionalInterface
public interface KeyspaceEventListener {
  /** No-op listener. */
  KeyspaceEventListener NO_OP = (eventClass, event, key) -> {};

  /** Called for each event on a key. */
  void onEvent(NotificationClass eventClass, String event, byte[] key);

  /** Called after {@link #onEvent} for an event on hash fields. The list may be retained. */
  default void onFieldEvent(String event, byte[] key, List<byte[]> fields) {}

  /** Called when a lookup does not find a key. */
  default void missed(byte[] key) {}

  /** Called when whole slots are emptied, without an event for each key. */
  default void cleared() {}
}
