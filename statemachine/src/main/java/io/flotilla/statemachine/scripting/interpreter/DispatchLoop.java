package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.compiler.Op;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Nans;
import io.flotilla.statemachine.scripting.values.Values;
import org.jspecify.annotations.Nullable;

/**
 * The bytecode dispatch loop. Scripts spend their time here, so it contains only fast paths:
 * operands that are already numbers, tables without metatables, and calls between Lua functions. A
 * completed instruction ends with {@code continue}; any other case leaves the switch, and {@link
 * InstructionSemantics} executes the whole instruction.
 *
 * <p><b>Keep it small.</b> HotSpot does not compile methods with more than 8,000 bytes of bytecode,
 * and inlines less into longer ones. A test enforces half that size.
 *
 * <p><b>Step counting has no per-instruction cost.</b> {@code pc + stepOffset} always equals the
 * number of instructions executed since the budget was last charged: {@code pc} advances anyway,
 * and each jump subtracts from the offset what it adds to {@code pc}. The count is checked wherever
 * a script could run forever: at backward jumps, calls and returns. It depends only on the
 * bytecode, so a script stops at the same instruction however the JVM executes this loop.
 */
@SuppressWarnings("ReferenceEquality") // sentinel and identity comparisons
final class DispatchLoop {
  private final Interpreter interpreter;
  private final InstructionSemantics semantics;
  private final Budget budget;
  private final LuaTable globals;

  DispatchLoop(Interpreter interpreter, InstructionSemantics semantics) {
    this.interpreter = interpreter;
    this.semantics = semantics;
    budget = interpreter.budget();
    globals = interpreter.globals();
  }

  /** Runs the top frame until it returns or the coroutine yields. */
  void run(Coroutine thread) {
    Budget localBudget = budget;
    nextFrame:
    while (true) {
      Frame frame = thread.frames[thread.depth - 1];
      FunctionCode function = frame.code();
      long[] code = function.code;
      double[] constants = function.numbers;
      @Nullable Object[] values = thread.values;
      double[] numbers = thread.numbers;
      int base = frame.base;
      int pc = frame.pc;
      long stepOffset = -pc;
      while (true) {
        long instruction = code[pc++];
        int low = (int) instruction;
        int a = base + (low >>> 8 & 0xff);
        switch (low & 0xff) {
          case Op.MOVE -> {
            int b = base + (low >>> 16);
            Object value = values[b];
            if (value == Coroutine.NUMBER) {
              setNumber(values, numbers, a, numbers[b]);
            } else {
              values[a] = value;
            }
            continue;
          }
          case Op.LOAD_STRING -> {
            values[a] = function.strings[(int) (instruction >> 32)];
            continue;
          }
          case Op.LOAD_NUMBER -> {
            setNumber(values, numbers, a, constants[(int) (instruction >> 32)]);
            continue;
          }
          case Op.LOAD_NIL -> {
            for (int i = low >>> 16; i >= 0; i--) {
              values[a + i] = null;
            }
            continue;
          }
          case Op.LOAD_BOOLEAN -> {
            values[a] = low >>> 16 != 0;
            continue;
          }
          case Op.GET_CELL -> {
            UpvalueCell cell = Coroutine.cell(values[base + (low >>> 16)]);
            set(values, numbers, a, cell.value, cell.number);
            continue;
          }
          case Op.SET_CELL -> {
            int b = base + (low >>> 16);
            UpvalueCell cell = Coroutine.cell(values[a]);
            cell.value = values[b];
            cell.number = numbers[b];
            continue;
          }
          case Op.GET_UPVALUE -> {
            UpvalueCell cell = frame.cells()[low >>> 16];
            set(values, numbers, a, cell.value, cell.number);
            continue;
          }
          case Op.SET_UPVALUE -> {
            UpvalueCell cell = frame.cells()[low >>> 16];
            cell.value = values[a];
            cell.number = numbers[a];
            continue;
          }
          case Op.GET_GLOBAL -> {
            Object value = globals.get(function.strings[(int) (instruction >> 32)]);
            if (value == null) {
              break;
            }
            set(values, numbers, a, value);
            continue;
          }
          case Op.GET_FIELD -> {
            if (values[base + (low >>> 16)] instanceof LuaTable table) {
              Object value = table.get(function.strings[(int) (instruction >> 32)]);
              if (value != null || table.metatable() == null) {
                set(values, numbers, a, value);
                continue;
              }
            }
          }
          case Op.GET_INDEX -> {
            int c = base + (int) (instruction >> 32);
            if (values[base + (low >>> 16)] instanceof LuaTable table) {
              Object key = values[c];
              Object value;
              if (key == Coroutine.NUMBER) {
                value = table.get(numbers[c]);
              } else if (key instanceof LuaString text && text.length() < Values.LONG_STRING) {
                value = table.get(text);
              } else {
                break;
              }
              if (value != null || table.metatable() == null) {
                set(values, numbers, a, value);
                continue;
              }
            }
          }
          case Op.SET_FIELD -> {
            if (values[a] instanceof LuaTable table && table.isPlain()) {
              table.put(
                  function.strings[(int) (instruction >> 32)],
                  get(values, numbers, base + (low >>> 16)));
              continue;
            }
          }
          case Op.SET_INDEX -> {
            int b = base + (low >>> 16);
            if (values[b] == Coroutine.NUMBER
                && values[a] instanceof LuaTable table
                && table.isPlain()) {
              int key = (int) numbers[b];
              if (key == numbers[b]) {
                table.put(key, get(values, numbers, base + (int) (instruction >> 32)));
                continue;
              }
            }
          }
          case Op.ADD -> {
            int b = base + (low >>> 16);
            int c = base + (int) (instruction >> 32);
            if (values[b] == Coroutine.NUMBER && values[c] == Coroutine.NUMBER) {
              setNumber(
                  values, numbers, a, Nans.result(numbers[b] + numbers[c], numbers[b], numbers[c]));
              continue;
            }
          }
          case Op.SUB -> {
            int b = base + (low >>> 16);
            int c = base + (int) (instruction >> 32);
            if (values[b] == Coroutine.NUMBER && values[c] == Coroutine.NUMBER) {
              setNumber(
                  values, numbers, a, Nans.result(numbers[b] - numbers[c], numbers[b], numbers[c]));
              continue;
            }
          }
          case Op.MUL -> {
            int b = base + (low >>> 16);
            int c = base + (int) (instruction >> 32);
            if (values[b] == Coroutine.NUMBER && values[c] == Coroutine.NUMBER) {
              setNumber(
                  values, numbers, a, Nans.result(numbers[b] * numbers[c], numbers[b], numbers[c]));
              continue;
            }
          }
          case Op.DIV -> {
            int b = base + (low >>> 16);
            int c = base + (int) (instruction >> 32);
            if (values[b] == Coroutine.NUMBER && values[c] == Coroutine.NUMBER) {
              setNumber(
                  values, numbers, a, Nans.result(numbers[b] / numbers[c], numbers[b], numbers[c]));
              continue;
            }
          }
          case Op.ADD_NUMBER -> {
            int b = base + (low >>> 16);
            if (values[b] == Coroutine.NUMBER) {
              double result = numbers[b] + constants[(int) (instruction >> 32)];
              setNumber(values, numbers, a, Nans.result(result, numbers[b], 0));
              continue;
            }
          }
          case Op.SUB_NUMBER -> {
            int b = base + (low >>> 16);
            if (values[b] == Coroutine.NUMBER) {
              double result = numbers[b] - constants[(int) (instruction >> 32)];
              setNumber(values, numbers, a, Nans.result(result, numbers[b], 0));
              continue;
            }
          }
          case Op.MUL_NUMBER -> {
            int b = base + (low >>> 16);
            if (values[b] == Coroutine.NUMBER) {
              double result = numbers[b] * constants[(int) (instruction >> 32)];
              setNumber(values, numbers, a, Nans.result(result, numbers[b], 0));
              continue;
            }
          }
          case Op.JUMP -> {
            int offset = (int) (instruction >> 32);
            pc += offset;
            stepOffset -= offset;
            continue;
          }
          case Op.JUMP_BACK -> {
            int offset = (int) (instruction >> 32);
            pc += offset;
            stepOffset -= offset;
            if (pc + stepOffset > localBudget.stepsLeft()) {
              localBudget.chargeSteps(pc + stepOffset); // exceeds the budget and throws
            }
            continue;
          }
          case Op.TEST -> {
            Object value = values[a];
            boolean outcome = value != null && value != Boolean.FALSE;
            int jump = (int) (instruction >> 32);
            if (outcome == ((jump & 1) != 0)) {
              pc += jump >> 1;
              stepOffset -= jump >> 1;
            }
            continue;
          }
          case Op.EQUAL -> {
            int b = base + (low >>> 16);
            Object left = values[a];
            if (left != values[b]) {
              break;
            }
            boolean outcome = left != Coroutine.NUMBER || numbers[a] == numbers[b];
            int jump = (int) (instruction >> 32);
            if (outcome == ((jump & 1) != 0)) {
              pc += jump >> 1;
              stepOffset -= jump >> 1;
            }
            continue;
          }
          case Op.EQUAL_NUMBER -> {
            boolean outcome = values[a] == Coroutine.NUMBER && numbers[a] == constants[low >>> 16];
            int jump = (int) (instruction >> 32);
            if (outcome == ((jump & 1) != 0)) {
              pc += jump >> 1;
              stepOffset -= jump >> 1;
            }
            continue;
          }
          case Op.LESS -> {
            int b = base + (low >>> 16);
            if (values[a] != Coroutine.NUMBER || values[b] != Coroutine.NUMBER) {
              break;
            }
            int jump = (int) (instruction >> 32);
            if (numbers[a] < numbers[b] == ((jump & 1) != 0)) {
              pc += jump >> 1;
              stepOffset -= jump >> 1;
            }
            continue;
          }
          case Op.LESS_EQUAL -> {
            int b = base + (low >>> 16);
            if (values[a] != Coroutine.NUMBER || values[b] != Coroutine.NUMBER) {
              break;
            }
            int jump = (int) (instruction >> 32);
            if (numbers[a] <= numbers[b] == ((jump & 1) != 0)) {
              pc += jump >> 1;
              stepOffset -= jump >> 1;
            }
            continue;
          }
          case Op.LESS_NUMBER -> {
            if (values[a] != Coroutine.NUMBER) {
              break;
            }
            int jump = (int) (instruction >> 32);
            if (numbers[a] < constants[low >>> 16] == ((jump & 1) != 0)) {
              pc += jump >> 1;
              stepOffset -= jump >> 1;
            }
            continue;
          }
          case Op.GREATER_NUMBER -> {
            if (values[a] != Coroutine.NUMBER) {
              break;
            }
            int jump = (int) (instruction >> 32);
            if (constants[low >>> 16] < numbers[a] == ((jump & 1) != 0)) {
              pc += jump >> 1;
              stepOffset -= jump >> 1;
            }
            continue;
          }
          case Op.CALL -> {
            if (values[a] instanceof Closure callee && !callee.code.isVararg) {
              int arguments = (low >>> 16) - 1;
              if (arguments < 0) {
                arguments = thread.top - a - 1;
              }
              localBudget.chargeSteps(pc + stepOffset);
              frame.pc = pc;
              interpreter.pushFrame(thread, callee, a, arguments, (int) (instruction >> 32));
              continue nextFrame;
            }
          }
          case Op.RETURN -> {
            localBudget.chargeSteps(pc + stepOffset);
            int results = (low >>> 16) - 1;
            if (results < 0) {
              results = thread.top - a;
            }
            int to = frame.function;
            if (frame.expectedResults == 1 && results == 1) {
              set(values, numbers, to, values[a], numbers[a]);
            } else {
              semantics.moveResults(thread, a, results, to, frame.expectedResults);
            }
            thread.depth--;
            if (frame.calledFromJava) {
              return;
            }
            continue nextFrame;
          }
          case Op.FOR_LOOP -> {
            double step = numbers[a + 2];
            double next = numbers[a] + step;
            if (step > 0 ? next <= numbers[a + 1] : next >= numbers[a + 1]) {
              numbers[a] = next;
              setNumber(values, numbers, a + 3, next);
              int offset = (int) (instruction >> 32);
              pc += offset;
              stepOffset -= offset;
              if (pc + stepOffset > localBudget.stepsLeft()) {
                localBudget.chargeSteps(pc + stepOffset); // exceeds the budget and throws
              }
            }
            continue;
          }
          case Op.GENERIC_FOR_LOOP -> {
            if (values[a + 3] != null) {
              set(values, numbers, a + 2, values[a + 3], numbers[a + 3]);
              int offset = (int) (instruction >> 32);
              pc += offset;
              stepOffset -= offset;
              if (pc + stepOffset > localBudget.stepsLeft()) {
                localBudget.chargeSteps(pc + stepOffset); // exceeds the budget and throws
              }
            }
            continue;
          }
          default -> {
            // all other opcodes are handled by InstructionSemantics
          }
        }
        localBudget.chargeSteps(pc + stepOffset);
        frame.pc = pc;
        int next = semantics.execute(thread, frame, instruction);
        if (next < 0) {
          if (next == InstructionSemantics.YIELDED) {
            return;
          }
          continue nextFrame;
        }
        pc = next;
        stepOffset = -next;
        values = thread.values;
        numbers = thread.numbers;
      }
    }
  }

  /** Continues after a yield; the arguments of the resume become its results. */
  void resumeWith(Coroutine thread, int from) {
    Frame frame = thread.frames[thread.depth - 1];
    semantics.finishYield(thread, frame, from);
    run(thread);
  }

  private static @Nullable Object get(@Nullable Object[] values, double[] numbers, int slot) {
    Object value = values[slot];
    return value == Coroutine.NUMBER ? Values.box(numbers[slot]) : value;
  }

  private static void set(
      @Nullable Object[] values, double[] numbers, int slot, @Nullable Object value) {
    if (value instanceof Double number) {
      setNumber(values, numbers, slot, number);
    } else {
      values[slot] = value;
    }
  }

  /** Copies the contents of another register or a cell. */
  private static void set(
      @Nullable Object[] values,
      double[] numbers,
      int slot,
      @Nullable Object value,
      double number) {
    if (value == Coroutine.NUMBER) {
      setNumber(values, numbers, slot, number);
    } else {
      values[slot] = value;
    }
  }

  private static void setNumber(
      @Nullable Object[] values, double[] numbers, int slot, double number) {
    numbers[slot] = number;
    if (values[slot] != Coroutine.NUMBER) {
      values[slot] = Coroutine.NUMBER;
    }
  }
}
