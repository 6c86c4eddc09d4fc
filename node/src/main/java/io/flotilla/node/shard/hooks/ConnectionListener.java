package io.flotilla.node.shard.hooks;

/**
 * Callbacks from shards to a client connection. Called only on the connection's {@link
 * ConnectionLoop}.
 */
public interface ConnectionListener {
  /**
   * Signals that some of the connection's requests have completed, so it may write the replies that
   * are next in order and flush once. Called once per run of completions, not once per completion.
   * If the connection's requests are scattered over a large batch, called after each run.
   */
  void onRequestsCompleted();

  /**
   * Signals that a shard whose {@code Strand.submit} applied backpressure accepts requests again,
   * so the connection may resume reading its socket.
   */
  void onBackpressureReleased();

  /**
   * Whether it still needs {@link #onBackpressureReleased}. If not, a shard must not keep it, and
   * its requests, for as long as the backpressure lasts.
   */
  default boolean readsSocket() {
    return true;
  }

  /**
   * Runs the task on the connection's loop once the connection and the node have capacity for more
   * replies, or the connection has closed; immediately if that is already the case. Prefer {@code
   * Request.whenCapacityAvailable} if the task continues with a known request.
   */
  default void whenDrained(Runnable task) {
    task.run();
  }
}
