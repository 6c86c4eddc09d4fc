package io.flotilla.statemachine.datatypes;

/**
 * Receives a value's elements in order: members, list elements, or fields each followed by its
 * value. Used to build digests and snapshots.
 *
 * <p>Bytes are passed without copying and must not be modified. They are valid only during the
 * call, except that bytes from a capture ({@link ElementChunks}) stay valid unless they are passed
 * to {@link #stringChunk}.
 */
public interface ElementVisitor {
  /** Receives an element of {@code length} bytes starting at {@code from}. */
  void element(byte[] array, int from, int length);

  /** Receives the score of the preceding member. */
  void score(double score);

  /** Receives the next bytes of a string. */
  void stringChunk(byte[] array, int from, int length);
}
