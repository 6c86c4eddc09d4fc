package io.flotilla.statemachine.datatypes;

/** An entry of a stream where it is stored. Valid only during the visit that shows it. */
public interface StreamEntry {
  /** The entry's id. */
  StreamId id();

  /** The number of its fields and values. */
  int elements();

  /** The packed size of its fields and values, found without copying them. */
  long bytes();

  /** Fields and values in turn, in new arrays. */
  byte[][] fieldsAndValues();
}
