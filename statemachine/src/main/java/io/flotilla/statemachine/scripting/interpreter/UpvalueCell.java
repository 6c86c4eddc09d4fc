package io.flotilla.statemachine.scripting.interpreter;

import org.jspecify.annotations.Nullable;

/**
 * Heap storage for a local variable that a nested function captures as an upvalue. The compiler
 * identifies these; all other locals stay in registers. Each loop iteration creates a new cell.
 */
final class UpvalueCell {
  static final int FOOTPRINT_BYTES = 32;

  @Nullable Object value;
  double number;

  /** The last mark epoch that counted it. */
  int markEpoch;

  /** Creates a cell with the contents of a register. */
  UpvalueCell(@Nullable Object value, double number) {
    this.value = value;
    this.number = number;
  }
}
