package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.compiler.OperandName;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.NumberText;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One call of a script, from its first instruction to its result: its globals, its budget, its
 * coroutines, and the ways in which Java calls Lua.
 *
 * <p><b>Who calls whom.</b> Lua functions that call each other share one {@link Loop}, with their
 * frames on the heap: they may nest thousands deep and need no Java stack. Java's stack grows only
 * where Java stands in between: {@code pcall}, a metamethod, the function given to {@code
 * table.sort} or {@code string.gsub}, a resumed coroutine. Each of these nests by one, and {@value
 * #DEEPEST_NESTING} is the end ("C stack overflow", as in Redis, where it is C's stack). So no
 * script can overflow Java's.
 *
 * <p><b>Errors.</b> {@link LuaError} passes through everything up to the next {@code pcall} or
 * resume, which takes the stacks back to where they were. An {@code Overrun} passes through those
 * too; then this object is done.
 */
public final class Interpreter {
  /** How many calls from Java may lie within each other. Source: seen on Redis. */
  static final int DEEPEST_NESTING = 200;

  /** The overhead of calling a library function. */
  private static final int LIBRARY_CALL_STEPS = 2;

  /** The overhead of an error, for each nested call from Java that it leaves. */
  private static final int UNWINDING_STEPS = 32;

  /** What a number or an address costs as text. */
  private static final int SHOWN_BYTES = LuaString.OVERHEAD_BYTES + 24;

  private final Budget budget;
  private final LuaTable globals;
  private final @Nullable LuaTable stringMetatable;
  private final Host host;
  private final Map<Class<?>, Object> states = new LinkedHashMap<>();
  private final Coroutine main;
  private final Semantics semantics;
  private final Loop loop;

  /** For each level of nesting the call that is under way there. */
  private final List<Call> calls = new ArrayList<>();

  private Coroutine running;
  private int nesting;
  private int censuses;
  private @Nullable Object result;

  /**
   * A fresh start.
   *
   * @param globals what the script sees; it may be changed by this call only
   * @param stringMetatable what gives strings their methods
   */
  Interpreter(Budget budget, LuaTable globals, @Nullable LuaTable stringMetatable, Host host) {
    this.budget = budget;
    this.globals = globals;
    this.stringMetatable = stringMetatable;
    this.host = host;
    budget.countWith(this::countAlive);
    main = new Coroutine(budget);
    main.state = Coroutine.State.RUNNING;
    running = main;
    semantics = new Semantics(this);
    loop = new Loop(this, semantics);
  }

  /**
   * Runs a compiled script, or any function, and answers its results.
   *
   * @throws LuaError if it fails; it says where the script stood
   * @throws io.flotilla.statemachine.scripting.values.Overrun if the budget is used up
   */
  public @Nullable Object[] run(Object function, @Nullable Object... arguments) {
    try {
      return invokeForAll(function, arguments);
    } catch (LuaError error) {
      throw located(error);
    }
  }

  /** A compiled chunk as a function of this call. */
  public Object load(FunctionCode chunk) {
    budget.bytes(Closure.footprint(0));
    return new Closure(chunk, new Cell[0], budget);
  }

  /** The globals of this call: {@code KEYS} and {@code ARGV} are put here before it runs. */
  public LuaTable globals() {
    return globals;
  }

  /** What the script may still use. */
  public Budget budget() {
    return budget;
  }

  Host host() {
    return host;
  }

  Semantics semantics() {
    return semantics;
  }

  Coroutine running() {
    return running;
  }

  /** What a library keeps for the time of this call; made when first asked for. */
  public <T> T state(Class<T> kind, Supplier<T> first) {
    return kind.cast(states.computeIfAbsent(kind, missing -> first.get()));
  }

  /** Counts the script's result as alive while it is converted to a reply; from level 3 on. */
  public void keepAlive(@Nullable Object value) {
    result = budget.isMetered() ? value : null;
  }

  private long countAlive() {
    Census census = new Census(budget, ++censuses);
    census.countAll(globals);
    census.count(main);
    census.count(running);
    census.count(result);
    return census.bytes();
  }

  // ---- calls from Java

  @Nullable Object invoke(@Nullable Object function, @Nullable Object... arguments) {
    Coroutine on = running;
    int slot = on.top;
    int results = call(on, slot, push(on, slot, function, arguments), true);
    on.top = slot;
    return results == 0 ? null : on.get(slot);
  }

  @Nullable Object[] invokeForAll(@Nullable Object function, @Nullable Object... arguments) {
    Coroutine on = running;
    int slot = on.top;
    int results = call(on, slot, push(on, slot, function, arguments), true);
    on.top = slot;
    budget.bytes(8L * results);
    @Nullable Object[] all = new Object[results];
    for (int i = 0; i < results; i++) {
      all[i] = on.get(slot + i);
    }
    return all;
  }

  /** Calls the handler of a metatable: the language does so, no library. */
  @Nullable Object callHandler(Object handler, @Nullable Object... arguments) {
    Coroutine on = running;
    int slot = on.top;
    int results = call(on, slot, push(on, slot, handler, arguments), false);
    on.top = slot;
    return results == 0 ? null : on.get(slot);
  }

  /** Whether a function says yes to two values: a sort asks that often. */
  boolean test(Object function, @Nullable Object one, @Nullable Object other) {
    Coroutine on = running;
    int slot = on.top;
    on.room(slot + 3);
    on.values[slot] = function;
    on.set(slot + 1, one);
    on.set(slot + 2, other);
    int results = call(on, slot, 2, true);
    on.top = slot;
    return results > 0 && on.values[slot] != null && !Boolean.FALSE.equals(on.values[slot]);
  }

  private static int push(
      Coroutine on, int slot, @Nullable Object function, @Nullable Object[] arguments) {
    on.room(slot + 1 + arguments.length);
    on.set(slot, function);
    for (int i = 0; i < arguments.length; i++) {
      on.set(slot + 1 + i, arguments[i]);
    }
    return arguments.length;
  }

  /**
   * Calls what lies at a place of the stack, with the arguments behind it. The results lie at that
   * place afterwards, up to the top.
   *
   * @param byLibrary whether a library function calls, not the language itself
   * @return how many results there are
   */
  int call(Coroutine on, int slot, int arguments, boolean byLibrary) {
    if (nesting + 1 >= DEEPEST_NESTING) {
      String words = "C stack overflow";
      throw new LuaError(byLibrary ? words : where(1, true) + words);
    }
    nesting++;
    int count = callable(on, slot, arguments);
    if (on.values[slot] instanceof Closure closure) {
      Frame frame = enter(on, closure, slot, count, -1);
      frame.entry = true;
      frame.byLibrary = byLibrary;
      on.loops++;
      loop.run(on);
      on.loops--;
    } else {
      callLibrary(on, on.libraryFunction(slot), slot, count, !byLibrary);
    }
    nesting--;
    return on.top - slot;
  }

  /** Puts {@code __call} before a value that is no function. */
  int callable(Coroutine on, int slot, int arguments) {
    Object function = on.get(slot);
    if (function instanceof Closure || function instanceof LibraryFunction) {
      return arguments;
    }
    LuaTable metatable = metatable(function);
    Object handler = metatable == null ? null : metatable.get(Metafields.CALL);
    if (handler instanceof Closure || handler instanceof LibraryFunction) {
      on.room(slot + arguments + 2);
      on.move(slot, slot + 1, arguments + 1);
      on.values[slot] = handler;
      return arguments + 1;
    }
    throw new LuaError(
        where(1, on.depth > 0 && on.top != slot + 1 + arguments)
            + "attempt to call a "
            + Values.type(function)
            + " value");
  }

  /** Makes a frame for a Lua function whose arguments lie behind it. */
  Frame enter(Coroutine on, Closure closure, int slot, int arguments, int wanted) {
    if (on.isFull()) {
      throw new LuaError(where(1, true) + "stack overflow");
    }
    FunctionCode code = closure.code;
    int base = slot + 1;
    int extra = 0;
    if (code.takesMore) {
      base += arguments;
      extra = Math.max(0, arguments - code.parameters);
      on.room(base + code.registers);
      for (int i = 0; i < code.parameters; i++) {
        if (i < arguments) {
          on.move(slot + 1 + i, base + i, 1);
          on.values[slot + 1 + i] = null;
        } else {
          on.values[base + i] = null;
        }
      }
    } else {
      on.room(base + code.registers);
      for (int i = arguments; i < code.parameters; i++) {
        on.values[base + i] = null;
      }
    }
    Frame frame = on.push();
    frame.closure = closure;
    frame.function = slot;
    frame.base = base;
    frame.pc = 0;
    frame.wanted = wanted;
    frame.extra = extra;
    frame.tailCalls = 0;
    frame.entry = false;
    frame.byLibrary = false;
    return frame;
  }

  /** Runs a library's function; its results lie in its place afterwards, up to the top. */
  void callLibrary(
      Coroutine on, LibraryFunction function, int slot, int arguments, boolean fromLua) {
    budget.overhead(LIBRARY_CALL_STEPS);
    long building = budget.building();
    Call call = callHere().begin(on, slot + 1, arguments, fromLua);
    function.body.run(call);
    budget.built(building);
    int given = call.given();
    on.move(call.results(), slot, given);
    on.top = slot + given;
  }

  private Call callHere() {
    while (calls.size() <= nesting) {
      calls.add(new Call(this, main));
    }
    return calls.get(nesting);
  }

  /**
   * Runs something, and answers the error with which it failed, or null. Either way the stacks are
   * as they were.
   */
  @Nullable LuaError attempt(Runnable work) {
    Coroutine on = running;
    int depth = on.depth;
    int loops = on.loops;
    int level = nesting;
    long building = budget.building();
    try {
      work.run();
      return null;
    } catch (LuaError error) {
      budget.overhead((long) UNWINDING_STEPS * (1 + nesting - level));
      located(error);
      on.depth = depth;
      on.loops = loops;
      nesting = level;
      budget.built(building);
      payForMessage(error);
      return error;
    }
  }

  /** Charges a caught error's message, which may quote a name of any length. */
  private void payForMessage(LuaError error) {
    if (budget.isMetered() && error.value() instanceof LuaString message) {
      budget.stepsForBytes(4L * message.length());
      budget.bytesOfLibrary(LuaString.OVERHEAD_BYTES + message.length());
    }
  }

  // ---- coroutines

  /**
   * Resumes a coroutine with the arguments that lie at a place of the running one's stack, and puts
   * there what it yields or returns.
   *
   * @return how many values there are
   * @throws LuaError if it cannot be resumed, or if it fails; then it is dead
   */
  int resume(Coroutine on, int slot, int arguments) {
    Coroutine from = running;
    if (on.state != Coroutine.State.SUSPENDED) {
      throw new LuaError(
          on.state == Coroutine.State.DEAD
              ? "cannot resume dead coroutine"
              : "cannot resume non-suspended coroutine");
    }
    if (nesting >= DEEPEST_NESTING) {
      throw new LuaError("C stack overflow");
    }
    boolean first = on.depth == 0;
    int target = on.top;
    on.room(target + arguments + 1);
    System.arraycopy(from.values, slot, on.values, target, arguments);
    System.arraycopy(from.numbers, slot, on.numbers, target, arguments);
    on.top = target + arguments;
    int level = nesting;
    nesting++;
    from.state = Coroutine.State.NORMAL;
    on.state = Coroutine.State.RUNNING;
    on.resumer = from;
    running = on;
    try {
      on.loops = 1;
      if (first) {
        begin(on, arguments);
      } else {
        loop.resumeWith(on, target);
      }
    } catch (LuaError error) {
      budget.overhead((long) UNWINDING_STEPS * (nesting - level));
      payForMessage(error);
      located(error);
      on.state = Coroutine.State.DEAD;
      throw error;
    } finally {
      nesting = level;
      running = from;
      from.state = Coroutine.State.RUNNING;
      on.resumer = null;
    }
    on.state = on.yielding ? Coroutine.State.SUSPENDED : Coroutine.State.DEAD;
    int start = on.yielding ? on.yielded : 0;
    int count = on.top - start;
    on.yielding = false;
    on.top = start;
    from.room(slot + count);
    System.arraycopy(on.values, start, from.values, slot, count);
    System.arraycopy(on.numbers, start, from.numbers, slot, count);
    from.top = slot + count;
    return count;
  }

  /** The function lies at the bottom of the stack, its arguments behind it. */
  private void begin(Coroutine on, int arguments) {
    if (on.values[0] instanceof Closure closure) {
      enter(on, closure, 0, arguments, -1).entry = true;
      loop.run(on);
    } else {
      callLibrary(on, on.libraryFunction(0), 0, arguments, false);
    }
  }

  /** A new coroutine that will run this function. */
  Coroutine coroutine(Object function) {
    Coroutine made = new Coroutine(budget);
    made.values[0] = function;
    made.top = 1;
    return made;
  }

  // ---- metatables

  /** The metatable of any value, or null. */
  @Nullable LuaTable metatable(@Nullable Object value) {
    if (value instanceof LuaTable table) {
      return table.metatable();
    }
    return value instanceof LuaString ? stringMetatable : null;
  }

  @Nullable Object show(@Nullable Object value) {
    LuaTable metatable = metatable(value);
    Object handler = metatable == null ? null : metatable.get(Metafields.TOSTRING);
    if (handler != null) {
      return invoke(handler, value);
    }
    if (!(value instanceof LuaString)) {
      budget.steps(NumberText.steps(value instanceof Double number ? number : 1));
      budget.bytesOfLibrary(SHOWN_BYTES);
    }
    return Values.show(value);
  }

  // ---- errors

  private LuaError located(LuaError error) {
    Coroutine on = running;
    if (on.depth > 0) {
      Frame frame = on.frames[on.depth - 1];
      if (frame.closure != null) {
        FunctionCode code = frame.closure.code;
        error.raisedAt(code.source, code.line(Math.max(0, frame.pc - 1)));
      }
    }
    return error;
  }

  /** The place of a caller, with a colon behind it, or nothing where it is no Lua function. */
  String where(int level, boolean fromLua) {
    Coroutine on = running;
    int left = fromLua ? level : level - 1;
    for (int i = on.depth - 1; i >= 0 && left > 0; i--) {
      budget.overhead(1);
      Frame frame = on.frames[i];
      left--;
      if (left == 0 && frame.closure != null) {
        FunctionCode code = frame.closure.code;
        return code.source + ":" + code.line(Math.max(0, frame.pc - 1)) + ": ";
      }
      left -= frame.tailCalls + (frame.byLibrary ? 1 : 0);
    }
    return "";
  }

  LuaError badArgument(Call call, int index, String words) {
    OperandName name = call.isFromLua() ? nameOfCalled() : null;
    int shown = index;
    if (name != null && name.kind().equals("method")) {
      shown--;
      if (shown == 0) {
        return call.error("calling '" + name.name() + "' on bad self (" + words + ")");
      }
    }
    String called = name == null ? "?" : name.name().toString();
    return call.error("bad argument #" + shown + " to '" + called + "' (" + words + ")");
  }

  private @Nullable OperandName nameOfCalled() {
    Frame frame = running.frames[running.depth - 1];
    return frame.closure == null ? null : frame.closure.code.name(frame.pc - 1, 0);
  }
}
