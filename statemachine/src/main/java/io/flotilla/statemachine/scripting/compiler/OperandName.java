package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaString;

/**
 * Debug information: the source name of an operand, for errors such as {@code attempt to index
 * local 'user' (a nil value)}.
 *
 * @param instruction the index of the instruction
 * @param operand the zero-based operand position
 * @param kind {@code local}, {@code global}, {@code field}, {@code upvalue} or {@code method}
 */
public record OperandName(int instruction, int operand, String kind, LuaString name) {}
