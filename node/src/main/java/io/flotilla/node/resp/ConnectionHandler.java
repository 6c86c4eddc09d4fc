package io.flotilla.node.resp;

/**
 * Handles a connection's requests and events; implemented by the session. Called only on the
 * connection's event loop. Must not block, and must not throw for any client input.
 */
public interface ConnectionHandler {
  /**
   * Handles a request.
   *
   * @param argv the command name and its arguments, at least one element; the handler takes
   *     ownership
   * @param cost the bytes that it counts as in flight until {@link Connection#releaseRequest}
   */
  void request(byte[][] argv, long cost);

  /**
   * Handles a request that was dropped for the given reason, which must be reported to the client.
   * It has no cost.
   */
  void dropped(Drop reason);

  /**
   * Handles a protocol error, after which no more requests arrive. The error is sent after the
   * earlier replies, and the connection is then closed.
   */
  void malformed(ProtocolException error);

  /** Called while other clients wait for the memory that this idle one retains. */
  default void releaseMemory() {}

  /** Called when all data currently available from the socket has been delivered. */
  void readComplete();

  /** Whether the replies so far may be sent with the next one, or else at the next tick. */
  default boolean repliesMayWait() {
    return false;
  }

  /**
   * Called once when the client closes its output, so only already received requests remain. The
   * connection closes automatically after replying to them.
   */
  void inputEnded();

  /**
   * Called at most once, before {@link #inputEnded} or {@link #closed}, if the client has waited
   * for a reply and then closed the connection. One that closes as soon as it has sent its requests
   * still wants them to run. No further request follows.
   */
  default void gaveUp() {}

  /** Called about every 100 ms, for limits and timeouts that no other event triggers. */
  void tick();

  /**
   * Called before replies are sent, with the resulting unsent bytes. Returns false if it closed the
   * connection.
   */
  default boolean maySend(long outputBytes) {
    return true;
  }

  /** Called when the socket has accepted all it can for now, and after each read and tick. */
  default void flushed() {}

  /** Called once when the connection has closed, for any reason. No calls follow. */
  void closed();

  /** The reason a well-formed request was dropped. It definitely did not run. */
  enum Drop {
    /** It costs more than {@link RequestLimits#maxRequestBytes}. */
    TOO_LARGE,
    /** It has not got its memory in time, or has stalled while others waited for that memory. */
    OVERLOADED,
    /** It needs more memory than the node's data leaves. */
    OUT_OF_MEMORY
  }
}
