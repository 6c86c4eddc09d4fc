package io.flotilla.node.server;

import org.jspecify.annotations.Nullable;

/** Thrown when a node cannot start. Carries a human-readable reason and the exit code. */
public final class StartupException extends Exception {
  private static final long serialVersionUID = 1L;

  private final NodeExitCode exitCode;

  StartupException(NodeExitCode exitCode, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.exitCode = exitCode;
  }

  public NodeExitCode exitCode() {
    return exitCode;
  }
}
