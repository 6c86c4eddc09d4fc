package io.flotilla.node.pubsub;

/** Publishes messages to the other nodes. Thread-safe and non-blocking. */
public interface PubSubPeers {
  /** Sends a message to all other nodes, after all earlier messages from the same thread. */
  void publish(byte[] channel, byte[] payload);

  /**
   * Runs the task, on any thread, once the other nodes keep up with the publishers; usually
   * immediately.
   */
  void whenBelowLimit(Runnable task);
}
