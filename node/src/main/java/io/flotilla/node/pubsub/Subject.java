package io.flotilla.node.pubsub;

import io.flotilla.node.heap.HeapSize;

/** A channel, pattern or shard channel. */
record Subject(Topic topic, String name) {
  /** Approximate memory of the entries for one name in the tables of subscriber counts. */
  private static final long OVERHEAD_BYTES = 250;

  private static final long HEAP_BYTES = 200;

  /** Returns the memory that it is counted with, in bytes. */
  long bytes() {
    return OVERHEAD_BYTES + name.length();
  }

  /** The heap of those entries, which hold the name twice. */
  long heapBytes() {
    return HEAP_BYTES + 2 * HeapSize.ofArray(name.length());
  }
}
