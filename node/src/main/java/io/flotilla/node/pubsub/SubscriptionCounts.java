package io.flotilla.node.pubsub;

import io.flotilla.node.heap.ShrinkingMap;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.CommandException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The number of subscribers of each name. One thread at a time may write, and any may read. */
final class SubscriptionCounts {
  /** The subscriber count of one name. The pattern and all listings share the name's bytes. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Subscription(int subscribers, byte[] name, Glob pattern) {}

  private final Map<String, Subscription> channels = new ShrinkingMap<>(ConcurrentHashMap::new);
  private final Map<String, Subscription> patterns = new ShrinkingMap<>(ConcurrentHashMap::new);
  private final Map<String, Subscription> shardChannels =
      new ShrinkingMap<>(ConcurrentHashMap::new);

  /** A live view of the names that have subscribers. It must not be modified. */
  Map<String, Subscription> of(Topic topic) {
    return switch (topic) {
      case CHANNEL -> channels;
      case PATTERN -> patterns;
      case SHARD_CHANNEL -> shardChannels;
    };
  }

  /** Adjusts a count by a positive or negative amount. */
  void add(Topic topic, String name, int delta) {
    Subscription before = of(topic).get(name);
    int count = delta + (before == null ? 0 : before.subscribers());
    if (count <= 0) {
      of(topic).remove(name);
    } else if (before == null) {
      byte[] bytes = Ascii.bytes(name);
      of(topic).put(name, new Subscription(count, bytes, new Glob(bytes)));
    } else {
      of(topic).put(name, new Subscription(count, before.name(), before.pattern()));
    }
  }

  int subscribers(Topic topic, String name) {
    Subscription subscription = of(topic).get(name);
    return subscription == null ? 0 : subscription.subscribers();
  }

  /** The number of subscriptions that match a message on this channel or shard channel. */
  int receivers(Topic topic, byte[] channel) {
    int receivers = subscribers(topic, Ascii.text(channel));
    if (topic == Topic.CHANNEL && !patterns.isEmpty()) {
      GlobMatchBudget budget = new GlobMatchBudget(channel);
      for (Subscription each : patterns.values()) {
        try {
          receivers += budget.matchesAgain(each.pattern(), channel) ? each.subscribers() : 0;
        } catch (CommandException ignored) {
          // The broker closes the subscribers of such an expensive pattern instead of delivering.
        }
      }
    }
    return receivers;
  }
}
