package io.flotilla.node.session;

import io.flotilla.statemachine.reply.Reply;

/**
 * Implementation of a command that the node executes itself. Called on the session's loop; must not
 * block.
 */
public sealed interface NodeCommand {
  /** A command that replies immediately. */
  non-sealed interface Sync extends NodeCommand {
    /** Returns the reply. The arity has been checked. */
    Reply execute(Session session, byte[][] argv);
  }

  /** A command that replies asynchronously. */
  non-sealed interface Async extends NodeCommand {
    /**
     * Starts the command, which must pass its reply to {@code callback} once. The arity has been
     * checked.
     */
    void begin(Session session, byte[][] argv, ReplyCallback callback);
  }

  /** Receives an asynchronous reply. */
  interface ReplyCallback {
    /** Delivers the reply. Call once, on the session's loop. */
    void complete(Reply reply);

    /** Reports memory that the command holds for its reply. Call on the session's loop. */
    default void holdsReplyBytes(long bytes) {}

    /** Counts this much of the elapsed time as execution time, for SLOWLOG and LATENCY. */
    default void addExecutionTime(long nanos) {}

    /** Reports the command to SLOWLOG and LATENCY now, instead of when it replies. */
    default void recordTime() {}
  }
}
