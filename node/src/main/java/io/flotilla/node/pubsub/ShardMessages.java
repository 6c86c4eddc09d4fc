package io.flotilla.node.pubsub;

import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.Subscriptions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.keyspace.SubkeyChannel;
import io.flotilla.statemachine.log.SubscriberCounts;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the messages that originate in shards: keyspace notifications and messages from scripts
 * and transactions.
 *
 * <p>A publishing client is throttled while the event loops are behind, but a shard must never
 * wait. If it gets too far ahead, the subscribers are closed, like any that miss a message.
 */
public final class ShardMessages implements PubSubListener {
  private final PubSubBroker broker;
  private final PlainPubSub plain;
  private final PubSubPeers peers;
  private final PlainRelay relay;

  /** Publishes to this node's broker and to the other nodes. */
  public ShardMessages(
      PubSubBroker broker, PubSubPeers peers, PlainRelay relay, PlainPubSub plain) {
    this.relay = relay;
    this.broker = broker;
    this.plain = plain;
    this.peers = peers;
  }

  @Override
  public boolean hasSubscribers() {
    return broker.hasReservations()
        || broker.count(Topic.CHANNEL) > 0
        || broker.count(Topic.PATTERN) > 0;
  }

  @Override
  public boolean wantsKeyspaceEvents() {
    return hasSubscribers() || relay.isEnabled();
  }

  @Override
  public void notifyKeyspaceEvent(
      NotificationConfig config, int database, String event, byte[] key) {
    if (config.byKey()) {
      publishEvent(database, "keyspace", Ascii.text(key), Ascii.bytes(event));
    }
    if (config.byEvent()) {
      publishEvent(database, "keyevent", event, key);
    }
  }

  @Override
  public void notifyFieldEvent(
      NotificationConfig config, int database, String event, byte[] key, List<byte[]> fields) {
    String name = Ascii.text(key);
    String list =
        fields.stream()
            .map(field -> withLength(Ascii.text(field)))
            .collect(Collectors.joining(","));
    if (config.has(SubkeyChannel.BY_KEY)) {
      publishEvent(database, "subkeyspace", name, Ascii.bytes(event + "|" + list));
    }
    if (config.has(SubkeyChannel.BY_EVENT)) {
      publishEvent(database, "subkeyevent", event, Ascii.bytes(withLength(name) + "|" + list));
    }
    // As in Redis, a key with a newline is left out, because its channels would be ambiguous.
    if (config.has(SubkeyChannel.BY_FIELD) && name.indexOf('\n') < 0) {
      for (byte[] field : fields) {
        publishEvent(
            database, "subkeyspaceitem", name + "\n" + Ascii.text(field), Ascii.bytes(event));
      }
    }
    if (config.has(SubkeyChannel.BY_EVENT_AND_KEY)) {
      publishEvent(database, "subkeyspaceevent", event + "|" + name, Ascii.bytes(list));
    }
  }

  private static String withLength(String text) {
    return text.length() + ":" + text;
  }

  /** Cluster clients receive only the events of database 0, and only from their own node. */
  private void publishEvent(int database, String family, String subject, byte[] payload) {
    byte[] channel = Ascii.bytes("__" + family + "@" + database + "__:" + subject);
    relay.keyspaceEvent(channel, payload);
    broker.publish(channel, payload, database == 0 ? Audience.ALL : Audience.PLAIN, null);
  }

  @Override
  public void missedEvents() {
    relay.eventsLost();
    broker.onMessagesLost(Loss.MESSAGES);
  }

  @Override
  public void publish(byte[] channel, byte[] payload, boolean inShard) {
    if (inShard) {
      relay.shardMessage(channel, payload);
      broker.publishInShard(channel, payload, null);
    } else {
      peers.publish(channel, payload);
      broker.publish(channel, payload);
    }
  }

  @Override
  public Set<String> subscribedNames(SubscriberCounts.Kind kind) {
    return broker.subscribedNames(Topic.of(kind));
  }

  @Override
  public int receivers(byte[] channel) {
    return broker.receivers(Topic.CHANNEL, channel);
  }

  @Override
  public int subscribers(SubscriberCounts.Kind kind, String name) {
    return broker.subscribers(Topic.of(kind), name);
  }

  @Override
  public @Nullable Subscriptions ofAllNodes() {
    return plain.subscriptions();
  }

  @Override
  public void whenDelivered(Runnable task) {
    plain.whenDelivered(task);
  }
}
