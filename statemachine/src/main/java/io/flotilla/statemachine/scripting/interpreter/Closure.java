package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaFunction;

/** A Lua function with its upvalues. */
final class Closure extends LuaFunction {
  static final int FOOTPRINT_BYTES = 48;

  final FunctionCode code;
  final UpvalueCell[] cells;

  /** The last mark epoch that counted it. */
  int markEpoch;

  Closure(FunctionCode code, UpvalueCell[] cells, Budget budget) {
    super(budget.nextObjectId());
    this.code = code;
    this.cells = cells;
  }

  /** The size of a closure with this many upvalues, excluding the cells themselves. */
  static long footprint(int cells) {
    return FOOTPRINT_BYTES + 8L * cells;
  }
}
