package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Bytecode of a function under construction: instructions, constants, register allocation and
 * jumps.
 */
final class CodeBuffer {
  /** Source: observed on Redis. */
  private static final int MAX_REGISTERS = 249;

  /** B has 16 bits. */
  static final int MAX_B = 0xffff;

  private final String source;
  private long[] code = new long[32];
  private int[] lines = new int[32];
  private int size;
  private int line;
  private final Map<LuaString, Integer> strings = new LinkedHashMap<>();
  private final Map<Double, Integer> numberIndexes = new LinkedHashMap<>();
  private final List<Double> numbers = new ArrayList<>();
  private final List<OperandName> names = new ArrayList<>();

  /** Interned operand names. */
  private final Map<LuaString, LuaString> internedNames = new LinkedHashMap<>();

  /** Registers below this index hold local variables. */
  private int activeLocals;

  /** Registers below this index are in use. */
  private int used;

  private int maxUsed;

  CodeBuffer(String source) {
    this.source = source;
  }

  LuaError error(String message) {
    return new LuaError(source + ":" + line + ": " + message);
  }

  // ---- registers

  /** Reserves the next registers and returns the first of them. */
  int reserve(int count) {
    int first = used;
    used += count;
    if (used > MAX_REGISTERS) {
      throw error("function or expression too complex");
    }
    maxUsed = Math.max(maxUsed, used);
    return first;
  }

  /** The first free register. */
  int firstFree() {
    return used;
  }

  /** Frees all registers from this one up. */
  void release(int from) {
    used = from;
    activeLocals = Math.min(activeLocals, from);
  }

  /** Marks all registers in use as local variables. */
  void activateLocals() {
    activeLocals = used;
  }

  /** The number of registers that hold local variables; those above are temporaries. */
  int activeLocals() {
    return activeLocals;
  }

  // ---- constants

  int string(LuaString text) {
    return strings.computeIfAbsent(text, missing -> strings.size());
  }

  /** As in Redis, 0 and -0 share one constant, with the sign that appears first. */
  int number(double value) {
    return numberIndexes.computeIfAbsent(
        value == 0 ? 0.0 : value,
        missing -> {
          numbers.add(value);
          return numbers.size() - 1;
        });
  }

  // ---- instructions

  /** Sets the source line of the following instructions. */
  void line(int number) {
    line = number;
  }

  int pc() {
    return size;
  }

  void emit(int opcode, int a, int b, int c) {
    if (size == code.length) {
      code = Arrays.copyOf(code, size * 2);
      lines = Arrays.copyOf(lines, size * 2);
    }
    code[size] = Op.encode(opcode, a, b, c);
    lines[size++] = line;
  }

  /** Records the name of an operand of the next instruction. */
  void name(int operand, String kind, LuaString name) {
    names.add(
        new OperandName(size, operand, kind, internedNames.computeIfAbsent(name, same -> same)));
  }

  /** Emits a forward jump, to be patched later. */
  int jump() {
    emit(Op.JUMP, 0, 0, 0);
    return size - 1;
  }

  /** Emits a conditional forward jump, to be patched later. */
  int conditionalJump(int opcode, int a, int b, boolean jumpIf) {
    emit(opcode, a, b, jumpIf ? 1 : 0);
    return size - 1;
  }

  void jumpBack(int opcode, int a, int b, int to) {
    emit(opcode, a, b, to - size - 1);
  }

  /** Turns the last emitted call into a tail call. */
  void makeTailCall() {
    long call = code[size - 1];
    code[size - 1] = Op.encode(Op.TAIL_CALL, Op.a(call), Op.b(call), -1);
  }

  /** Patches the jumps to target the next instruction. */
  void patchToHere(List<Integer> jumps) {
    jumps.forEach(this::patchToHere);
  }

  void patchToHere(int jump) {
    long instruction = code[jump];
    int opcode = Op.opcode(instruction);
    int distance = size - jump - 1;
    boolean isCondition = opcode >= Op.TEST && opcode <= Op.GREATER_EQUAL_NUMBER;
    int c = isCondition ? distance << 1 | (Op.c(instruction) & 1) : distance;
    code[jump] = Op.encode(opcode, Op.a(instruction), Op.b(instruction), c);
  }

  FunctionCode finish(Ast.Function tree, ChunkCost cost, FunctionCode[] functions, int[] upvalues) {
    return new FunctionCode(
        source,
        cost,
        tree.firstLine,
        Arrays.copyOf(code, size),
        Arrays.copyOf(lines, size),
        strings.keySet().toArray(new LuaString[0]),
        numbers.stream().mapToDouble(Double::doubleValue).toArray(),
        functions,
        upvalues,
        tree.parameters.size(),
        tree.isVararg,
        Math.max(maxUsed, 1) + 1,
        names);
  }
}
