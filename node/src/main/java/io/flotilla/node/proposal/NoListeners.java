package io.flotilla.node.proposal;

import io.flotilla.statemachine.keyspace.KeyEventChoice;
import java.util.List;

/** Where shards have no clients that listen. */
enum NoListeners implements Subscribers, ClientCaches {
  INSTANCE;

  @Override
  public boolean anyListens() {
    return false;
  }

  @Override
  public void keyEvent(KeyEventChoice choice, String event, byte[] key) {}

  @Override
  public void missedEvents() {}

  @Override
  public void publish(byte[] channel, byte[] text, boolean inShard) {}

  @Override
  public boolean anyIsKept() {
    return false;
  }

  @Override
  public void used(GroupId shard, boolean asLeader, long client, List<ClientCaches.KeyUse> uses) {}

  @Override
  public void voided(GroupId shard, boolean asLeader) {}
}
