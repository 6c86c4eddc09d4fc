package io.flotilla.node.forwarding;

/**
 * One direction of a connection between an origin and a leader. A message is delivered once, or the
 * link closes. A large message or a waiting result may be overtaken by later ones; all others stay
 * in order.
 */
interface Link {
  /**
   * Sends a message. Called on the home loop. It never calls back before it returns, except that
   * the local origin may react to a result by sending its next runs.
   */
  void send(Message message);

  /** Like {@link #send}, for a client's result, which may wait until its origin has memory. */
  default void sendInTurn(Message.Result result, boolean isLogged) {
    send(result);
  }

  /** Counts the replies of runs that have no result yet, or ends that. Thread-safe. */
  default void addBuiltReplies(long deltaBytes) {}

  /** Whether both ends are in this process, and so share their messages. */
  default boolean isLocal() {
    return false;
  }

  /** Whether the link has not closed yet. Thread-safe. */
  boolean isOpen();

  /** Whether the other end is so far behind that large replies should wait. Thread-safe. */
  boolean isCongested();

  /**
   * Whether so much is unsent that no further run should start, because its replies add to it.
   * Thread-safe.
   */
  default boolean hasBacklog() {
    return false;
  }
}
