package io.flotilla.node.shard.hooks;

import io.flotilla.statemachine.log.SubscriberCounts;
import java.util.Set;

/** The Pub/Sub subscriptions of one node or of all nodes. Thread-safe. */
public interface Subscriptions {
  /** A live view of the names that have subscribers. Its size may take linear time. */
  Set<String> subscribedNames(SubscriberCounts.Kind kind);

  /** The number of subscribers of a name. */
  int subscribers(SubscriberCounts.Kind kind, String name);

  /** The subscribers of a channel and of the patterns that match it. */
  int receivers(byte[] channel);

  /** A lower bound on the number of names, in constant time; 0 only if there are none. */
  default int minNames(SubscriberCounts.Kind kind) {
    return subscribedNames(kind).size();
  }
}
