package io.flotilla.node.consensus;

import java.nio.ByteBuffer;

/**
 * The state of a {@link ReplicatedStateMachine} that can fill the heap. Its replica applies an
 * entry only if there is memory for it, and may keep the state on disk while another replica
 * catches up.
 */
public interface UnloadableState {
  /** Its counted size. Thread-safe. */
  long bytes();

  /** The memory that the last restore had filled when it ended. Called on the loop. */
  default long restoredBytes() {
    return bytes();
  }

  /** The most memory that applying this entry next can take. Called on the loop. */
  long maxApplyBytes(ByteBuffer entry);

  /**
   * Drops the state. The next call that changes it is a restore. Called on the loop.
   *
   * @param neededBytes the memory that this restore needs at least
   */
  void unload(long neededBytes);
}
