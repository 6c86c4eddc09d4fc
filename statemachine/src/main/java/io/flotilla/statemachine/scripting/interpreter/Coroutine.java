package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaObject;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A Lua thread: a register stack and a frame stack. The main chunk and each coroutine run on one.
 *
 * <p>A register is an index into two parallel arrays. {@link #values} holds the value or, for a
 * number, the sentinel {@link #NUMBER}, with the number itself in {@link #numbers}. Arithmetic
 * therefore allocates nothing.
 *
 * <pre>
 *   values   … [function] [arg 1] [arg 2] [local] [temporary] … | registers of the callee …
 *   numbers  …            [     ] [     ] [     ] [         ] … |
 *                          ^ base of the frame                  ^ top, as seen by a library
 * </pre>
 *
 * <p>A callee's registers start at its arguments, where the caller stored them, so nothing is
 * copied. Its results overwrite the function's slot.
 */
@SuppressWarnings("ReferenceEquality") // sentinel and identity comparisons
public final class Coroutine implements LuaObject {
  /** Sentinel in {@link #values}: the value is in {@link #numbers}. */
  static final Object NUMBER = new Object();

  /** Maximum depth of Lua calls. Source: observed on Redis. */
  private static final int MAX_CALL_DEPTH = 16_382;

  private static final int INITIAL_REGISTERS = 24;
  private static final int REGISTER_BYTES = 16;
  private static final int FRAME_BYTES = 64;

  /** Coroutine status. */
  @SuppressWarnings("ImmutableEnumChecker") // the bytes of a constant are never modified
  enum State {
    /** Not started, or yielded. */
    SUSPENDED("suspended"),
    /** Running. */
    RUNNING("running"),
    /** Waiting for a coroutine that it resumed. */
    NORMAL("normal"),
    /** Returned or failed. */
    DEAD("dead");

    final LuaString statusName;

    State(String statusName) {
      this.statusName = LuaString.constant(statusName);
    }
  }

  private final Budget budget;
  private final int objectId;
  @Nullable Object[] values;
  double[] numbers;
  Frame[] frames = {new Frame(), new Frame(), new Frame(), new Frame()};

  /** The number of frames in use. */
  int depth;

  /** The first free stack slot for calls from Java. */
  int top;

  State state = State.SUSPENDED;

  /** The coroutine that resumed this one. */
  @Nullable Coroutine resumer;

  /** The number of nested dispatch loops running on this thread. Only the outermost can yield. */
  int loopNesting;

  /** Whether the dispatch loop is exiting to yield; the yielded values end at {@link #top}. */
  boolean yielding;

  /** The stack index of the first yielded value. */
  int yieldBase;

  /** The last mark epoch that counted it. */
  int markEpoch;

  Coroutine(Budget budget) {
    this.budget = budget;
    objectId = budget.nextObjectId();
    budget.chargeBytes(INITIAL_REGISTERS * REGISTER_BYTES + 4 * FRAME_BYTES);
    values = new Object[INITIAL_REGISTERS];
    numbers = new double[INITIAL_REGISTERS];
  }

  @Override
  public int objectId() {
    return objectId;
  }

  /** Returns the value in a slot, boxing numbers. */
  @Nullable Object get(int slot) {
    Object value = values[slot];
    return value == NUMBER ? Values.box(numbers[slot]) : value;
  }

  /** Returns the value in a slot that is known to hold a library function. */
  LibraryFunction libraryFunction(int slot) {
    return (LibraryFunction) Objects.requireNonNull(values[slot]);
  }

  /** Returns the value in a slot that is known to hold a string. */
  LuaString string(int slot) {
    return (LuaString) Objects.requireNonNull(values[slot]);
  }

  /** Casts a register value that the compiler guarantees to be a cell. */
  static UpvalueCell cell(@Nullable Object value) {
    return (UpvalueCell) Objects.requireNonNull(value);
  }

  /** Stores a value in a slot. */
  void set(int slot, @Nullable Object value) {
    if (value instanceof Double number) {
      values[slot] = NUMBER;
      numbers[slot] = number;
    } else {
      values[slot] = value;
    }
  }

  /** Copies slots; the ranges may overlap. */
  void move(int from, int to, int count) {
    System.arraycopy(values, from, values, to, count);
    System.arraycopy(numbers, from, numbers, to, count);
  }

  /** Grows the stack to at least this many slots. */
  void ensureStack(int slots) {
    if (slots > values.length) {
      int size = Math.max(slots, values.length * 2);
      budget.chargeStepsForBytes((long) size * REGISTER_BYTES);
      budget.chargeBytes((long) (size - values.length) * REGISTER_BYTES);
      values = Arrays.copyOf(values, size);
      numbers = Arrays.copyOf(numbers, size);
    }
  }

  /** Whether the frame stack is full. */
  boolean isFull() {
    return depth >= MAX_CALL_DEPTH;
  }

  /** Pushes a frame for the caller to initialize. */
  Frame push() {
    if (depth == frames.length) {
      int size = Math.min(MAX_CALL_DEPTH, depth * 2);
      budget.chargeBytes((long) (size - depth) * FRAME_BYTES);
      frames = Arrays.copyOf(frames, size);
      for (int i = depth; i < size; i++) {
        frames[i] = new Frame();
      }
    }
    return frames[depth++];
  }

  /** The number of registers that are in a frame or below the top. */
  int usedRegisters() {
    int used = top;
    for (int i = 0; i < depth; i++) {
      Closure closure = frames[i].closure;
      if (closure != null) {
        used = Math.max(used, frames[i].base + closure.code.registers);
      }
    }
    return Math.min(used, values.length);
  }

  /** Clears all other registers. */
  void clearUnusedRegisters() {
    Arrays.fill(values, usedRegisters(), values.length, null);
  }

  /** The size of both stacks, for live memory accounting. */
  long footprint() {
    return (long) values.length * REGISTER_BYTES + (long) frames.length * FRAME_BYTES;
  }

  @Override
  public String toString() {
    return Values.tostring(this).toString();
  }
}
