package io.flotilla.statemachine.keyspace;

import java.io.UncheckedIOException;
import java.util.function.BiConsumer;

/**
 * Holds the part of an {@link UndoRecord} that has left the heap. Adding never fails; the methods
 * that read throw {@link UncheckedIOException} if anything was lost.
 */
public interface UndoSpill {
  /** Adds the name of a key that has been changed or created. */
  void addName(Keyspace keyspace, byte[] key);

  /** Adds the earlier state of a key, without retaining its value. */
  void addState(Keyspace keyspace, SavedKey state);

  /** Removes and visits all names. */
  void takeNames(BiConsumer<Keyspace, byte[]> visitor);

  /** Removes and visits all states, in the order in which they were added. */
  void takeStates(BiConsumer<Keyspace, SavedKey> visitor);

  /** Discards the content. */
  void close();
}
