package io.flotilla.node.pubsub;

import io.flotilla.node.shard.hooks.Subscriptions;
import io.flotilla.statemachine.log.SubscriberCounts.Kind;
import java.util.AbstractSet;
import java.util.Iterator;
import java.util.Set;
import java.util.stream.Stream;

/** A view of this node's subscriptions together with those of the other nodes. */
record AllSubscriptions(PubSubBroker local, SubscriptionCounts remote) implements Subscriptions {
  @Override
  public Set<String> subscribedNames(Kind kind) {
    return new AbstractSet<>() {
      @Override
      public Iterator<String> iterator() {
        return names(Topic.of(kind)).iterator();
      }

      @Override
      public int size() {
        return (int) names(Topic.of(kind)).count();
      }
    };
  }

  private Stream<String> names(Topic topic) {
    Set<String> here = local.subscribedNames(topic);
    return Stream.concat(
        here.stream(), remote.of(topic).keySet().stream().filter(name -> !here.contains(name)));
  }

  @Override
  public int receivers(byte[] channel) {
    return local.receivers(Topic.CHANNEL, channel) + remote.receivers(Topic.CHANNEL, channel);
  }

  @Override
  public int subscribers(Kind kind, String name) {
    return local.subscribers(Topic.of(kind), name) + remote.subscribers(Topic.of(kind), name);
  }

  @Override
  public int minNames(Kind kind) {
    return Math.max(local.count(Topic.of(kind)), remote.of(Topic.of(kind)).size());
  }
}
