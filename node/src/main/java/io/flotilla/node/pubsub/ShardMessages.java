package io.flotilla.node.pubsub;

import io.flotilla.node.proposal.Subscribers;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.keyspace.KeyEventChoice;

/**
 * What shards publish: key events and the messages of scripts.
 *
 * <p>A client that publishes waits while the node's loops are behind; a shard must not. Where it
 * outruns them by far, subscribers are closed, as all are who miss a message.
 */
public final class ShardMessages implements Subscribers {
  private final Exchange exchange;
  private final OtherNodes others;

  /** Publishes to this node's exchange and to the other nodes. */
  public ShardMessages(Exchange exchange, OtherNodes others) {
    this.exchange = exchange;
    this.others = others;
  }

  @Override
  public boolean anyListens() {
    return exchange.count(Topic.CHANNEL) > 0 || exchange.count(Topic.PATTERN) > 0;
  }

  @Override
  public void keyEvent(KeyEventChoice choice, String event, byte[] key) {
    if (choice.byKey()) {
      exchange.passOn(Ascii.bytes("__keyspace@0__:" + Ascii.text(key)), Ascii.bytes(event));
    }
    if (choice.byEvent()) {
      exchange.passOn(Ascii.bytes("__keyevent@0__:" + event), key);
    }
  }

  @Override
  public void missedEvents() {
    exchange.missed();
  }

  @Override
  public void publish(byte[] channel, byte[] text, boolean inShard) {
    if (inShard) {
      exchange.passOnInShard(channel, text);
    } else {
      others.publish(channel, text);
      exchange.passOn(channel, text);
    }
  }
}
