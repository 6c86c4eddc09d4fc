package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArraySet;

/**
 * Passes the shards' key accesses to the client-side caches of this node's cluster clients, and
 * relays those of the shards that it leads to the origins whose plain clients use tracking.
 *
 * <p>An origin gets every changed key and the keys that its own clients read, in the order of the
 * state machine, and keeps the tracking table itself. It invalidates all of a shard's keys when its
 * link closes or the leader changes.
 *
 * <p>Thread-safe.
 */
public final class TrackingRelay implements ClientTrackingListener {
  /** More keys than this are relayed as an invalidation of all keys, which stays in order. */
  private static final long MAX_RELAYED_BYTES = FrameLink.MAX_SMALL_BYTES;

  private final ConnectionLoop home;
  private final ClientTrackingListener local;
  private final Set<Receiver.Origin> origins = new CopyOnWriteArraySet<>();
  private final Queue<Runnable> pending = new ConcurrentLinkedQueue<>();

  /** Creates a relay without origins. */
  public TrackingRelay(ConnectionLoop home, ClientTrackingListener local) {
    this.home = home;
    this.local = local;
  }

  void subscribe(Receiver.Origin origin, boolean on) {
    if (on) {
      origins.add(origin);
    } else {
      origins.remove(origin);
    }
  }

  /** Runs a task that sends messages on the home loop, in order with the relayed keys. */
  void sendInOrder(Runnable task) {
    pending.add(task);
    home.execute(this::sendPending);
  }

  /**
   * Sends the keys reported so far. Call on the home loop, before a message that must follow them.
   */
  void sendPending() {
    for (Runnable task = pending.poll(); task != null; task = pending.poll()) {
      task.run();
    }
  }

  @Override
  public boolean hasTrackingClients() {
    return local.hasTrackingClients() || !origins.isEmpty();
  }

  @Override
  public void keysAccessed(GroupId shard, boolean asLeader, long client, List<KeyUse> uses) {
    if (local.hasTrackingClients()) {
      local.keysAccessed(shard, asLeader, client, uses);
    }
    if (asLeader && !origins.isEmpty()) {
      List<KeyUse> all = List.copyOf(uses);
      sendInOrder(() -> origins.forEach(origin -> relay(origin, shard, client, all)));
    }
  }

  private static void relay(Receiver.Origin origin, GroupId shard, long client, List<KeyUse> all) {
    List<KeyUse> uses =
        ClientIds.belongsTo(client, origin.node)
            ? all
            : all.stream().filter(each -> each.use() != Use.READ).toList();
    if (!uses.isEmpty()) {
      Message message = new Message.KeysAccessed(shard, client, uses);
      origin.link.send(
          MessageCodec.estimateBytes(message) > MAX_RELAYED_BYTES
              ? new Message.InvalidateAll(shard)
              : message);
    }
  }

  @Override
  public void invalidateAll(GroupId shard, boolean asLeader) {
    local.invalidateAll(shard, asLeader);
    if (asLeader && !origins.isEmpty()) {
      sendInOrder(
          () -> origins.forEach(origin -> origin.link.send(new Message.InvalidateAll(shard))));
    }
  }
}
