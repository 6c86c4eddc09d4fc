package io.flotilla.node.raft.storage;

import java.util.ArrayDeque;
import java.util.Deque;

/** Reusable byte arrays, which the collector promotes only once. Thread-safe. */
final class BlockPool {
  /** Far below the size at which G1 gives an array its own region. */
  static final int BLOCK_BYTES = 64 << 10;

  private final Deque<byte[]> free = new ArrayDeque<>();
  private final long maxFreeBlocks;

  BlockPool(long maxFreeBytes) {
    this.maxFreeBlocks = maxFreeBytes / BLOCK_BYTES;
  }

  /** Returns a block with arbitrary content. */
  synchronized byte[] take() {
    return free.isEmpty() ? new byte[BLOCK_BYTES] : free.pop();
  }

  synchronized void release(byte[] block) {
    if (free.size() < maxFreeBlocks) {
      free.push(block);
    }
  }
}
