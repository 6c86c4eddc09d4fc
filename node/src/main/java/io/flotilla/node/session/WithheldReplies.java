package io.flotilla.node.session;

import org.jspecify.annotations.Nullable;

/**
 * Delays a connection's replies, and the pushes behind them, until the effects of its commands have
 * reached other nodes. Later requests wait as well, so they cannot overtake those effects.
 *
 * <p>Confined to the connection's loop.
 */
public final class WithheldReplies {
  private final Session session;
  private @Nullable BoundCommand admitted;

  WithheldReplies(Session session) {
    this.session = session;
  }

  /** Starts a delay, before the running command completes. Delays may overlap. */
  public void begin() {
    session.replyQueue().withhold(1);
  }

  /** Ends one delay. */
  public void end() {
    session.replyQueue().withhold(-1);
    session.flushCompleted();
  }

  /** Sets the only command whose requests may run during the delay, and share it. */
  public void admit(@Nullable BoundCommand command) {
    admitted = command;
  }

  @SuppressWarnings("ReferenceEquality") // entries are unique within a registry
  boolean admits(BoundCommand command) {
    return command == admitted;
  }
}
