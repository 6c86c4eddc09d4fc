package io.flotilla.statemachine.datatypes;

/**
 * Value of a key: one of Redis's data types as a plain data structure.
 *
 * <p>A value has no reference to its key or expiration time. It is mutable and confined to one
 * thread. No order depends on a hash table's history: clients, scripts and snapshots see insertion
 * order or a canonical order, so a replica restored from a snapshot behaves like one that replayed
 * the log.
 */
public sealed interface Value
    permits StringValue, HashValue, ListValue, SetValue, SortedSetValue, StreamValue, ModuleValue {
  /** The type, as {@code TYPE} names it. */
  DataType<?> type();

  /** Whether it is empty, so that the key must be deleted. Never true for a string or a stream. */
  boolean isEmpty();

  /** A deep copy that shares nothing mutable. */
  Value copy();

  /** The Redis encoding name that {@code OBJECT ENCODING} returns. */
  String encoding();

  /** The number of elements in a full traversal: the cost of deleting, copying or encoding it. */
  long weight();

  /**
   * The bytes of its elements, or any number above the limit if they exceed it. Fast for any value.
   */
  long bytesUpTo(long limit);

  /**
   * Estimated heap size in bytes, which maxmemory limits. Called on every change, so it reads no
   * elements. Computed from the content rather than array capacities, so all replicas agree.
   */
  long footprint();

  /** Emits all elements in order. A string is one element. */
  void emit(ElementVisitor visitor);

  /** Captures the current elements in chunks. Later changes do not affect the capture. */
  ElementChunks capture();
}
