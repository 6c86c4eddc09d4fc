package io.flotilla.statemachine.scripting.functions;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.libraries.RedisLibrary;
import io.flotilla.statemachine.scripting.values.LuaFunction;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code redis.register_function} and collects the registrations made by a library's top
 * level.
 */
final class FunctionRegistrations {
  /** Redis uses "Library" in this message for function names too. */
  static final String BAD_NAME =
      "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

  /**
   * Limit on the names and descriptions of one library: they are retained, and a loop could
   * generate any amount.
   */
  private static final int MAX_TEXT_BYTES = 64 << 10;

  /** Limit per library, because each invocation recreates all of its functions. */
  private static final int MAX_FUNCTIONS = 1000;

  private static final int NONE = -1;
  private static final String REGISTER_FUNCTION = "redis.register_function";
  private static final LuaString NAME = LuaString.constant("function_name");
  private static final LuaString CALLBACK = LuaString.constant("callback");
  private static final LuaString DESCRIPTION = LuaString.constant("description");
  private static final LuaString FLAGS = LuaString.constant("flags");
  private static final List<LuaString> ARGUMENTS = List.of(NAME, CALLBACK, DESCRIPTION, FLAGS);

  private final Map<String, RegisteredFunction> functions = new LinkedHashMap<>();
  private long textBytes;
  private int count;
  private int targetIndex = NONE;
  private byte[] targetName = {};
  private @Nullable Object targetCallback;
  private boolean finished;

  /** Runs a library's top level for the first time and returns its validated functions. */
  static List<RegisteredFunction> all(Interpreter lua, FunctionCode library) {
    return List.copyOf(run(lua, library, null).functions.values());
  }

  /**
   * Reruns the top level, without validation, and returns one function as a Lua value. Returns null
   * if the top level no longer registers it, because it depends on the reported Redis version.
   */
  static @Nullable Object callback(
      Interpreter lua, FunctionCode library, RegisteredFunction function) {
    return run(lua, library, function).targetCallback;
  }

  private static FunctionRegistrations run(
      Interpreter lua, FunctionCode library, @Nullable RegisteredFunction target) {
    FunctionRegistrations registrations =
        lua.state(FunctionRegistrations.class, FunctionRegistrations::new);
    if (target != null) {
      registrations.targetIndex = target.index();
      registrations.targetName = Ascii.bytes(target.name());
    }
    lua.run(lua.load(library));
    registrations.finished = true;
    return registrations;
  }

  /** Accepts a name and a function, or one table of named arguments. */
  static void register(Call call) {
    FunctionRegistrations registrations =
        call.state(FunctionRegistrations.class, FunctionRegistrations::new);
    if (registrations.finished) {
      throw RedisLibrary.redisError(
          call, REGISTER_FUNCTION + " can only be called on FUNCTION LOAD command");
    }
    if (registrations.targetIndex == NONE) {
      registrations.add(
          call,
          call.count() == 1
              ? registrations.fromNamedArguments(call)
              : registrations.fromPositionalArguments(call));
    } else if (registrations.isTarget(call)) {
      registrations.targetCallback =
          call.count() == 1 ? call.table(1).get(CALLBACK) : call.value(2);
    }
    registrations.count++;
  }

  /** Compares names, because the order of the registrations may depend on the Redis version. */
  private boolean isTarget(Call call) {
    if (targetCallback != null || count >= MAX_FUNCTIONS) {
      return false;
    }
    Object name = call.count() == 1 ? call.table(1).get(NAME) : call.value(1);
    return name instanceof LuaString text
        ? Arrays.equals(text.bytes(), targetName)
        : count == targetIndex; // a number, which loading converted to a name
  }

  private void add(Call call, RegisteredFunction function) {
    textBytes += function.name().length() + Objects.toString(function.description(), "").length();
    if (count == MAX_FUNCTIONS || textBytes > MAX_TEXT_BYTES) {
      throw RedisLibrary.redisError(
          call,
          "a library has at most "
              + MAX_FUNCTIONS
              + " functions, with "
              + MAX_TEXT_BYTES
              + " bytes of names and descriptions");
    }
    if (!isValidName(function.name())) {
      throw RedisLibrary.redisError(call, BAD_NAME);
    }
    if (functions.putIfAbsent(RegisteredFunction.key(function.name()), function) != null) {
      throw RedisLibrary.redisError(call, "Function already exists in the library");
    }
  }

  /** Whether this is a valid library or function name. */
  static boolean isValidName(String name) {
    return name.matches("[A-Za-z0-9_]+");
  }

  private RegisteredFunction fromPositionalArguments(Call call) {
    if (call.count() != 2) {
      throw RedisLibrary.redisError(call, "wrong number of arguments to " + REGISTER_FUNCTION);
    }
    String name = text(call, call.value(1), "first argument");
    if (!(call.value(2) instanceof LuaFunction)) {
      throw RedisLibrary.redisError(
          call, "second argument to " + REGISTER_FUNCTION + " must be a function");
    }
    return new RegisteredFunction(name, null, EnumSet.noneOf(ScriptFlag.class), count);
  }

  private RegisteredFunction fromNamedArguments(Call call) {
    if (!(call.value(1) instanceof LuaTable named)) {
      throw RedisLibrary.redisError(
          call,
          "calling "
              + REGISTER_FUNCTION
              + " with a single argument is only applicable to Lua table (representing named arguments).");
    }
    for (int position = named.next(-1); position >= 0; position = named.next(position)) {
      if (!ARGUMENTS.contains(named.keyAt(position))) {
        throw RedisLibrary.redisError(call, "unknown argument given to " + REGISTER_FUNCTION);
      }
    }
    if (named.get(NAME) == null) {
      throw RedisLibrary.redisError(call, REGISTER_FUNCTION + " must get a function name argument");
    }
    if (named.get(CALLBACK) == null) {
      throw RedisLibrary.redisError(call, REGISTER_FUNCTION + " must get a callback argument");
    }
    if (!(named.get(CALLBACK) instanceof LuaFunction)) {
      throw RedisLibrary.redisError(
          call, "callback argument given to " + REGISTER_FUNCTION + " must be a function");
    }
    Object description = named.get(DESCRIPTION);
    return new RegisteredFunction(
        text(call, named.get(NAME), "function_name argument given"),
        description == null ? null : text(call, description, "description argument given"),
        flags(call, named.get(FLAGS)),
        count);
  }

  private static String text(Call call, @Nullable Object value, String argumentName) {
    LuaString text = Values.toLuaString(value);
    if (text == null) {
      throw RedisLibrary.redisError(
          call, argumentName + " to " + REGISTER_FUNCTION + " must be a string");
    }
    return text.toString();
  }

  private static Set<ScriptFlag> flags(Call call, @Nullable Object argument) {
    Set<ScriptFlag> flags = EnumSet.noneOf(ScriptFlag.class);
    if (argument == null) {
      return flags;
    }
    if (!(argument instanceof LuaTable flagNames)) {
      throw RedisLibrary.redisError(
          call,
          "flags argument to "
              + REGISTER_FUNCTION
              + " must be a table representing function flags");
    }
    for (int i = 1; flagNames.get(i) != null; i++) {
      call.chargeSteps(ScriptFlag.values().length);
      ScriptFlag flag =
          flagNames.get(i) instanceof LuaString flagName
              ? ScriptFlag.of(flagName.toString().toLowerCase(Locale.ROOT))
              : null;
      if (flag == null) {
        throw RedisLibrary.redisError(call, "unknown flag given");
      }
      flags.add(flag);
    }
    return flags;
  }
}
