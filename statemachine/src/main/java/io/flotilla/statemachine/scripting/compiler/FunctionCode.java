package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A compiled function: register code and what it refers to. It never changes, and is shared by all
 * who run it. {@link Op} tells the instructions.
 */
public final class FunctionCode {
  /** The object and the headers of its arrays. */
  private static final int OVERHEAD_BYTES = 176;

  private static final int NAME_BYTES = 28;

  /** The name of the chunk, as errors show it. */
  public final String source;

  /** What the chunk costs that it is a part of. */
  public final ChunkCost cost;

  /** The line where the function begins; 0 for a chunk as a whole. */
  public final int firstLine;

  /** The instructions. */
  public final long[] code;

  /** For each instruction its line. */
  final int[] lines;

  /** Strings. */
  public final LuaString[] strings;

  /** Numbers. */
  public final double[] numbers;

  /** The functions that are written within this one. */
  public final FunctionCode[] functions;

  /**
   * Where a closure finds the variables that it captures: from 0 on, in that register of the
   * function around it; below, at {@code -1 - n} among the captured ones of that function.
   */
  public final int[] captures;

  /** The number of named parameters. */
  public final int parameters;

  /** Whether it takes more arguments than it names. */
  public final boolean takesMore;

  /** How many registers it uses. */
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
      int[] captures,
      int parameters,
      boolean takesMore,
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
    this.captures = captures;
    this.parameters = parameters;
    this.takesMore = takesMore;
    this.registers = registers;
    this.names = names.toArray(new OperandName[0]);
  }

  /** The approximate heap size of this function and those within it, computed from the code. */
  public long footprint() {
    long bytes =
        OVERHEAD_BYTES
            + (long) (Long.BYTES + Integer.BYTES) * code.length
            + (long) Double.BYTES * numbers.length
            + (long) Integer.BYTES * captures.length;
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

  /** What the script calls an operand, or null if it has no name. */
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
