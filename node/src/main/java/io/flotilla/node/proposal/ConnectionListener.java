package io.flotilla.node.proposal;

/**
 * A connection, as the shards that it asks see it. Called on the connection's {@link
 * ConnectionLoop} only.
 */
public interface ConnectionListener {
  /**
   * Some of this connection's requests have just been completed: the replies that are next in order
   * may be written, and flushed once. Called once per connection after a run of completions, not
   * once per completion; where its requests lie scattered over a large batch, after each such run.
   */
  void settled();

  /**
   * A shard for which {@link Strand#submit} asked to stop takes requests again: the socket may be
   * read on.
   */
  void relieved();

  /**
   * Runs the task on the connection's loop once the connection and the node have room for more
   * replies, or the connection has closed; at once if that is so already. Prefer {@link
   * Request#whenRoom} if the task continues with a known request.
   */
  default void whenDrained(Runnable task) {
    task.run();
  }
}
