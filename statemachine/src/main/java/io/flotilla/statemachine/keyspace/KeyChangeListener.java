package io.flotilla.statemachine.keyspace;

/**
 * Listener for every key whose value may have changed, in order of the changes. Includes changes
 * that no event reports, such as RENAME's destination or a stream entry. Registered only while
 * clients are blocked, because it adds a call to each write.
 */
public interface KeyChangeListener {
  /** Called when a key is changed or deleted. */
  void touched(int database, byte[] key);

  /** Called when all keys of a slot are deleted. */
  void cleared(int database, int slot);

  /** Called when all keys of a database are replaced. Returns how many of them it listens for. */
  long replaced(int database);
}
