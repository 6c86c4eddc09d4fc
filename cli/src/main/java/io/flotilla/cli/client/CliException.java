package io.flotilla.cli.client;

/** A command failure, with a human-readable message, a machine-readable reason and an exit code. */
public final class CliException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final ExitCode exitCode;
  private final String reason;

  public CliException(ExitCode exitCode, String reason, String message) {
    super(message);
    this.exitCode = exitCode;
    this.reason = reason;
  }

  public CliException(ExitCode exitCode, String reason, String message, Throwable cause) {
    super(message, cause);
    this.exitCode = exitCode;
    this.reason = reason;
  }

  public ExitCode exitCode() {
    return exitCode;
  }

  /**
   * Returns a stable machine-readable code, such as "unreachable" or the reason in the node's
   * AdminError.
   */
  public String reason() {
    return reason;
  }

  /** Returns the message to print. */
  public String userMessage() {
    return String.valueOf(getMessage());
  }
}
