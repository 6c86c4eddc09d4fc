package io.flotilla.statemachine.scripting.functions;

import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;
import io.flotilla.statemachine.scripting.values.LuaFunction;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code redis.register_function}, and what it has been told while a library's top level ran. */
final class Registrations {
  /** Redis says "Library" of the names of functions, too. */
  static final String BAD_NAME =
      "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

  /**
   * Of the names and descriptions in one library: they are kept, and a loop could make any amount.
   */
  private static final int MOST_TEXT_BYTES = 64 << 10;

  /** Of one library: each call of one makes all again. */
  private static final int MOST_FUNCTIONS = 1000;

  private static final int NONE = -1;
  private static final String IT = "redis.register_function";
  private static final LuaString NAME = LuaString.constant("function_name");
  private static final LuaString CALLBACK = LuaString.constant("callback");
  private static final LuaString DESCRIPTION = LuaString.constant("description");
  private static final LuaString FLAGS = LuaString.constant("flags");
  private static final List<LuaString> ARGUMENTS = List.of(NAME, CALLBACK, DESCRIPTION, FLAGS);

  private final Map<String, RegisteredFunction> functions = new LinkedHashMap<>();
  private long textBytes;
  private int count;
  private int wantedPlace = NONE;
  private @Nullable Object wanted;
  private boolean over;

  /** Runs a library's top level for the first time; its functions, checked. */
  static List<RegisteredFunction> all(Interpreter lua, FunctionCode library) {
    return List.copyOf(run(lua, library, NONE).functions.values());
  }

  /** Runs it again, with the same outcome and so without checks; one function as a Lua value. */
  static Object callback(Interpreter lua, FunctionCode library, RegisteredFunction function) {
    return Objects.requireNonNull(run(lua, library, function.place()).wanted, function.name());
  }

  private static Registrations run(Interpreter lua, FunctionCode library, int wantedPlace) {
    Registrations told = lua.state(Registrations.class, Registrations::new);
    told.wantedPlace = wantedPlace;
    lua.run(lua.load(library));
    told.over = true;
    return told;
  }

  /** Takes a name and a function, or one table of named arguments. */
  static void register(Call call) {
    Registrations told = call.state(Registrations.class, Registrations::new);
    if (told.over) {
      throw RedisLibrary.refusal(call, IT + " can only be called on FUNCTION LOAD command");
    }
    if (told.wantedPlace == NONE) {
      told.add(call, call.count() == 1 ? told.byNames(call) : told.byPlaces(call));
    } else if (told.wantedPlace == told.count) {
      told.wanted = call.count() == 1 ? call.table(1).get(CALLBACK) : call.value(2);
    }
    told.count++;
  }

  private void add(Call call, RegisteredFunction function) {
    textBytes += function.name().length() + Objects.toString(function.description(), "").length();
    if (count == MOST_FUNCTIONS || textBytes > MOST_TEXT_BYTES) {
      throw RedisLibrary.refusal(
          call,
          "a library has at most "
              + MOST_FUNCTIONS
              + " functions, with "
              + MOST_TEXT_BYTES
              + " bytes of names and descriptions");
    }
    if (!isName(function.name())) {
      throw RedisLibrary.refusal(call, BAD_NAME);
    }
    if (functions.putIfAbsent(RegisteredFunction.key(function.name()), function) != null) {
      throw RedisLibrary.refusal(call, "Function already exists in the library");
    }
  }

  /** Whether a library or a function may be called so. */
  static boolean isName(String name) {
    return name.matches("[A-Za-z0-9_]+");
  }

  private RegisteredFunction byPlaces(Call call) {
    if (call.count() != 2) {
      throw RedisLibrary.refusal(call, "wrong number of arguments to " + IT);
    }
    String name = text(call, call.value(1), "first argument");
    if (!(call.value(2) instanceof LuaFunction)) {
      throw RedisLibrary.refusal(call, "second argument to " + IT + " must be a function");
    }
    return new RegisteredFunction(name, null, EnumSet.noneOf(ScriptFlag.class), count);
  }

  private RegisteredFunction byNames(Call call) {
    if (!(call.value(1) instanceof LuaTable named)) {
      throw RedisLibrary.refusal(
          call,
          "calling "
              + IT
              + " with a single argument is only applicable to Lua table (representing named arguments).");
    }
    for (int at = named.next(-1); at >= 0; at = named.next(at)) {
      if (!ARGUMENTS.contains(named.keyAt(at))) {
        throw RedisLibrary.refusal(call, "unknown argument given to " + IT);
      }
    }
    if (named.get(NAME) == null) {
      throw RedisLibrary.refusal(call, IT + " must get a function name argument");
    }
    if (named.get(CALLBACK) == null) {
      throw RedisLibrary.refusal(call, IT + " must get a callback argument");
    }
    if (!(named.get(CALLBACK) instanceof LuaFunction)) {
      throw RedisLibrary.refusal(call, "callback argument given to " + IT + " must be a function");
    }
    Object description = named.get(DESCRIPTION);
    return new RegisteredFunction(
        text(call, named.get(NAME), "function_name argument given"),
        description == null ? null : text(call, description, "description argument given"),
        flags(call, named.get(FLAGS)),
        count);
  }

  private static String text(Call call, @Nullable Object value, String which) {
    LuaString text = Values.toText(value);
    if (text == null) {
      throw RedisLibrary.refusal(call, which + " to " + IT + " must be a string");
    }
    return text.toString();
  }

  private static Set<ScriptFlag> flags(Call call, @Nullable Object given) {
    Set<ScriptFlag> flags = EnumSet.noneOf(ScriptFlag.class);
    if (given == null) {
      return flags;
    }
    if (!(given instanceof LuaTable words)) {
      throw RedisLibrary.refusal(
          call, "flags argument to " + IT + " must be a table representing function flags");
    }
    for (int i = 1; words.get(i) != null; i++) {
      call.steps(ScriptFlag.values().length);
      ScriptFlag flag =
          words.get(i) instanceof LuaString word
              ? ScriptFlag.of(word.toString().toLowerCase(Locale.ROOT))
              : null;
      if (flag == null) {
        throw RedisLibrary.refusal(call, "unknown flag given");
      }
      flags.add(flag);
    }
    return flags;
  }
}
