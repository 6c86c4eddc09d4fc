package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.compiler.Op;
import io.flotilla.statemachine.scripting.compiler.OperandName;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * State of one script invocation, from its first instruction to its result: globals, budget,
 * coroutines, and the entry points for calls from Java into Lua.
 *
 * <p><b>Call nesting.</b> Lua functions that call each other share one {@link DispatchLoop} and
 * keep their frames on the heap, so they can nest thousands deep without using the Java stack. The
 * Java stack grows only when Java code calls back into Lua: {@code pcall}, a metamethod, the
 * function passed to {@code table.sort} or {@code string.gsub}, or a resumed coroutine. Each adds
 * one nesting level, up to {@value #MAX_NESTING} ("C stack overflow", as in Redis, where it is the
 * C stack). No script can therefore overflow the Java stack.
 *
 * <p><b>Errors.</b> A {@link LuaError} propagates to the nearest {@code pcall} or resume, which
 * unwinds the stacks. A {@link io.flotilla.statemachine.scripting.values.BudgetExceeded} propagates
 * through those too and leaves this object unusable.
 */
public final class Interpreter {
  /** Maximum nesting of calls from Java. Source: observed on Redis. */
  static final int MAX_NESTING = 200;

  /** The overhead of calling a library function. */
  private static final int LIBRARY_CALL_STEPS = 2;

  /** The overhead of an error, per nested call from Java that it unwinds. */
  private static final int UNWINDING_STEPS = 32;

  /** Memory charged for converting a number or an address to a string. */
  private static final int TOSTRING_BYTES = LuaString.OVERHEAD_BYTES + 24;

  private final Budget budget;
  private final LuaTable globals;
  private final @Nullable LuaTable stringMetatable;
  private final Host host;
  private final Map<Class<?>, Object> states = new LinkedHashMap<>();
  private final Coroutine main;
  private final InstructionSemantics semantics;
  private final DispatchLoop loop;

  /** The active library call at each nesting level. */
  private final List<Call> calls = new ArrayList<>();

  /** The threads whose unused registers must be cleared after the last mark phase. */
  private final List<Coroutine> measured = new ArrayList<>(0);

  private Coroutine running;
  private int nesting;
  private int markEpoch;
  private @Nullable Object result;

  /**
   * Creates the state for a new invocation.
   *
   * @param globals the script's globals, which only this invocation may modify
   * @param stringMetatable the metatable that provides string methods
   */
  Interpreter(Budget budget, LuaTable globals, @Nullable LuaTable stringMetatable, Host host) {
    this.budget = budget;
    this.globals = globals;
    this.stringMetatable = stringMetatable;
    this.host = host;
    budget.setLiveMemorySource(this::countLiveBytes);
    main = new Coroutine(budget);
    main.state = Coroutine.State.RUNNING;
    running = main;
    semantics = new InstructionSemantics(this);
    loop = new DispatchLoop(this, semantics);
  }

  /**
   * Runs a compiled script, or any function, and returns its results.
   *
   * @throws LuaError if it fails; includes the script position
   * @throws io.flotilla.statemachine.scripting.values.BudgetExceeded if the budget is exhausted
   */
  public @Nullable Object[] run(Object function, @Nullable Object... arguments) {
    try {
      return invokeForAll(function, arguments);
    } catch (LuaError error) {
      throw withPosition(error);
    }
  }

  /** Instantiates a compiled chunk as a closure of this invocation. */
  public Object load(FunctionCode chunk) {
    budget.chargeBytes(Closure.footprint(0));
    return new Closure(chunk, new UpvalueCell[0], budget);
  }

  /** The globals of this invocation. Set {@code KEYS} and {@code ARGV} here before running it. */
  public LuaTable globals() {
    return globals;
  }

  /** The script's remaining budget. */
  public Budget budget() {
    return budget;
  }

  Host host() {
    return host;
  }

  InstructionSemantics semantics() {
    return semantics;
  }

  Coroutine running() {
    return running;
  }

  /** Returns a library's state for this invocation, creating it on first use. */
  public <T> T state(Class<T> type, Supplier<T> initializer) {
    Object state = states.get(type);
    if (state == null) {
      state = initializer.get();
      states.put(type, state);
    }
    return type.cast(state);
  }

  /** Counts the script's result as live while it is converted to a reply. Since feature level 3. */
  public void keepAlive(@Nullable Object value) {
    result = budget.isMetered() ? value : null;
  }

  private long countLiveBytes() {
    measured.clear();
    LiveMemoryCounter counter =
        new LiveMemoryCounter(
            budget,
            ++markEpoch,
            host.featureLevel() >= FeatureLevel.SAFE_LUA_MEASUREMENT
                ? measured::add
                : Coroutine::clearUnusedRegisters);
    counter.countGlobals(globals);
    counter.count(main);
    counter.count(running);
    counter.count(result);
    return counter.bytes();
  }

  /** Called between two instructions, where every value is in a frame or below its thread's top. */
  void betweenInstructions() {
    if (!measured.isEmpty()) {
      measured.forEach(Coroutine::clearUnusedRegisters);
      measured.clear();
    }
  }

  // ---- calls from Java

  @Nullable Object invoke(@Nullable Object function, @Nullable Object... arguments) {
    Coroutine thread = running;
    int slot = thread.top;
    int results = call(thread, slot, push(thread, slot, function, arguments), true);
    thread.top = slot;
    return results == 0 ? null : thread.get(slot);
  }

  @Nullable Object[] invokeForAll(@Nullable Object function, @Nullable Object... arguments) {
    Coroutine thread = running;
    int slot = thread.top;
    int results = call(thread, slot, push(thread, slot, function, arguments), true);
    thread.top = slot;
    budget.chargeBytes(8L * results);
    @Nullable Object[] all = new Object[results];
    for (int i = 0; i < results; i++) {
      all[i] = thread.get(slot + i);
    }
    return all;
  }

  /** Calls a metamethod on behalf of the language rather than a library. */
  @Nullable Object callMetamethod(Object metamethod, @Nullable Object... arguments) {
    Coroutine thread = running;
    int slot = thread.top;
    int results = call(thread, slot, push(thread, slot, metamethod, arguments), false);
    thread.top = slot;
    return results == 0 ? null : thread.get(slot);
  }

  /**
   * Calls a function with two values and returns its result as a boolean. Fast path for sorting.
   */
  boolean callComparator(Object function, @Nullable Object one, @Nullable Object other) {
    Coroutine thread = running;
    int slot = thread.top;
    thread.ensureStack(slot + 3);
    thread.values[slot] = function;
    thread.set(slot + 1, one);
    thread.set(slot + 2, other);
    int results = call(thread, slot, 2, true);
    thread.top = slot;
    return results > 0 && thread.values[slot] != null && !Boolean.FALSE.equals(thread.values[slot]);
  }

  private static int push(
      Coroutine thread, int slot, @Nullable Object function, @Nullable Object[] arguments) {
    thread.ensureStack(slot + 1 + arguments.length);
    thread.set(slot, function);
    for (int i = 0; i < arguments.length; i++) {
      thread.set(slot + 1 + i, arguments[i]);
    }
    return arguments.length;
  }

  /**
   * Calls the value in a stack slot with the arguments after it. The results then occupy that slot
   * up to the top.
   *
   * @param calledByLibrary whether the caller is a library function rather than the language
   * @return the number of results
   */
  int call(Coroutine thread, int slot, int arguments, boolean calledByLibrary) {
    if (nesting + 1 >= MAX_NESTING) {
      String message = "C stack overflow";
      throw new LuaError(calledByLibrary ? message : where(1, true) + message);
    }
    nesting++;
    int count = resolveCallable(thread, slot, arguments);
    if (thread.values[slot] instanceof Closure closure) {
      Frame frame = pushFrame(thread, closure, slot, count, -1);
      frame.calledFromJava = true;
      frame.calledByLibrary = calledByLibrary;
      thread.loopNesting++;
      loop.run(thread);
      thread.loopNesting--;
    } else {
      callLibrary(thread, thread.libraryFunction(slot), slot, count, !calledByLibrary);
    }
    nesting--;
    return thread.top - slot;
  }

  /** Inserts the {@code __call} metamethod before a value that is not a function. */
  int resolveCallable(Coroutine thread, int slot, int arguments) {
    Object function = thread.get(slot);
    if (function instanceof Closure || function instanceof LibraryFunction) {
      return arguments;
    }
    LuaTable metatable = metatable(function);
    Object metamethod = metatable == null ? null : metatable.get(Metafields.CALL);
    if (metamethod instanceof Closure || metamethod instanceof LibraryFunction) {
      thread.ensureStack(slot + arguments + 2);
      thread.move(slot, slot + 1, arguments + 1);
      thread.values[slot] = metamethod;
      return arguments + 1;
    }
    throw new LuaError(
        where(1, thread.depth > 0 && thread.top != slot + 1 + arguments)
            + "attempt to call a "
            + Values.type(function)
            + " value");
  }

  /** Pushes a frame for a Lua function whose arguments follow it on the stack. */
  Frame pushFrame(Coroutine thread, Closure closure, int slot, int arguments, int expectedResults) {
    if (thread.isFull()) {
      throw new LuaError(where(1, true) + "stack overflow");
    }
    FunctionCode code = closure.code;
    int base = slot + 1;
    int varargCount = 0;
    if (code.isVararg) {
      base += arguments;
      varargCount = Math.max(0, arguments - code.parameters);
      thread.ensureStack(base + code.registers);
      for (int i = 0; i < code.parameters; i++) {
        if (i < arguments) {
          thread.move(slot + 1 + i, base + i, 1);
          thread.values[slot + 1 + i] = null;
        } else {
          thread.values[base + i] = null;
        }
      }
    } else {
      thread.ensureStack(base + code.registers);
      for (int i = arguments; i < code.parameters; i++) {
        thread.values[base + i] = null;
      }
    }
    Frame frame = thread.push();
    frame.closure = closure;
    frame.function = slot;
    frame.base = base;
    frame.pc = 0;
    frame.expectedResults = expectedResults;
    frame.varargCount = varargCount;
    frame.tailCalls = 0;
    frame.calledFromJava = false;
    frame.calledByLibrary = false;
    return frame;
  }

  /** Runs a library function. Its results then occupy its slot up to the top. */
  void callLibrary(
      Coroutine thread, LibraryFunction function, int slot, int arguments, boolean fromLua) {
    budget.chargeOverhead(LIBRARY_CALL_STEPS);
    long pendingBytes = budget.pendingBytes();
    Call call = callAtCurrentLevel().begin(thread, slot + 1, arguments, fromLua);
    function.body.run(call);
    budget.restorePendingBytes(pendingBytes);
    int resultCount = call.resultCount();
    thread.move(call.firstResult(), slot, resultCount);
    thread.top = slot + resultCount;
  }

  private Call callAtCurrentLevel() {
    while (calls.size() <= nesting) {
      calls.add(new Call(this, main));
    }
    return calls.get(nesting);
  }

  /**
   * Runs code in protected mode and returns its error, or null. The stacks are restored in either
   * case.
   */
  @Nullable LuaError protectedCall(Runnable work) {
    Coroutine thread = running;
    int depth = thread.depth;
    int loopNesting = thread.loopNesting;
    int level = nesting;
    long pendingBytes = budget.pendingBytes();
    try {
      work.run();
      return null;
    } catch (LuaError error) {
      budget.chargeOverhead((long) UNWINDING_STEPS * (1 + nesting - level));
      withPosition(error);
      thread.depth = depth;
      thread.loopNesting = loopNesting;
      nesting = level;
      budget.restorePendingBytes(pendingBytes);
      chargeForMessage(error);
      return error;
    }
  }

  /** Charges a caught error's message, which may quote a name of any length. */
  private void chargeForMessage(LuaError error) {
    if (budget.isMetered() && error.value() instanceof LuaString message) {
      budget.chargeStepsForBytes(4L * message.length());
      budget.chargeLibraryBytes(LuaString.OVERHEAD_BYTES + message.length());
    }
  }

  // ---- coroutines

  /**
   * Resumes a coroutine with arguments from a slot of the running thread's stack, and stores the
   * yielded or returned values there.
   *
   * @return the number of values
   * @throws LuaError if the coroutine cannot be resumed, or if it fails, which leaves it dead
   */
  int resume(Coroutine thread, int slot, int arguments) {
    Coroutine from = running;
    if (thread.state != Coroutine.State.SUSPENDED) {
      throw new LuaError(
          thread.state == Coroutine.State.DEAD
              ? "cannot resume dead coroutine"
              : "cannot resume non-suspended coroutine");
    }
    if (nesting >= MAX_NESTING) {
      throw new LuaError("C stack overflow");
    }
    boolean firstResume = thread.depth == 0;
    int target = thread.top;
    thread.ensureStack(target + arguments + 1);
    System.arraycopy(from.values, slot, thread.values, target, arguments);
    System.arraycopy(from.numbers, slot, thread.numbers, target, arguments);
    thread.top = target + arguments;
    int level = nesting;
    nesting++;
    from.state = Coroutine.State.NORMAL;
    thread.state = Coroutine.State.RUNNING;
    thread.resumer = from;
    running = thread;
    try {
      thread.loopNesting = 1;
      if (firstResume) {
        begin(thread, arguments);
      } else {
        loop.resumeWith(thread, target);
      }
    } catch (LuaError error) {
      budget.chargeOverhead((long) UNWINDING_STEPS * (nesting - level));
      chargeForMessage(error);
      withPosition(error);
      thread.state = Coroutine.State.DEAD;
      throw error;
    } finally {
      nesting = level;
      running = from;
      from.state = Coroutine.State.RUNNING;
      thread.resumer = null;
    }
    thread.state = thread.yielding ? Coroutine.State.SUSPENDED : Coroutine.State.DEAD;
    int start = thread.yielding ? thread.yieldBase : 0;
    int count = thread.top - start;
    thread.yielding = false;
    thread.top = start;
    from.ensureStack(slot + count);
    System.arraycopy(thread.values, start, from.values, slot, count);
    System.arraycopy(thread.numbers, start, from.numbers, slot, count);
    from.top = slot + count;
    return count;
  }

  /** Starts a coroutine. Its function is at the bottom of the stack, followed by the arguments. */
  private void begin(Coroutine thread, int arguments) {
    if (thread.values[0] instanceof Closure closure) {
      pushFrame(thread, closure, 0, arguments, -1).calledFromJava = true;
      loop.run(thread);
    } else {
      callLibrary(thread, thread.libraryFunction(0), 0, arguments, false);
    }
  }

  /** Creates a coroutine that will run this function. */
  Coroutine coroutine(Object function) {
    Coroutine created = new Coroutine(budget);
    created.values[0] = function;
    created.top = 1;
    return created;
  }

  // ---- metatables

  /** The metatable of any value, or null. */
  @Nullable LuaTable metatable(@Nullable Object value) {
    if (value instanceof LuaTable table) {
      return table.metatable();
    }
    return value instanceof LuaString ? stringMetatable : null;
  }

  @Nullable Object tostring(@Nullable Object value) {
    LuaTable metatable = metatable(value);
    Object metamethod = metatable == null ? null : metatable.get(Metafields.TOSTRING);
    if (metamethod != null) {
      return invoke(metamethod, value);
    }
    if (!(value instanceof LuaString)) {
      budget.chargeSteps(CNumberFormat.steps(value instanceof Double number ? number : 1));
      budget.chargeLibraryBytes(TOSTRING_BYTES);
    }
    return Values.tostring(value);
  }

  // ---- errors

  private LuaError withPosition(LuaError error) {
    Coroutine thread = running;
    if (thread.depth > 0) {
      Frame frame = thread.frames[thread.depth - 1];
      if (frame.closure != null) {
        FunctionCode code = frame.closure.code;
        error.raisedAt(code.source, code.line(Math.max(0, frame.pc - 1)));
      }
    }
    return error;
  }

  /**
   * Returns a caller's position followed by a colon, or an empty string if it is not a Lua
   * function.
   */
  String where(int level, boolean fromLua) {
    Coroutine thread = running;
    int remainingLevels = fromLua ? level : level - 1;
    for (int i = thread.depth - 1; i >= 0 && remainingLevels > 0; i--) {
      budget.chargeOverhead(1);
      Frame frame = thread.frames[i];
      remainingLevels--;
      if (remainingLevels == 0 && frame.closure != null) {
        FunctionCode code = frame.closure.code;
        return code.source + ":" + code.line(Math.max(0, frame.pc - 1)) + ": ";
      }
      remainingLevels -= frame.tailCalls + (frame.calledByLibrary ? 1 : 0);
    }
    return "";
  }

  LuaError badArgument(Call call, int index, String message) {
    OperandName name = call.isFromLua() ? calleeName() : null;
    int reportedIndex = index;
    if (name != null && name.kind().equals("method")) {
      reportedIndex--;
      if (reportedIndex == 0) {
        return call.error("calling '" + name.name() + "' on bad self (" + message + ")");
      }
    }
    String functionName = name == null ? "?" : name.name().toString();
    return call.error(
        "bad argument #" + reportedIndex + " to '" + functionName + "' (" + message + ")");
  }

  /** Whether the current instruction is a call that expects no results. */
  boolean runsCallStatement() {
    if (running.depth == 0) {
      return false;
    }
    Frame frame = running.frames[running.depth - 1];
    long instruction = frame.code().code[Math.max(0, frame.pc - 1)];
    return Op.opcode(instruction) == Op.CALL && Op.c(instruction) == 0;
  }

  private @Nullable OperandName calleeName() {
    Frame frame = running.frames[running.depth - 1];
    return frame.closure == null ? null : frame.closure.code.name(frame.pc - 1, 0);
  }
}
