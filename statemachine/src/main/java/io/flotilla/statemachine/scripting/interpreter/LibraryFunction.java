package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaFunction;
import org.jspecify.annotations.Nullable;

/** A library function implemented in Java; the equivalent of a C function in Lua. */
public final class LibraryFunction extends LuaFunction {
  /** The memory charged for one such function. */
  static final int FOOTPRINT_BYTES = 64;

  /** The implementation: reads its arguments from the call and pushes its results. */
  @FunctionalInterface
  public interface Body {
    /** Executes one call. */
    void run(Call call);
  }

  private final String label;
  final Body body;
  final @Nullable Object[] upvalues;

  /** The last mark epoch that counted it. */
  int markEpoch;

  /**
   * Creates a function that lives for one script invocation, such as the iterator of {@code
   * string.gmatch}.
   *
   * @param upvalues the Lua values that the body retains, so that they are counted as live
   */
  public LibraryFunction(String label, Budget budget, Body body, @Nullable Object... upvalues) {
    super(budget.nextObjectId());
    budget.chargeLibraryBytes(FOOTPRINT_BYTES);
    this.label = label;
    this.body = body;
    this.upvalues = upvalues;
  }

  /**
   * Creates a function that is shared by all invocations and returned by a library function, as by
   * {@code pairs}.
   */
  public static LibraryFunction shared(String label, Body body) {
    return new LibraryFunction(label, Budget.unlimited(), body);
  }

  /** The function's name in its library, for debugging. */
  @Override
  public String toString() {
    return label;
  }
}
