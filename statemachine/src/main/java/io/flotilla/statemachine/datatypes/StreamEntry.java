package io.flotilla.statemachine.datatypes;

/** In-place view of a stream entry. Valid only during the visitor call that receives it. */
public interface StreamEntry {
  /** The entry's id. */
  StreamId id();

  /** The number of its fields and values. */
  int elements();

  /** The packed size of its fields and values, found without copying them. */
  long bytes();

  /** Alternating fields and values, in new arrays. */
  byte[][] fieldsAndValues();

  /** Visits the alternating fields and values without unpacking them. */
  void forEachPacked(PackedVisitor visitor);

  /** Whether it is the first entry of its block. */
  boolean startsBlock();

  /** Whether it has the field names that its block stores once. */
  boolean hasBlockFields();
}
