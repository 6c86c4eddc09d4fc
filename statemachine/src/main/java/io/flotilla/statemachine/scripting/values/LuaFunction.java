package io.flotilla.statemachine.scripting.values;

/** A function value, implemented either in Lua or in Java by a library. */
public abstract class LuaFunction implements LuaObject {
  private final int objectId;

  /** Creates a function with an ID from {@link Budget#nextObjectId}. */
  protected LuaFunction(int objectId) {
    this.objectId = objectId;
  }

  @Override
  public final int objectId() {
    return objectId;
  }
}
