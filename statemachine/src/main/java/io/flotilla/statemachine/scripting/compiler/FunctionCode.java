package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A function prototype: bytecode with its constants and nested functions. Immutable and shared by
 * all invocations. {@link Op} defines the instructions.
 */
public final class FunctionCode {
  /** The object and the headers of its arrays. */
  private static final int OVERHEAD_BYTES = 176;

  private static final int NAME_BYTES = 28;

  /** The chunk name, as shown in error messages. */
  public final String source;

  /** The memory cost of the enclosing chunk. */
  public final ChunkCost cost;

  /** The line where the function is defined; 0 for the main chunk. */
  public final int firstLine;

  /** The instructions. */
  public final long[] code;

  /** The source line of each instruction. */
  final int[] lines;

  /** String constants. */
  public final LuaString[] strings;

  /** Number constants. */
  public final double[] numbers;

  /** Nested function prototypes. */
  public final FunctionCode[] functions;

  /**
   * Upvalue descriptors. A nonnegative value is a register of the enclosing function; a negative
   * value {@code n} refers to that function's upvalue {@code -1 - n}.
   */
  public final int[] upvalues;

  /** The number of named parameters. */
  public final int parameters;

  /** Whether this is a vararg function. */
  public final boolean isVararg;

  /** The number of registers used. */
  public final int registers;

  private final OperandName[] names;

  @SuppressWarnings("TooManyParameters")
  FunctionCode(
      String source,
      ChunkCost cost,
      int firstLine,
      long[] code,
      int[] lines,
      LuaString[] strings,
      double[] numbers,
      FunctionCode[] functions,
      int[] upvalues,
      int parameters,
      boolean isVararg,
      int registers,
      List<OperandName> names) {
    this.source = source;
    this.cost = cost;
    this.firstLine = firstLine;
    this.code = code;
    this.lines = lines;
    this.strings = strings;
    this.numbers = numbers;
    this.functions = functions;
    this.upvalues = upvalues;
    this.parameters = parameters;
    this.isVararg = isVararg;
    this.registers = registers;
    this.names = names.toArray(new OperandName[0]);
  }

  /**
   * The approximate heap size of this function and its nested functions, computed from the code.
   */
  public long footprint() {
    long bytes =
        OVERHEAD_BYTES
            + (long) (Long.BYTES + Integer.BYTES) * code.length
            + (long) Double.BYTES * numbers.length
            + (long) Integer.BYTES * upvalues.length;
    for (LuaString text : strings) {
      bytes += LuaString.OVERHEAD_BYTES + text.length();
    }
    Set<LuaString> distinct = new LinkedHashSet<>();
    for (OperandName name : names) {
      bytes += NAME_BYTES;
      bytes += distinct.add(name.name()) ? LuaString.OVERHEAD_BYTES + name.name().length() : 0;
    }
    for (FunctionCode inner : functions) {
      bytes += inner.footprint();
    }
    return bytes;
  }

  /** The line of an instruction. */
  public int line(int instruction) {
    return lines[instruction];
  }

  /** Returns the source name of an operand, or null if it has none. */
  public @Nullable OperandName name(int instruction, int operand) {
    int low = 0;
    int high = names.length - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      OperandName name = names[middle];
      int order =
          name.instruction() == instruction
              ? Integer.compare(name.operand(), operand)
              : Integer.compare(name.instruction(), instruction);
      if (order == 0) {
        return name;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return null;
  }
}
