package io.flotilla.chaos.ledger;

/**
 * Classifies an error reply by what it implies about the command, following the table in the
 * architecture's section on writes.
 */
public enum ErrorCategory {
  /** Not executed; retry at the node named in the error. */
  MOVED,
  /** Not executed; a retry may succeed shortly. */
  RETRYABLE,
  /** The outcome is indeterminate. */
  UNKNOWN,
  /** The command was executed, and the error is its result. */
  FINAL_REPLY;

  public static ErrorCategory of(String error) {
    String code = error.split(" ", 2)[0];
    return switch (code) {
      case "MOVED" -> MOVED;
      case "CLUSTERDOWN", "TRYAGAIN", "LOADING", "OOM", "MISCONF", "UNBLOCKED" -> RETRYABLE;
      case "TIMEOUT" -> UNKNOWN;
      default -> FINAL_REPLY;
    };
  }
}
