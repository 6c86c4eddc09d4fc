package io.flotilla.statemachine.datatypes;

import java.util.List;

/**
 * Data type of a value, named as {@code TYPE} reports it.
 *
 * @param <T> the structure that holds such a value
 */
public final class DataType<T extends Value> {
  /** Byte strings, also read as integers, floats and bitmaps. */
  public static final DataType<StringValue> STRING = new DataType<>("string", StringValue.class);

  /** Field-value pairs. */
  public static final DataType<HashValue> HASH = new DataType<>("hash", HashValue.class);

  /** Elements in the order in which they were pushed. */
  public static final DataType<ListValue> LIST = new DataType<>("list", ListValue.class);

  /** Distinct members. */
  public static final DataType<SetValue> SET = new DataType<>("set", SetValue.class);

  /** Distinct members ordered by score. */
  public static final DataType<SortedSetValue> SORTED_SET =
      new DataType<>("zset", SortedSetValue.class);

  /** Field-value entries ordered by ID, and their consumer groups. */
  public static final DataType<StreamValue> STREAM = new DataType<>("stream", StreamValue.class);

  /** Every type that is not a {@link ModuleType}. */
  public static final List<DataType<?>> CORE = List.of(STRING, HASH, LIST, SET, SORTED_SET, STREAM);

  private final String name;
  private final Class<T> structure;

  private DataType(String name, Class<T> structure) {
    this.name = name;
    this.structure = structure;
  }

  /** Creates the type of a module's values. Its name is the nine characters of its RDB ID. */
  public static <T extends ModuleValue> DataType<T> ofModule(String name, Class<T> structure) {
    if (!name.matches("[\\w-]{9}")) {
      throw new IllegalArgumentException("invalid module type name " + name);
    }
    return new DataType<>(name, structure);
  }

  /** The name that {@code TYPE} returns. */
  @Override
  public String toString() {
    return name;
  }

  /** Whether a value is of this type. */
  public boolean holds(Value value) {
    return structure.isInstance(value);
  }

  /** Casts the value to this type's structure. The caller must have checked {@link #holds}. */
  public T cast(Value value) {
    return structure.cast(value);
  }
}
