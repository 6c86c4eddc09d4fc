package io.flotilla.node.migration;

/** Thrown when a move is rejected or one of its steps fails. */
public final class MoveException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final String reason;

  /** Creates an exception with a stable machine-readable reason and a human-readable message. */
  public MoveException(String reason, String message) {
    super(message);
    this.reason = reason;
  }

  public String reason() {
    return reason;
  }
}
