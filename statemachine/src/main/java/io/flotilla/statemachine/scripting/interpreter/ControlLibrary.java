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
 * The functions that steer the interpreter itself: errors and who catches them, coroutines, code
 * that is compiled on the way. Other libraries need none of what these know.
 */
final class ControlLibrary {
  /** {@code next}: loops over a table recognise it, and do without the call. */
  static final LibraryFunction.Body NEXT = ControlLibrary::next;

  /** {@code coroutine.yield}: the loop that calls it ends. It is never run. */
  static final LibraryFunction.Body YIELD =
      call -> {
        throw new LuaError("attempt to yield across metamethod/C-call boundary");
      };

  private static final LuaString FAILED_TWICE = LuaString.constant("error in error handling");
  private static final LibraryFunction NEXT_OF_PAIRS = LibraryFunction.shared("next", NEXT);

  /** How much of a chunk's name is kept from feature level 3 on; Lua's own limit is 60 bytes. */
  private static final int MAX_NAME_BYTES = 128;

  private static final int SHOWN_SOURCE = 63;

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
        .function("create", call -> call.give(create(call)))
        .function("resume", ControlLibrary::resume)
        .function("running", ControlLibrary::running)
        .function("status", ControlLibrary::status)
        .function("wrap", ControlLibrary::wrap)
        .function("yield", YIELD);
  }

  private static void pairs(Call call) {
    LuaTable table = call.table(1);
    call.give(NEXT_OF_PAIRS);
    call.give(table);
    call.give((Object) null);
  }

  private static void next(Call call) {
    LuaTable table = call.table(1);
    int place = table.next(table.placeOf(call.value(2)));
    if (place < 0) {
      call.give((Object) null);
    } else {
      call.give(table.keyAt(place));
      call.give(table.valueAt(place));
    }
  }

  // ---- errors

  private static void error(Call call) {
    Object value = call.value(1);
    int level = (int) call.integer(2, 1);
    LuaString words = Values.toText(value);
    if (words == null || level <= 0) {
      throw new LuaError(value);
    }
    throw new LuaError(call.text(0).add(call.where(level)).add(words).toLuaString());
  }

  private static void pcall(Call call) {
    call.any(1);
    call.give(true);
    LuaError error = call.interpreter().attempt(() -> call.forward(1));
    if (error != null) {
      call.giveNothing();
      call.give(false);
      call.give(caught(error.value()));
    }
  }

  /** What {@code pcall} shows of an error: of a table such as redis.call raises, its words. */
  private static @Nullable Object caught(@Nullable Object value) {
    return value instanceof LuaTable table && table.get(ERR) instanceof LuaString words
        ? words
        : value;
  }

  private static void xpcall(Call call) {
    call.any(2);
    call.give(true);
    LuaError error = call.interpreter().attempt(() -> call.forwardAlone(1));
    if (error == null) {
      return;
    }
    call.giveNothing();
    call.give(false);
    @Nullable Object[] answer = new Object[1];
    LuaError second =
        call.interpreter().attempt(() -> answer[0] = call.invoke(call.value(2), error.value()));
    call.give(second == null ? answer[0] : FAILED_TWICE);
  }

  // ---- code

  private static void loadstring(Call call) {
    LuaString text = call.string(1);
    compile(call, text, call.string(2, text));
  }

  private static void load(Call call) {
    Object reader = call.function(1);
    Text text = call.text(64);
    while (call.invoke(reader) instanceof LuaString piece && piece.length() > 0) {
      text.add(piece);
    }
    compile(call, text.toLuaString(), call.string(2, LuaString.constant("=(load)")));
  }

  private static void compile(Call call, LuaString text, LuaString name) {
    boolean metered = call.budget().isMetered();
    call.steps(text.length() * (long) Compiler.STEPS_A_BYTE);
    if (metered && Compiler.isTooLong(text.bytes())) {
      call.give((Object) null);
      call.give(LuaString.of(Compiler.TEXT_TOO_LONG));
      return;
    }
    long codeBytes = text.length() * (long) Compiler.BYTES_A_BYTE;
    call.bytes(metered ? Math.max(codeBytes, Compiler.workingBytes(text.bytes())) : codeBytes);
    // The code keeps its name, and no census counts that.
    int nameLength = metered ? Math.min(name.length(), MAX_NAME_BYTES) : name.length();
    String source = shown(Ascii.text(Arrays.copyOf(name.bytes(), nameLength)));
    try {
      call.give(call.interpreter().load(Compiler.compileForCall(source, text.bytes())));
    } catch (LuaError error) {
      call.give((Object) null);
      call.give(error.value());
    }
  }

  /** A chunk's name in errors: {@code =name} and {@code @file} as they are, else its first line. */
  private static String shown(String name) {
    if (name.startsWith("=") || name.startsWith("@")) {
      return name.substring(1);
    }
    int end = name.indexOf('\n');
    String line = end < 0 ? name : name.substring(0, end);
    boolean cut = end >= 0 || line.length() > SHOWN_SOURCE;
    return "[string \""
        + line.substring(0, Math.min(SHOWN_SOURCE, line.length()))
        + (cut ? "..." : "")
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
    Coroutine on = coroutine(call);
    call.give(true);
    try {
      call.giveResumed(on, 2);
    } catch (LuaError error) {
      call.giveNothing();
      call.give(false);
      call.give(error.value());
    }
  }

  private static void running(Call call) {
    Coroutine on = call.interpreter().running();
    call.give(on.resumer == null ? null : on);
  }

  private static void status(Call call) {
    call.give(coroutine(call).state.word);
  }

  private static void wrap(Call call) {
    Coroutine on = create(call);
    Budget budget = call.budget();
    call.give(new LibraryFunction("wrap", budget, inner -> resumeWrapped(inner, on), on));
  }

  private static void resumeWrapped(Call call, Coroutine on) {
    try {
      call.giveResumed(on, 1);
    } catch (LuaError error) {
      LuaString words = Values.toText(error.value());
      throw words == null
          ? error
          : new LuaError(call.text(0).add(call.where(1)).add(words).toLuaString());
    }
  }
}
