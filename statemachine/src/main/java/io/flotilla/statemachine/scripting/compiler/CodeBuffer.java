package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The code of a function while it is written: instructions, constants, registers, jumps. */
final class CodeBuffer {
  /** Source: seen on Redis. */
  private static final int MOST_REGISTERS = 249;

  /** B has 16 bits. */
  static final int LARGEST_B = 0xffff;

  private final String source;
  private long[] code = new long[32];
  private int[] lines = new int[32];
  private int size;
  private int line;
  private final Map<LuaString, Integer> strings = new LinkedHashMap<>();
  private final Map<Double, Integer> places = new LinkedHashMap<>();
  private final List<Double> numbers = new ArrayList<>();
  private final List<OperandName> names = new ArrayList<>();

  /** One copy of each operand's name. */
  private final Map<LuaString, LuaString> nameTexts = new LinkedHashMap<>();

  /** The registers below hold variables. */
  private int kept;

  /** The registers below are in use. */
  private int used;

  private int most;

  CodeBuffer(String source) {
    this.source = source;
  }

  LuaError error(String words) {
    return new LuaError(source + ":" + line + ": " + words);
  }

  // ---- registers

  /** Takes the next registers, and answers the first of them. */
  int reserve(int count) {
    int first = used;
    used += count;
    if (used > MOST_REGISTERS) {
      throw error("function or expression too complex");
    }
    most = Math.max(most, used);
    return first;
  }

  /** The first register that is free. */
  int free() {
    return used;
  }

  /** From here on the registers are free again. */
  void release(int from) {
    used = from;
    kept = Math.min(kept, from);
  }

  /** All that are in use hold variables from now on. */
  void keep() {
    kept = used;
  }

  /** How many hold variables: what lies above is needed for a moment only. */
  int kept() {
    return kept;
  }

  // ---- constants

  int string(LuaString text) {
    return strings.computeIfAbsent(text, missing -> strings.size());
  }

  /** Zero has one place, with the sign that was written first: so it is in Redis. */
  int number(double value) {
    return places.computeIfAbsent(
        value == 0 ? 0.0 : value,
        missing -> {
          numbers.add(value);
          return numbers.size() - 1;
        });
  }

  // ---- instructions

  /** The line of what comes next. */
  void line(int number) {
    line = number;
  }

  int here() {
    return size;
  }

  void add(int operation, int a, int b, int c) {
    if (size == code.length) {
      code = Arrays.copyOf(code, size * 2);
      lines = Arrays.copyOf(lines, size * 2);
    }
    code[size] = Op.of(operation, a, b, c);
    lines[size++] = line;
  }

  /** Names an operand of the next instruction. */
  void name(int operand, String kind, LuaString name) {
    names.add(new OperandName(size, operand, kind, nameTexts.computeIfAbsent(name, same -> same)));
  }

  /** A jump forward, to be landed. */
  int jump() {
    add(Op.JUMP, 0, 0, 0);
    return size - 1;
  }

  /** A condition that jumps forward, to be landed. */
  int condition(int operation, int a, int b, boolean when) {
    add(operation, a, b, when ? 1 : 0);
    return size - 1;
  }

  void jumpBack(int operation, int a, int b, int to) {
    add(operation, a, b, to - size - 1);
  }

  /** The call that was written last is the last thing that its function does. */
  void makeTailCall() {
    long call = code[size - 1];
    code[size - 1] = Op.of(Op.TAIL_CALL, Op.a(call), Op.b(call), -1);
  }

  /** Jumps and conditions lead here. */
  void land(List<Integer> jumps) {
    jumps.forEach(this::land);
  }

  void land(int jump) {
    long instruction = code[jump];
    int operation = Op.operation(instruction);
    int distance = size - jump - 1;
    boolean isCondition = operation >= Op.TEST && operation <= Op.AT_LEAST_NUMBER;
    int c = isCondition ? distance << 1 | (Op.c(instruction) & 1) : distance;
    code[jump] = Op.of(operation, Op.a(instruction), Op.b(instruction), c);
  }

  FunctionCode finish(
      Tree.Function tree, ChunkCost cost, FunctionCode[] functions, int[] captures) {
    return new FunctionCode(
        source,
        cost,
        tree.firstLine,
        Arrays.copyOf(code, size),
        Arrays.copyOf(lines, size),
        strings.keySet().toArray(new LuaString[0]),
        numbers.stream().mapToDouble(Double::doubleValue).toArray(),
        functions,
        captures,
        tree.parameters.size(),
        tree.takesMore,
        Math.max(most, 1) + 1,
        names);
  }
}
