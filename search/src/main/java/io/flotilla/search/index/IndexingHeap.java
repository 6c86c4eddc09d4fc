package io.flotilla.search.index;

import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The heap that a node grants to a part of its indexing. Its functions are thread-safe.
 *
 * @param maxBytes the most that it ever grants to buffers and caches
 * @param available what it can grant to them at the moment
 * @param usage receives each change in the bytes that they use
 * @param leases opens an empty reservation for a large document, beyond those limits
 */
public record IndexingHeap(
    long maxBytes, LongSupplier available, LongConsumer usage, Supplier<Lease> leases) {
  /** A reservation, which grows if the condition accepts further bytes. */
  public record Lease(LongPredicate grow, Runnable release) implements AutoCloseable {
    boolean tryAdd(long bytes) {
      return grow.test(bytes);
    }

    @Override
    public void close() {
      release.run();
    }
  }

  /** A constant limit, and none for large documents. */
  public static IndexingHeap of(long bytes) {
    return new IndexingHeap(
        bytes, () -> bytes, delta -> {}, () -> new Lease(any -> true, () -> {}));
  }

  /** The current limit. */
  public long limitBytes() {
    return Math.min(maxBytes, available.getAsLong());
  }
}
