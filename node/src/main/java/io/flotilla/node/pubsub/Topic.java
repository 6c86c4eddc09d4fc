package io.flotilla.node.pubsub;

import io.flotilla.statemachine.log.SubscriberCounts;

/** The kinds of subscription. Names are Latin-1 strings, one char per byte. */
enum Topic {
  CHANNEL(0, "subscribe", "unsubscribe"),
  /** All current and future channels that match a pattern. */
  PATTERN(1, "psubscribe", "punsubscribe"),
  /** A channel that, for cluster clients, is served by the leader of its slot's shard. */
  SHARD_CHANNEL(2, "ssubscribe", "sunsubscribe");

  final int wireValue;
  private final String subscribed;
  private final String unsubscribed;

  Topic(int wireValue, String subscribeKind, String unsubscribeKind) {
    this.wireValue = wireValue;
    this.subscribed = subscribeKind;
    this.unsubscribed = unsubscribeKind;
  }

  static Topic of(SubscriberCounts.Kind kind) {
    return switch (kind) {
      case CHANNEL -> CHANNEL;
      case SHARD_CHANNEL -> SHARD_CHANNEL;
      case PATTERN -> PATTERN;
    };
  }

  static Topic ofWireValue(int value) {
    for (Topic each : values()) {
      if (each.wireValue == value) {
        return each;
      }
    }
    throw new IllegalArgumentException("unknown kind of subscription " + value);
  }

  /** Returns the first element of the subscribe confirmation. */
  String subscribed() {
    return subscribed;
  }

  /** Returns the first element of the unsubscribe confirmation. */
  String unsubscribed() {
    return unsubscribed;
  }
}
