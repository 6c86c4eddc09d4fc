package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Named;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A stack of registers and one of frames: what a script's main part runs on, and each coroutine.
 *
 * <p>A register is a place in two arrays. {@link #values} holds the value, or, for a number, the
 * mark {@link #NUMBER}; then {@link #numbers} has it. So arithmetic makes no objects.
 *
 * <pre>
 *   values   … [function] [arg 1] [arg 2] [local] [temporary] … | registers of what it calls …
 *   numbers  …            [     ] [     ] [     ] [         ] … |
 *                          ^ base of the frame                  ^ top, as seen by a library
 * </pre>
 *
 * <p>A called function's registers begin at its arguments, where the caller has put them: nothing
 * is copied. Its results go where the function was.
 */
@SuppressWarnings("ReferenceEquality") // a mark, and what is equal to nothing but itself
public final class Coroutine implements Named {
  /** In {@link #values}: look into {@link #numbers}. */
  static final Object NUMBER = new Object();

  /** As deep as Lua functions may call each other. Source: seen on Redis. */
  private static final int DEEPEST = 16_382;

  private static final int FIRST_REGISTERS = 24;
  private static final int REGISTER_BYTES = 16;
  private static final int FRAME_BYTES = 64;

  /** Where it stands. */
  @SuppressWarnings("ImmutableEnumChecker") // a constant's bytes are never changed
  enum State {
    /** Not begun, or it has yielded. */
    SUSPENDED("suspended"),
    /** It runs. */
    RUNNING("running"),
    /** It waits for one that it has resumed. */
    NORMAL("normal"),
    /** It has returned or failed. */
    DEAD("dead");

    final LuaString word;

    State(String word) {
      this.word = LuaString.constant(word);
    }
  }

  private final Budget budget;
  private final int name;
  @Nullable Object[] values;
  double[] numbers;
  Frame[] frames = {new Frame(), new Frame(), new Frame(), new Frame()};

  /** The number of frames in use. */
  int depth;

  /** The first place that is free for whoever calls from Java. */
  int top;

  State state = State.SUSPENDED;

  /** Who has resumed it. */
  @Nullable Coroutine resumer;

  /** How many loops of the interpreter are under way on it: it can yield from the first only. */
  int loops;

  /** Whether it leaves the loop in order to yield; what it yields lies below {@link #top}. */
  boolean yielding;

  /** Where what it yields begins. */
  int yielded;

  /** The last census that counted it. */
  int census;

  Coroutine(Budget budget) {
    this.budget = budget;
    name = budget.nextName();
    budget.bytes(FIRST_REGISTERS * REGISTER_BYTES + 4 * FRAME_BYTES);
    values = new Object[FIRST_REGISTERS];
    numbers = new double[FIRST_REGISTERS];
  }

  @Override
  public int name() {
    return name;
  }

  /** The value at a place, a number as an object. */
  @Nullable Object get(int place) {
    Object value = values[place];
    return value == NUMBER ? Values.box(numbers[place]) : value;
  }

  /** The library function at a place, where the caller knows that there is one. */
  LibraryFunction libraryFunction(int place) {
    return (LibraryFunction) Objects.requireNonNull(values[place]);
  }

  /** The string at a place, where the caller knows that there is one. */
  LuaString text(int place) {
    return (LuaString) Objects.requireNonNull(values[place]);
  }

  /** The cell in a register: the compiler knows that there is one. */
  static Cell cell(@Nullable Object value) {
    return (Cell) Objects.requireNonNull(value);
  }

  /** Puts a value at a place. */
  void set(int place, @Nullable Object value) {
    if (value instanceof Double number) {
      values[place] = NUMBER;
      numbers[place] = number;
    } else {
      values[place] = value;
    }
  }

  /** Copies places downwards or upwards. */
  void move(int from, int to, int count) {
    System.arraycopy(values, from, values, to, count);
    System.arraycopy(numbers, from, numbers, to, count);
  }

  /** Makes room for so many places. */
  void room(int places) {
    if (places > values.length) {
      int size = Math.max(places, values.length * 2);
      budget.stepsForBytes((long) size * REGISTER_BYTES);
      budget.bytes((long) (size - values.length) * REGISTER_BYTES);
      values = Arrays.copyOf(values, size);
      numbers = Arrays.copyOf(numbers, size);
    }
  }

  /** Whether it can take no more frames. */
  boolean isFull() {
    return depth >= DEEPEST;
  }

  /** The next frame, to be filled in by who calls. */
  Frame push() {
    if (depth == frames.length) {
      int size = Math.min(DEEPEST, depth * 2);
      budget.bytes((long) (size - depth) * FRAME_BYTES);
      frames = Arrays.copyOf(frames, size);
      for (int i = depth; i < size; i++) {
        frames[i] = new Frame();
      }
    }
    return frames[depth++];
  }

  /** What its stacks cost, for the census. */
  long footprint() {
    return (long) values.length * REGISTER_BYTES + (long) frames.length * FRAME_BYTES;
  }

  @Override
  public String toString() {
    return Values.show(this).toString();
  }
}
