package io.flotilla.statemachine.scripting.values;

/** The only userdata that scripts can encounter: {@code cjson.null}, a null light userdata. */
public enum LightUserdata {
  /** C's NULL. */
  NULL
}
