package io.flotilla.statemachine.datatypes;

/**
 * Value of a type that Redis implements in a module, such as a JSON document or a Bloom filter.
 *
 * <p>{@link #emit} and {@link #capture} define the snapshot encoding, which {@link
 * ModuleType#decode} reads. Both must produce the same bytes, from the content alone, and the bytes
 * must delimit themselves. {@link ElementVisitor#stringChunk} writes bytes as they are, {@link
 * ElementVisitor#element} precedes them with their length, and {@link ElementVisitor#score} writes
 * the eight bytes of a double. A chunk of a capture should hold at most 64 KiB, or one element.
 */
public non-sealed interface ModuleValue extends Value {
  /** The type's definition. */
  ModuleType moduleType();

  /** Writes the RDB fields of version {@link ModuleType#rdbVersion}, without changing the value. */
  void writeRdb(ModuleWriter out);

  /**
   * Writes the fields by which a copy is compared with its original, which another server may have
   * serialized. They must omit whatever a faithful copy may change.
   */
  void writeFingerprint(ModuleWriter out);

  /**
   * The size of the pages that the value changes in place. While a capture or a copy shares them,
   * one command with short arguments may copy them all.
   */
  default long pagedBytes() {
    return 0;
  }

  @Override
  default DataType<?> type() {
    return moduleType().dataType();
  }

  /** Only a command deletes a module value. */
  @Override
  default boolean isEmpty() {
    return false;
  }

  @Override
  default String encoding() {
    return "raw";
  }
}
