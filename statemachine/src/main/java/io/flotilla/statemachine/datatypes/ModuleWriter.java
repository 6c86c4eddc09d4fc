package io.flotilla.statemachine.datatypes;

/** Destination for a module value's RDB fields. */
public interface ModuleWriter {
  /** Writes an unsigned 64-bit integer. */
  void writeInteger(long value);

  /** Writes a double. */
  void writeDouble(double value);

  /** Starts a string. Calls of {@link #writeStringPart} must then supply exactly this length. */
  void beginString(long length);

  /** Writes the next bytes of a string. The array is not retained. */
  void writeStringPart(byte[] array, int from, int length);

  /** Writes a whole string. */
  default void writeString(byte[] bytes) {
    beginString(bytes.length);
    writeStringPart(bytes, 0, bytes.length);
  }
}
