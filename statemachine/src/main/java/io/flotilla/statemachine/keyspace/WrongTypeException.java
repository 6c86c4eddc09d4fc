package io.flotilla.statemachine.keyspace;

/**
 * Thrown when a command accesses a key of another type. The executor converts it to Redis's error
 * reply. Has no stack trace, because it is expected.
 */
public final class WrongTypeException extends RuntimeException {
  private static final long serialVersionUID = 1;

  WrongTypeException() {
    super("WRONGTYPE Operation against a key holding the wrong kind of value", null, false, false);
  }
}
