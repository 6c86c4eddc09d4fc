package io.flotilla.node.shard.hooks;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.log.SubscriberCounts;
import java.util.List;
import java.util.Set;

/** No-op listeners for shards that have no subscribers or tracking clients. */
public enum NoListeners implements PubSubListener, ClientTrackingListener {
  INSTANCE;

  @Override
  public boolean hasSubscribers() {
    return false;
  }

  @Override
  public void notifyKeyspaceEvent(
      NotificationConfig choice, int database, String event, byte[] key) {}

  @Override
  public void notifyFieldEvent(
      NotificationConfig config, int database, String event, byte[] key, List<byte[]> fields) {}

  @Override
  public void missedEvents() {}

  @Override
  public void publish(byte[] channel, byte[] text, boolean inShard) {}

  @Override
  public Set<String> subscribedNames(SubscriberCounts.Kind kind) {
    return Set.of();
  }

  @Override
  public int receivers(byte[] channel) {
    return 0;
  }

  @Override
  public int subscribers(SubscriberCounts.Kind kind, String name) {
    return 0;
  }

  @Override
  public boolean hasTrackingClients() {
    return false;
  }

  @Override
  public void keysAccessed(
      GroupId shard, boolean asLeader, long client, List<ClientTrackingListener.KeyUse> uses) {}

  @Override
  public void invalidateAll(GroupId shard, boolean asLeader) {}
}
