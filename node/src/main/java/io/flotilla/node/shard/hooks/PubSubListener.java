package io.flotilla.node.shard.hooks;

import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.log.SubscriberCounts;
import java.util.List;
import java.util.Set;

/**
 * The shards' interface to this node's pub/sub subscribers. Called on any shard loop; never blocks.
 */
public interface PubSubListener {
  /** Whether any client of this node is subscribed. */
  boolean hasSubscribers();

  /** Whether keyspace notifications may have a subscriber, on this node or on another. */
  default boolean wantsKeyspaceEvents() {
    return hasSubscribers();
  }

  /** Sends a keyspace notification to the subscribers on the configured channels. */
  void notifyKeyspaceEvent(NotificationConfig config, int database, String event, byte[] key);

  /** Sends a subkey notification to the subscribers on the configured channels. */
  void notifyFieldEvent(
      NotificationConfig config, int database, String event, byte[] key, List<byte[]> fields);

  /**
   * Disconnects this node's subscribers, so that they notice that keyspace notifications were
   * dropped.
   */
  void missedEvents();

  /** Publishes a message from a script. */
  void publish(byte[] channel, byte[] text, boolean inShard);

  /** A live view of the names that have subscribers on this node. Callable from any thread. */
  Set<String> subscribedNames(SubscriberCounts.Kind kind);

  /** The number of subscribers of a name on this node. Callable from any thread. */
  int subscribers(SubscriberCounts.Kind kind, String name);
}
