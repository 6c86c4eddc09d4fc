package io.flotilla.search.index;

import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * The heap that a node grants to a part of its indexing. Its functions are thread-safe.
 *
 * @param maxBytes the most that it ever grants
 * @param available what it can grant at the moment
 * @param usage receives each change in the bytes that are used
 */
public record IndexingHeap(long maxBytes, LongSupplier available, LongConsumer usage) {
  /** A constant limit. */
  public static IndexingHeap of(long bytes) {
    return new IndexingHeap(bytes, () -> bytes, delta -> {});
  }

  /** The current limit. */
  public long limitBytes() {
    return Math.min(maxBytes, available.getAsLong());
  }
}
