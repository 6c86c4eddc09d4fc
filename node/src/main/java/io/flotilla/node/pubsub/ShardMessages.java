package io.flotilla.node.pubsub;

import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.keyspace.SubkeyChannel;
import io.flotilla.statemachine.log.SubscriberCounts;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Publishes the messages that originate in shards: keyspace notifications and messages from
 * scripts.
 *
 * <p>A publishing client is throttled while the event loops are behind, but a shard must never
 * wait. If it gets too far ahead, the subscribers are closed, like any that miss a message.
 */
public final class ShardMessages implements PubSubListener {
  private final PubSubBroker broker;
  private final PubSubPeers peers;

  /** Publishes to this node's broker and to the other nodes. */
  public ShardMessages(PubSubBroker broker, PubSubPeers peers) {
    this.broker = broker;
    this.peers = peers;
  }

  @Override
  public boolean hasSubscribers() {
    return broker.count(Topic.CHANNEL) > 0 || broker.count(Topic.PATTERN) > 0;
  }

  @Override
  public void notifyKeyspaceEvent(NotificationConfig config, String event, byte[] key) {
    if (config.byKey()) {
      broker.publish(Ascii.bytes("__keyspace@0__:" + Ascii.text(key)), Ascii.bytes(event));
    }
    if (config.byEvent()) {
      broker.publish(Ascii.bytes("__keyevent@0__:" + event), key);
    }
  }

  @Override
  public void notifyFieldEvent(
      NotificationConfig config, String event, byte[] key, List<byte[]> fields) {
    String name = Ascii.text(key);
    String list =
        fields.stream()
            .map(field -> withLength(Ascii.text(field)))
            .collect(Collectors.joining(","));
    if (config.has(SubkeyChannel.BY_KEY)) {
      publishText("__subkeyspace@0__:" + name, event + "|" + list);
    }
    if (config.has(SubkeyChannel.BY_EVENT)) {
      publishText("__subkeyevent@0__:" + event, withLength(name) + "|" + list);
    }
    // As in Redis, a key with a newline is left out, because its channels would be ambiguous.
    if (config.has(SubkeyChannel.BY_FIELD) && name.indexOf('\n') < 0) {
      for (byte[] field : fields) {
        publishText("__subkeyspaceitem@0__:" + name + "\n" + Ascii.text(field), event);
      }
    }
    if (config.has(SubkeyChannel.BY_EVENT_AND_KEY)) {
      publishText("__subkeyspaceevent@0__:" + event + "|" + name, list);
    }
  }

  private static String withLength(String text) {
    return text.length() + ":" + text;
  }

  private void publishText(String channel, String payload) {
    broker.publish(Ascii.bytes(channel), Ascii.bytes(payload));
  }

  @Override
  public void missedEvents() {
    broker.onMessagesLost();
  }

  @Override
  public void publish(byte[] channel, byte[] payload, boolean inShard) {
    if (inShard) {
      broker.publishInShard(channel, payload);
    } else {
      peers.publish(channel, payload);
      broker.publish(channel, payload);
    }
  }

  @Override
  public Set<String> subscribedNames(SubscriberCounts.Kind kind) {
    return broker.subscribedNames(topic(kind));
  }

  @Override
  public int subscribers(SubscriberCounts.Kind kind, String name) {
    return broker.subscribers(topic(kind), name);
  }

  private static Topic topic(SubscriberCounts.Kind kind) {
    return switch (kind) {
      case CHANNEL -> Topic.CHANNEL;
      case SHARD_CHANNEL -> Topic.SHARD_CHANNEL;
      case PATTERN -> Topic.PATTERN;
    };
  }
}
