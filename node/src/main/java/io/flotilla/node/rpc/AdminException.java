package io.flotilla.node.rpc;

/**
 * Failure of an admin call: its kind, its reason, and what the caller may conclude (see
 * admin.proto).
 */
public final class AdminException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Failure category; each maps to one gRPC status code. */
  public enum Kind {
    /** The request is invalid; nothing was done. */
    INVALID,
    /** No such node, shard or setting; nothing was done. */
    NOT_FOUND,
    /** The cluster's current state does not allow it; nothing was done. */
    FAILED_PRECONDITION,
    /** A concurrent change came first; nothing was done. */
    ABORTED,
    /** There is no leader, or a required node does not respond; nothing was done. */
    UNAVAILABLE,
    /** The outcome is unknown. */
    UNKNOWN_OUTCOME,
    /** Internal error in the node. */
    INTERNAL
  }

  private final Kind kind;
  private final String reason;

  /**
   * Creates a failure.
   *
   * @param reason stable machine-readable code, such as {@code no-leader}
   * @param message one human-readable sentence
   */
  public AdminException(Kind kind, String reason, String message) {
    super(message);
    this.kind = kind;
    this.reason = reason;
  }

  /** Returns the human-readable message. */
  public String message() {
    return String.valueOf(getMessage());
  }

  /** Returns the failure category. */
  public Kind kind() {
    return kind;
  }

  /** Returns the stable machine-readable code. */
  public String reason() {
    return reason;
  }
}
