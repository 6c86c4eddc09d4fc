package io.flotilla.node.shard;

/**
 * One connection's ordered sequence of commands on one shard: they take effect in submission order
 * (docs/internals/replication.md#writes).
 *
 * <p>A session gets one strand per shard from {@link LocalShard#strand}, keeps it, and submits
 * everything for that shard through it. Writes are batched into log entries with those of other
 * connections, and reads wait for a ReadIndex round. A read piggybacks on the write batch, at its
 * position, if it follows a pending write from the same connection or precedes one that arrives in
 * the same pass. A write behind a read whose round has started waits for that read. All of this is
 * transparent to the session. Across shards, the only order is the one in which the session writes
 * its replies.
 *
 * <p>Confined to the connection's loop. Never blocks.
 */
public interface Strand {
  /**
   * Submits the request. It completes exactly once, always on the connection's loop: later or, if
   * it is rejected immediately, during this call.
   *
   * @return false if the shard is under backpressure: the request is accepted, but the connection
   *     should stop reading its socket until {@code ConnectionListener.onBackpressureReleased}
   */
  boolean submit(Request request);

  /**
   * Unblocks the request's client if the shard blocks it: the client gets the timeout reply, unless
   * it was served first. Has no effect on a request that already has its reply.
   */
  void withdraw(Request request);

  /**
   * Index of the last entry in the shard's log that contains a completed command from this
   * connection; 0 if there is none. Used by WAIT.
   */
  long lastIndex();

  /** Whether every request that was submitted has been completed. */
  boolean isIdle();
}
