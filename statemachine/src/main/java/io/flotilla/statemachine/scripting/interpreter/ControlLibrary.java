package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Library functions that need interpreter internals: raising and catching errors, coroutines, and
 * loading chunks at run time. Other libraries do not need this access.
 */
final class ControlLibrary {
  /** {@code next}. The generic for recognizes it and iterates without a call. */
  static final LibraryFunction.Body NEXT = ControlLibrary::next;

  /**
   * {@code coroutine.yield}. The dispatch loop exits when it meets this function, instead of
   * running it.
   */
  static final LibraryFunction.Body YIELD =
      call -> {
        throw new LuaError("attempt to yield across metamethod/C-call boundary");
      };

  private static final LuaString ERROR_IN_HANDLER = LuaString.constant("error in error handling");
  private static final LibraryFunction NEXT_OF_PAIRS = LibraryFunction.shared("next", NEXT);

  /** Maximum retained length of a chunk name since feature level 3. Lua's own limit is 60 bytes. */
  private static final int MAX_NAME_BYTES = 128;

  private static final int MAX_CHUNK_ID_LENGTH = 63;

  private static final LuaString ERR = LuaString.constant("err");

  private ControlLibrary() {}

  static Library globals() {
    return Library.ofGlobals()
        .function("next", NEXT)
        .function("pairs", ControlLibrary::pairs)
        .function("error", ControlLibrary::error)
        .function("pcall", ControlLibrary::pcall)
        .function("xpcall", ControlLibrary::xpcall)
        .function("loadstring", ControlLibrary::loadstring)
        .function("load", ControlLibrary::load);
  }

  static Library coroutines() {
    return Library.named("coroutine")
        .function("create", call -> call.push(create(call)))
        .function("resume", ControlLibrary::resume)
        .function("running", ControlLibrary::running)
        .function("status", ControlLibrary::status)
        .function("wrap", ControlLibrary::wrap)
        .function("yield", YIELD);
  }

  private static void pairs(Call call) {
    LuaTable table = call.table(1);
    call.push(NEXT_OF_PAIRS);
    call.push(table);
    call.push((Object) null);
  }

  private static void next(Call call) {
    LuaTable table = call.table(1);
    int position = table.next(table.positionOf(call.value(2)));
    if (position < 0) {
      call.push((Object) null);
    } else {
      call.push(table.keyAt(position));
      call.push(table.valueAt(position));
    }
  }

  // ---- errors

  private static void error(Call call) {
    Object value = call.value(1);
    int level = (int) call.integer(2, 1);
    LuaString message = Values.toLuaString(value);
    if (message == null || level <= 0) {
      throw new LuaError(value);
    }
    throw new LuaError(call.newBuffer(0).add(call.where(level)).add(message).toLuaString());
  }

  private static void pcall(Call call) {
    call.checkAny(1);
    call.push(true);
    LuaError error = call.interpreter().protectedCall(() -> call.callArgument(1));
    if (error != null) {
      call.clearResults();
      call.push(false);
      call.push(caught(error.value()));
    }
  }

  /**
   * The error value that {@code pcall} returns. For an error table such as redis.call raises, this
   * is its message.
   */
  private static @Nullable Object caught(@Nullable Object value) {
    return value instanceof LuaTable table && table.get(ERR) instanceof LuaString message
        ? message
        : value;
  }

  private static void xpcall(Call call) {
    call.checkAny(2);
    call.push(true);
    LuaError error = call.interpreter().protectedCall(() -> call.callWithoutArguments(1));
    if (error == null) {
      return;
    }
    call.clearResults();
    call.push(false);
    @Nullable Object[] handlerResult = new Object[1];
    LuaError handlerError =
        call.interpreter()
            .protectedCall(() -> handlerResult[0] = call.invoke(call.value(2), error.value()));
    call.push(handlerError == null ? handlerResult[0] : ERROR_IN_HANDLER);
  }

  // ---- loading chunks

  private static void loadstring(Call call) {
    LuaString text = call.string(1);
    compile(call, text, call.string(2, text));
  }

  private static void load(Call call) {
    Object reader = call.function(1);
    LuaBuffer text = call.newBuffer(64);
    while (call.invoke(reader) instanceof LuaString fragment && fragment.length() > 0) {
      text.add(fragment);
    }
    compile(call, text.toLuaString(), call.string(2, LuaString.constant("=(load)")));
  }

  private static void compile(Call call, LuaString text, LuaString name) {
    boolean metered = call.budget().isMetered();
    call.chargeSteps(text.length() * (long) Compiler.STEPS_PER_SOURCE_BYTE);
    if (metered && Compiler.isTooLong(text.bytes())) {
      call.host().metLimit(Compiler.TEXT_TOO_LONG);
      call.push((Object) null);
      call.push(LuaString.of(Compiler.TEXT_TOO_LONG));
      return;
    }
    long codeBytes = text.length() * (long) Compiler.CODE_BYTES_PER_SOURCE_BYTE;
    call.chargeBytes(
        metered ? Math.max(codeBytes, Compiler.workingBytes(text.bytes())) : codeBytes);
    // The code retains its chunk name, which is not counted as live memory.
    int nameLength = metered ? Math.min(name.length(), MAX_NAME_BYTES) : name.length();
    String source = chunkId(Ascii.text(Arrays.copyOf(name.bytes(), nameLength)));
    try {
      call.push(call.interpreter().load(Compiler.compileForInvocation(source, text.bytes())));
    } catch (LuaError error) {
      call.push((Object) null);
      call.push(error.value());
    }
  }

  /**
   * Formats a chunk name for errors: {@code =name} and {@code @file} without their prefix, anything
   * else by its first line.
   */
  private static String chunkId(String name) {
    if (name.startsWith("=") || name.startsWith("@")) {
      return name.substring(1);
    }
    int end = name.indexOf('\n');
    String line = end < 0 ? name : name.substring(0, end);
    boolean truncated = end >= 0 || line.length() > MAX_CHUNK_ID_LENGTH;
    return "[string \""
        + line.substring(0, Math.min(MAX_CHUNK_ID_LENGTH, line.length()))
        + (truncated ? "..." : "")
        + "\"]";
  }

  // ---- coroutines

  private static Coroutine create(Call call) {
    if (!(call.value(1) instanceof Closure function)) {
      throw call.badArgument(1, "Lua function expected");
    }
    return call.interpreter().coroutine(function);
  }

  private static Coroutine coroutine(Call call) {
    if (call.value(1) instanceof Coroutine coroutine) {
      return coroutine;
    }
    throw call.badArgument(1, "coroutine expected");
  }

  private static void resume(Call call) {
    Coroutine thread = coroutine(call);
    call.push(true);
    try {
      call.pushResumeResults(thread, 2);
    } catch (LuaError error) {
      call.clearResults();
      call.push(false);
      call.push(error.value());
    }
  }

  private static void running(Call call) {
    Coroutine thread = call.interpreter().running();
    call.push(thread.resumer == null ? null : thread);
  }

  private static void status(Call call) {
    call.push(coroutine(call).state.statusName);
  }

  private static void wrap(Call call) {
    Coroutine thread = create(call);
    Budget budget = call.budget();
    call.push(new LibraryFunction("wrap", budget, inner -> resumeWrapped(inner, thread), thread));
  }

  private static void resumeWrapped(Call call, Coroutine thread) {
    try {
      call.pushResumeResults(thread, 1);
    } catch (LuaError error) {
      LuaString message = Values.toLuaString(error.value());
      throw message == null
          ? error
          : new LuaError(call.newBuffer(0).add(call.where(1)).add(message).toLuaString());
    }
  }
}
