package io.flotilla.node.proposal;

import io.flotilla.statemachine.keyspace.KeyEventChoice;

/** Those who have subscribed to channels, as shards see them. On any shard's loop; never blocks. */
public interface Subscribers {
  /** Whether any client of this node listens. */
  boolean anyListens();

  /** Tells this node's subscribers what has happened to a key, on the chosen channels. */
  void keyEvent(KeyEventChoice choice, String event, byte[] key);

  /** Key events were dropped: closes this node's subscribers, so that they notice. */
  void missedEvents();

  /** Publishes what a script has published. */
  void publish(byte[] channel, byte[] text, boolean inShard);
}
