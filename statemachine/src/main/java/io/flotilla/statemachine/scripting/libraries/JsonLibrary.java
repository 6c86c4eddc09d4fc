package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LibraryFunction;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.values.LightUserdata;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;

/**
 * The {@code cjson} library. Its settings last for one script invocation; in Redis they persist
 * until changed, so one script can affect another's output.
 */
public final class JsonLibrary {
  private static final List<String> OFF_ON = List.of("off", "on");
  private static final List<String> OFF_ON_NULL = List.of("off", "on", "null");

  /** The metatable field that makes a table encode as an array, even if it is empty. */
  static final LuaString ARRAY_MARK = LuaString.constant("__is_cjson_array");

  /** The configurable settings, in the form that the library's functions report. */
  static final class Settings {
    int convertsSparse;
    int sparseRatio = 2;
    int sparseSafe = 10;
    int encodeMaxDepth = 1000;
    int decodeMaxDepth = 1000;
    int numberPrecision = 14;
    int keepsBuffer = 1;

    /** 0: raise an error, 1: encode as is, 2: encode as null. */
    int encodesInvalid;

    int decodesInvalid = 1;

    /** Whether decoded arrays get a metatable with {@link JsonLibrary#ARRAY_MARK}. */
    int marksArrays;

    /** Whether this version of the library knows {@link JsonLibrary#ARRAY_MARK}. */
    final boolean hasArrayMarks;

    Settings(boolean hasArrayMarks) {
      this.hasArrayMarks = hasArrayMarks;
    }
  }

  /** A library function that uses the settings. */
  private interface Function {
    void run(Call call, Settings settings);
  }

  private static final Map<String, Function> FUNCTIONS = new LinkedHashMap<>();

  static {
    FUNCTIONS.put("encode", JsonLibrary::encode);
    FUNCTIONS.put("decode", JsonLibrary::decode);
    FUNCTIONS.put("encode_sparse_array", JsonLibrary::encodeSparseArray);
    FUNCTIONS.put(
        "encode_max_depth",
        (call, settings) -> {
          checkMaxArguments(call, 1);
          number(
              call,
              1,
              1,
              Integer.MAX_VALUE,
              settings.encodeMaxDepth,
              value -> settings.encodeMaxDepth = value);
        });
    FUNCTIONS.put(
        "decode_max_depth",
        (call, settings) -> {
          checkMaxArguments(call, 1);
          number(
              call,
              1,
              1,
              Integer.MAX_VALUE,
              settings.decodeMaxDepth,
              value -> settings.decodeMaxDepth = value);
        });
    FUNCTIONS.put(
        "encode_number_precision",
        (call, settings) -> {
          checkMaxArguments(call, 1);
          number(
              call, 1, 1, 14, settings.numberPrecision, value -> settings.numberPrecision = value);
        });
    FUNCTIONS.put(
        "encode_keep_buffer",
        (call, settings) -> {
          checkMaxArguments(call, 1);
          option(call, OFF_ON, settings.keepsBuffer, value -> settings.keepsBuffer = value);
        });
    FUNCTIONS.put(
        "encode_invalid_numbers",
        (call, settings) -> {
          checkMaxArguments(call, 1);
          option(
              call, OFF_ON_NULL, settings.encodesInvalid, value -> settings.encodesInvalid = value);
        });
    FUNCTIONS.put(
        "decode_invalid_numbers",
        (call, settings) -> {
          checkMaxArguments(call, 1);
          option(call, OFF_ON, settings.decodesInvalid, value -> settings.decodesInvalid = value);
        });
    FUNCTIONS.put("new", (call, settings) -> newInstance(call, settings.hasArrayMarks));
  }

  private JsonLibrary() {}

  private static Map<String, Function> functions(boolean hasArrayMarks) {
    Map<String, Function> functions = new LinkedHashMap<>(FUNCTIONS);
    if (hasArrayMarks) {
      functions.put(
          "decode_array_with_array_mt",
          (call, settings) -> {
            checkMaxArguments(call, 1);
            option(call, OFF_ON, settings.marksArrays, value -> settings.marksArrays = value);
          });
    }
    return functions;
  }

  /** Creates the library, with or without Redis 8's {@link #ARRAY_MARK}. */
  static Library library(boolean hasArrayMarks) {
    Library library =
        Library.named("cjson")
            .value("null", LightUserdata.NULL)
            .value("_NAME", LuaString.constant("cjson"))
            .value("_VERSION", LuaString.constant("2.1.0"));
    functions(hasArrayMarks)
        .forEach((name, function) ->
            library.function(
                name,
                call ->
                    function.run(
                        call, call.state(Settings.class, () -> new Settings(hasArrayMarks)))));
    return library;
  }

  /** Implements {@code cjson.new}: the same functions with separate settings. */
  private static void newInstance(Call call, boolean hasArrayMarks) {
    Settings settings = new Settings(hasArrayMarks);
    Map<String, Function> functions = functions(hasArrayMarks);
    LuaTable table = call.newTable(0, functions.size() + 1);
    functions.forEach((name, function) ->
        table.put(
            LuaString.of(name),
            new LibraryFunction(name, call.budget(), each -> function.run(each, settings))));
    table.put(LuaString.of("null"), LightUserdata.NULL);
    call.push(table);
  }

  private static void requireOneArgument(Call call) {
    if (call.count() != 1) {
      throw call.badArgument(1, "expected 1 argument");
    }
  }

  private static void encode(Call call, Settings settings) {
    requireOneArgument(call);
    LuaBuffer buffer = call.newBuffer(64);
    new JsonWriter(call, settings, buffer).write(call.value(1));
    call.push(buffer);
  }

  private static void decode(Call call, Settings settings) {
    requireOneArgument(call);
    call.push(new JsonReader(call, settings, call.string(1).bytes()).read());
  }

  // ---------------------------------------------------------------- settings

  private static void encodeSparseArray(Call call, Settings settings) {
    checkMaxArguments(call, 3);
    option(call, OFF_ON, settings.convertsSparse, value -> settings.convertsSparse = value);
    number(
        call, 2, 0, Integer.MAX_VALUE, settings.sparseRatio, value -> settings.sparseRatio = value);
    number(
        call, 3, 0, Integer.MAX_VALUE, settings.sparseSafe, value -> settings.sparseSafe = value);
  }

  private static void checkMaxArguments(Call call, int arguments) {
    if (call.count() > arguments) {
      throw call.badArgument(arguments + 1, "found too many arguments");
    }
  }

  /** Sets an integer setting if an argument is given, and pushes its current value. */
  private static void number(
      Call call, int index, int min, int max, int current, IntConsumer setting) {
    int value = current;
    if (!call.isNil(index)) {
      value = (int) call.integer(index);
      if (value < min || value > max) {
        throw call.badArgument(1, "expected integer between " + min + " and " + max);
      }
      setting.accept(value);
    }
    call.push(value);
  }

  /**
   * Sets an enumerated setting if an option name or boolean is given, and pushes its current value.
   */
  private static void option(Call call, List<String> options, int current, IntConsumer setting) {
    int value = current;
    if (call.value(1) instanceof Boolean bool) {
      value = bool ? 1 : 0;
    } else if (!call.isNil(1)) {
      String name = call.string(1).toString();
      value = options.indexOf(name);
      if (value < 0) {
        throw call.badArgument(1, "invalid option '" + name + "'");
      }
    }
    setting.accept(value);
    call.push(value > 1 ? LuaString.of(options.get(value)) : (Object) (value == 1));
  }

  /** Whether the number is NaN or infinite, which JSON cannot represent. */
  static boolean isInvalid(double number) {
    return Double.isNaN(number) || Double.isInfinite(number);
  }

  /** The error message for a value that cannot be encoded. */
  static String serializeError(Object value, String reason) {
    return "Cannot serialise " + Values.type(value) + ": " + reason;
  }
}
