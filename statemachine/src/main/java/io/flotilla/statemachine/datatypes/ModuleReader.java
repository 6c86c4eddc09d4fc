package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;

/**
 * Source of a module value's RDB fields. Each method throws {@link CorruptException} if the next
 * field is missing or of another kind.
 */
public interface ModuleReader {
  /** Reads a 64-bit integer. An unsigned one of 2⁶³ or more is negative. */
  long readInteger();

  /** Reads a double, which may be NaN or infinite. */
  double readDouble();

  /** Reads a string, and reserves memory and work in proportion to its length. */
  byte[] readString();

  /**
   * Reserves memory, and proportional work, that the strings read so far do not account for. Call
   * it before allocating by a size that came from the input.
   */
  void reserve(long bytes);

  /** Reserves temporary memory for a string of this length, while the value gets a copy of it. */
  void reserveCopy(long bytes);

  /** Reserves further steps of work. */
  void work(long steps);
}
