package io.flotilla.conformance;

/**
 * Thrown when the suite cannot be run or its files cannot be read. Does not indicate a server
 * failure.
 */
final class ConformanceException extends RuntimeException {
  private static final long serialVersionUID = 1;

  ConformanceException(String message) {
    super(message);
  }

  ConformanceException(String message, Throwable cause) {
    super(message, cause);
  }
}
