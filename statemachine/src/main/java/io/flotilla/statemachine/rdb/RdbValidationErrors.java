package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Handles validation errors that do not prevent reading a value to its end, such as a duplicate
 * member.
 *
 * <p>A RESTORE payload is rejected at the first error. A file may be the user's only copy, so there
 * the first error is recorded, the value is read to its end, and only that key is skipped.
 */
final class RdbValidationErrors {
  private final boolean collecting;
  private @Nullable String first;

  private RdbValidationErrors(boolean collecting) {
    this.collecting = collecting;
  }

  /** Returns a handler for payloads, which throws on the first error. */
  static RdbValidationErrors throwing() {
    return new RdbValidationErrors(false);
  }

  /** Returns a handler for files, which records the first error until {@link #take} is called. */
  static RdbValidationErrors collecting() {
    return new RdbValidationErrors(true);
  }

  /**
   * Whether a file is being read. Redis tolerates some errors in files that it rejects in payloads.
   */
  boolean isCollecting() {
    return collecting;
  }

  void check(boolean condition, String message) {
    if (!condition) {
      raise(message);
    }
  }

  void raise(String message) {
    if (!collecting) {
      throw new CorruptException(message);
    }
    if (first == null) {
      first = message;
    }
  }

  /** Runs a parser over bytes already in memory, so that a failure does not affect what follows. */
  void runChecked(Runnable parser) {
    if (!collecting) {
      parser.run();
      return;
    }
    try {
      parser.run();
    } catch (CorruptException e) {
      raise(String.valueOf(e.getMessage()));
    }
  }

  /** Like {@link #runChecked}, for a parser with a result. Returns null if the parser failed. */
  <T> @Nullable T getChecked(Supplier<T> parser) {
    try {
      return parser.get();
    } catch (CorruptException e) {
      raise(String.valueOf(e.getMessage()));
      return null;
    }
  }

  /** Returns and clears the recorded error, or null if there is none. */
  @Nullable String take() {
    String taken = first;
    first = null;
    return taken;
  }
}
