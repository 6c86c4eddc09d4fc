package io.flotilla.statemachine.scripting.compiler;

/**
 * Memory charged for a chunk's code to the invocation that compiled it, while any of its functions
 * is reachable. Cached scripts shared between invocations are free.
 */
public final class ChunkCost {
  private final long bytes;
  private int markEpoch;

  ChunkCost(long bytes) {
    this.bytes = bytes;
  }

  /**
   * Returns the size in bytes on the first call for this mark epoch (a positive number), and 0 on
   * later calls.
   */
  public long markAndSize(int epoch) {
    if (bytes == 0 || markEpoch == epoch) {
      return 0;
    }
    markEpoch = epoch;
    return bytes;
  }
}
