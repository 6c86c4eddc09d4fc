package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaString;
import org.jspecify.annotations.Nullable;

/** A local variable. */
final class Variable {
  final LuaString name;
  final Ast.Function owner;

  /** The variable of the same name that this one shadows. */
  final @Nullable Variable shadowed;

  /** Whether a nested function captures it as an upvalue; if so, it is stored in a cell. */
  boolean captured;

  /** Its register, while code for its scope is being generated. */
  int register = -1;

  Variable(LuaString name, Ast.Function owner, @Nullable Variable shadowed) {
    this.name = name;
    this.owner = owner;
    this.shadowed = shadowed;
  }
}
