package io.flotilla.node.shard.hooks;

import io.flotilla.statemachine.keyspace.NotificationConfig;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The shards' interface to this node's pub/sub subscribers. Called on any shard loop; never blocks.
 */
public interface PubSubListener extends Subscriptions {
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

  /** Publishes a message from a script or a transaction. */
  void publish(byte[] channel, byte[] text, boolean inShard);

  /** The subscriptions that plain clients see; null while those are only this node's. */
  default @Nullable Subscriptions ofAllNodes() {
    return null;
  }

  /**
   * Runs the task once no later message can overtake those published so far. Both the call and the
   * task may be on any thread.
   */
  default void whenDelivered(Runnable task) {
    task.run();
  }
}
