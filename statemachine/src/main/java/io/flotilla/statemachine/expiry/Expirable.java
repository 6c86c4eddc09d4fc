package io.flotilla.statemachine.expiry;

/**
 * An item with an expiration time that can be stored in an {@link ExpiryHeap}. Only the heap calls
 * the setters.
 */
public interface Expirable {
  /** No expiration time. */
  long NEVER = -1;

  /** The heap index of an item that is not in a heap. */
  int NOT_IN_HEAP = -1;

  /** The expiration time in Unix milliseconds. */
  long expiresAtMillis();

  /** Sets the expiration time; called by the heap. */
  void expiresAtMillis(long millis);

  /** The index in the heap's array, or {@link #NOT_IN_HEAP}. */
  int heapIndex();

  /** Sets the heap index; called by the heap. */
  void heapIndex(int heapIndex);
}
