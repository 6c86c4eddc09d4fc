package io.flotilla.search.schema;

/** The type of an indexed field. */
public enum FieldType {
  TAG,
  NUMERIC,
  TEXT,
  GEO,
  VECTOR
}
