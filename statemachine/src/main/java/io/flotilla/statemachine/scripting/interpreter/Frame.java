package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Activation record of a Lua function call. Frames are reused. */
final class Frame {
  /** The running closure; null in a frame that was never used. */
  @Nullable Closure closure;

  /** The stack index of the called function, where its results are stored. */
  int function;

  /** The stack index of the first register. */
  int base;

  /** The next instruction, saved when the dispatch loop last left this function. */
  int pc;

  /** The number of results that the caller expects, or -1 for all. */
  int expectedResults;

  /** The number of varargs, which are stored below {@link #base}. */
  int varargCount;

  /** The number of frames that this one replaced through tail calls. */
  int tailCalls;

  /** Whether the function was called from Java; if so, the dispatch loop exits when it returns. */
  boolean calledFromJava;

  /** Whether the caller is a library function such as {@code pcall}. */
  boolean calledByLibrary;

  /** The running function's bytecode. */
  FunctionCode code() {
    return Objects.requireNonNull(closure).code;
  }

  /** The running function's upvalues. */
  UpvalueCell[] cells() {
    return Objects.requireNonNull(closure).cells;
  }
}
