package io.flotilla.node.pubsub;

/** The kinds of subscription. Names are Latin-1 strings, one char per byte. */
enum Topic {
  CHANNEL("subscribe", "unsubscribe"),
  /** All current and future channels that match a pattern. */
  PATTERN("psubscribe", "punsubscribe"),
  /** A channel that, for cluster clients, is served by the leader of its slot's shard. */
  SHARD_CHANNEL("ssubscribe", "sunsubscribe");

  private final String subscribed;
  private final String unsubscribed;

  Topic(String subscribeKind, String unsubscribeKind) {
    this.subscribed = subscribeKind;
    this.unsubscribed = unsubscribeKind;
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
