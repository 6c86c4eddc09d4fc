package io.flotilla.testing.launch;

/** A failure to start, command or stop node processes. */
public final class LaunchException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  LaunchException(String message) {
    super(message);
  }

  LaunchException(String message, Throwable cause) {
    super(message + ": " + cause, cause);
  }
}
