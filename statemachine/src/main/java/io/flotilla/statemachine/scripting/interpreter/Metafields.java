package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.scripting.values.LuaString;

/** The metatable keys of the metamethods that Lua defines. */
final class Metafields {
  static final LuaString ADD = LuaString.constant("__add");
  static final LuaString SUB = LuaString.constant("__sub");
  static final LuaString MUL = LuaString.constant("__mul");
  static final LuaString DIV = LuaString.constant("__div");
  static final LuaString MOD = LuaString.constant("__mod");
  static final LuaString POW = LuaString.constant("__pow");
  static final LuaString UNM = LuaString.constant("__unm");
  static final LuaString CONCAT = LuaString.constant("__concat");
  static final LuaString EQ = LuaString.constant("__eq");
  static final LuaString LT = LuaString.constant("__lt");
  static final LuaString LE = LuaString.constant("__le");
  static final LuaString INDEX = LuaString.constant("__index");
  static final LuaString NEWINDEX = LuaString.constant("__newindex");
  static final LuaString CALL = LuaString.constant("__call");
  static final LuaString TOSTRING = LuaString.constant("__tostring");

  private Metafields() {}
}
