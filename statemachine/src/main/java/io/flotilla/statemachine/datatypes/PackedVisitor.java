package io.flotilla.statemachine.datatypes;

/** Receives elements in the format of {@link PackedElement}, which is also that of a listpack. */
@FunctionalInterface
public interface PackedVisitor {
  /** Receives one element with its tag. The array is valid only during the call. */
  void packed(byte[] array, int at, int length);
}
