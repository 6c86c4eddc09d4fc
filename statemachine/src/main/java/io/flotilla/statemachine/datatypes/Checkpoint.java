package io.flotilla.statemachine.datatypes;

/**
 * The earlier content of a value that keeps changing. It is confined to the value's thread, and
 * ends with one call of either method.
 */
@FunctionalInterface
public interface Checkpoint {
  /** Returns a value with the earlier content, which must be used in place of the changed one. */
  Value rollBack();

  /** Keeps the changes. */
  default void release() {}
}
