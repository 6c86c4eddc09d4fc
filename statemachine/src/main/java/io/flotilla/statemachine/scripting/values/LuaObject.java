package io.flotilla.statemachine.scripting.values;

/** A value with reference identity: a table, function or coroutine. */
public interface LuaObject {
  /** An ID that is unique within this script invocation and identical on every replica. */
  int objectId();
}
