package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.interpreter.LibraryFunction;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Nans;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Lua's basic library: global functions such as {@code type}, {@code tonumber} and {@code select}.
 * Those that need interpreter internals, such as {@code pcall}, are in the interpreter package.
 */
public final class BaseLibrary {
  /** Maximum number of arguments plus results of a library function. Source: observed on Redis. */
  static final int MAX_STACK_VALUES = 8000;

  private static final LuaString METATABLE = LuaString.constant("__metatable");
  private static final Map<String, LuaString> TYPES = new LinkedHashMap<>();

  static {
    for (String type : "nil boolean number string table function userdata thread".split(" ", -1)) {
      TYPES.put(type, LuaString.constant(type));
    }
  }

  private static final LuaString COLLECT = LuaString.constant("collect");
  private static final LibraryFunction IPAIRS_ITERATOR =
      LibraryFunction.shared("ipairs", BaseLibrary::ipairsNext);

  private BaseLibrary() {}

  /** Creates the library. */
  public static Library library() {
    return Library.ofGlobals()
        .value("_VERSION", LuaString.constant("Lua 5.1"))
        .function("assert", BaseLibrary::luaAssert)
        .function("collectgarbage", BaseLibrary::collectgarbage)
        .function("gcinfo", call -> call.push(0))
        .function("getmetatable", BaseLibrary::getmetatable)
        .function("ipairs", BaseLibrary::ipairs)
        .function("rawequal", BaseLibrary::rawequal)
        .function("rawget", BaseLibrary::rawget)
        .function("rawset", BaseLibrary::rawset)
        .function("select", BaseLibrary::select)
        .function("setmetatable", BaseLibrary::setmetatable)
        .function("tonumber", BaseLibrary::tonumber)
        .function("tostring", call -> call.push(call.tostring(call.checkAny(1))))
        .function("type", call -> call.push(TYPES.get(Values.type(call.checkAny(1)))))
        .function("unpack", BaseLibrary::unpack);
  }

  private static void luaAssert(Call call) {
    if (!Values.isTrue(call.checkAny(1))) {
      throw call.error(call.string(2, LuaString.constant("assertion failed!")));
    }
    for (int i = 1; i <= call.count(); i++) {
      call.push(call.value(i));
    }
  }

  /** Collects nothing: live memory is measured only when the budget requires it. */
  private static void collectgarbage(Call call) {
    String option = call.string(1, COLLECT).toString();
    switch (option) {
      case "collect", "stop", "restart", "count" -> call.push(0);
      case "step" -> call.push(false);
      case "setpause", "setstepmul" -> call.push(200);
      default -> throw call.badArgument(1, "invalid option '" + option + "'");
    }
  }

  // ---- tables

  private static void getmetatable(Call call) {
    Object protectedValue = call.metafield(call.checkAny(1), METATABLE);
    call.push(protectedValue != null ? protectedValue : call.metatable(call.value(1)));
  }

  private static void setmetatable(Call call) {
    LuaTable table = call.table(1);
    Object metatable = call.value(2);
    if (call.count() < 2 || (metatable != null && !(metatable instanceof LuaTable))) {
      throw call.badArgument(2, "nil or table expected");
    }
    if (call.metafield(table, METATABLE) != null) {
      throw call.error("cannot change a protected metatable");
    }
    call.checkWritable(table).metatable((LuaTable) metatable);
    call.push(table);
  }

  private static void rawget(Call call) {
    LuaTable table = call.table(1);
    Object key = call.checkAny(2);
    chargeForString(call, key);
    call.push(table.get(key));
  }

  private static void rawset(Call call) {
    LuaTable table = call.table(1);
    Object key = call.checkAny(2);
    Object value = call.checkAny(3);
    chargeForString(call, key);
    call.checkWritable(table).put(key, value);
    call.push(table);
  }

  private static void rawequal(Call call) {
    chargeForString(call, call.checkAny(1));
    call.push(Values.rawEqual(call.value(1), call.checkAny(2)));
  }

  private static void chargeForString(Call call, @Nullable Object key) {
    if (key instanceof LuaString text) {
      call.chargeStepsForBytes(text.length());
    }
  }

  private static void ipairs(Call call) {
    LuaTable table = call.table(1);
    call.push(IPAIRS_ITERATOR);
    call.push(table);
    call.push(0);
  }

  private static void ipairsNext(Call call) {
    LuaTable table = call.table(1);
    int next = (int) call.integer(2) + 1;
    Object value = table.get(next);
    if (value == null) {
      call.push((Object) null);
    } else {
      call.push(next);
      call.push(value);
    }
  }

  // ---- value lists

  private static void select(Call call) {
    if (call.value(1) instanceof LuaString text && text.length() > 0 && text.byteAt(0) == '#') {
      call.push(call.count() - 1);
      return;
    }
    long from = (int) call.integer(1);
    if (from < 0) {
      from = call.count() + from;
    } else if (from > call.count()) {
      from = call.count();
    }
    if (from < 1) {
      throw call.badArgument(1, "index out of range");
    }
    call.chargeSteps((call.count() - from) / 4);
    for (int i = (int) from + 1; i <= call.count(); i++) {
      call.push(call.value(i));
    }
  }

  private static void unpack(Call call) {
    LuaTable table = call.table(1);
    int from = (int) call.integer(2, 1);
    int to = call.isNil(3) ? table.length() : (int) call.integer(3);
    long count = (long) to - from + 1;
    if (count > MAX_STACK_VALUES - call.count()) {
      throw call.error("too many results to unpack");
    }
    call.chargeSteps(Math.max(0, count / 4));
    for (long i = from; i <= to; i++) {
      call.push(table.get((int) i));
    }
  }

  // ---- numbers

  private static void tonumber(Call call) {
    int base = (int) call.integer(2, 10);
    if (base == 10) {
      Object value = call.checkAny(1);
      chargeForParsing(call, value);
      Double number = Values.toNumber(value);
      if (number != null && number.isNaN() && value instanceof LuaString text) {
        boolean positive = Ascii.text(text.bytes()).strip().charAt(0) != '-';
        number = Nans.signed(number, positive, call.host().featureLevel());
      }
      call.push(number);
      return;
    }
    LuaString text = call.string(1);
    if (base < 2 || base > 36) {
      throw call.badArgument(2, "base out of range");
    }
    chargeForParsing(call, text);
    call.push(StrtoulParser.parse(text.bytes(), base));
  }

  private static void chargeForParsing(Call call, @Nullable Object value) {
    if (value instanceof LuaString text) {
      call.chargeSteps(text.length() / 8);
    }
  }
}
