package io.flotilla.node.migration;

/** A move is refused, or one of its steps has no good answer. */
public final class MoveException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final String reason;

  /** With a stable name for programs, and one sentence for people. */
  public MoveException(String reason, String message) {
    super(message);
    this.reason = reason;
  }

  public String reason() {
    return reason;
  }
}
