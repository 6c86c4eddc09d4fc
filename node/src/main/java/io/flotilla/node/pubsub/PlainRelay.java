package io.flotilla.node.pubsub;

import io.flotilla.node.pubsub.PubSubPeerFrames.Relayed;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/**
 * Sends keyspace notifications and the messages of shard channels to the other nodes, because plain
 * clients subscribe to them at any node. Without plain ports, they stay on the node that publishes
 * them. Thread-safe and non-blocking.
 */
public final class PlainRelay {
  private static final byte[] EMPTY = {};

  private final MessageSender sender;
  private final BooleanSupplier hasPlainPorts;
  private final AtomicBoolean dropping = new AtomicBoolean();

  /**
   * Creates a relay.
   *
   * @param hasPlainPorts whether any node has a plain port; must be false while some node may be
   *     too old to decode relayed messages
   */
  public PlainRelay(MessageSender sender, BooleanSupplier hasPlainPorts) {
    this.sender = sender;
    this.hasPlainPorts = hasPlainPorts;
  }

  boolean isEnabled() {
    return hasPlainPorts.getAsBoolean();
  }

  /** A shard cannot be throttled, so its events are dropped before they displace other messages. */
  void keyspaceEvent(byte[] channel, byte[] payload) {
    if (!sender.isBacklogged()) {
      send(Relayed.KEYSPACE_EVENT, channel, payload);
    } else if (dropping.compareAndSet(false, true)) {
      sender.whenBelowLimit(() -> {
        dropping.set(false);
        eventsLost();
      });
    }
  }

  void shardMessage(byte[] channel, byte[] payload) {
    send(Relayed.SHARD_MESSAGE, channel, payload);
  }

  /**
   * Closes the other nodes' plain subscribers of keyspace notifications, which have missed some.
   */
  void eventsLost() {
    send(Relayed.EVENTS_LOST, EMPTY, EMPTY);
  }

  private void send(Relayed kind, byte[] channel, byte[] payload) {
    if (isEnabled()) {
      sender.send(PubSubPeerFrames.relayed(kind, channel, payload));
    }
  }

  /** See {@link PubSubPeers#whenBelowLimit}. */
  void whenBelowLimit(Runnable task) {
    if (isEnabled()) {
      sender.whenBelowLimit(task);
    } else {
      task.run();
    }
  }
}
