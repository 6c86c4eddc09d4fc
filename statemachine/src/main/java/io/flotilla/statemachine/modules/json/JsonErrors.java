package io.flotilla.statemachine.modules.json;

import io.flotilla.statemachine.reply.Reply;

/** Redis's errors for the JSON commands, with its spelling. */
final class JsonErrors {
  static final Reply.Error WRONG_KEY_TYPE = new Reply.Error("Existing key has wrong Redis type");
  static final Reply.Error NO_KEY =
      new Reply.Error("ERR could not perform this operation on a key that doesn't exist");
  static final Reply.Error NO_PATH = new Reply.Error("ERR Path does not exist");
  static final Reply.Error NO_ARRAY = new Reply.Error("ERR Path does not exist or not an array");
  static final Reply.Error NO_OBJECT = new Reply.Error("ERR Path does not exist or not an object");
  static final Reply.Error NO_STRING = new Reply.Error("ERR Path does not exist or not a string");
  static final Reply.Error NO_BOOLEAN = new Reply.Error("ERR Path does not exist or not a bool");
  static final Reply.Error NO_NUMBER =
      new Reply.Error("ERR Path does not exist or does not contains a number");
  static final Reply.Error NOT_AN_ARRAY = wrongType("array");
  static final Reply.Error NOT_AN_OBJECT = wrongType("object");
  static final Reply.Error NOT_A_STRING = wrongType("string");

  private JsonErrors() {}

  private static Reply.Error wrongType(String expected) {
    return new Reply.Error("WRONGTYPE wrong type of path value - expected " + expected);
  }
}
