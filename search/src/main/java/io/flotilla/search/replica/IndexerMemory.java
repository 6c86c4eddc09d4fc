package io.flotilla.search.replica;

import io.flotilla.search.index.IndexingHeap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** The heap limits of all indexers of a node, apart from those of Lucene. Thread-safe. */
final class IndexerMemory {
  /** Captures are short-lived, so only a few shards have a full one at a time. */
  private static final int CONCURRENT_CAPTURES = 3;

  /** The state of an index whose files are closed. */
  private static final int INDEX_BYTES = 1536;

  private final IndexingHeap heap;
  private final AtomicInteger indexes = new AtomicInteger();
  private final AtomicLong dirtyBytes = new AtomicLong();

  /** Divides the memory equally between dirty keys and captures. */
  IndexerMemory(IndexingHeap heap) {
    this.heap = heap;
  }

  long captureBytes() {
    return heap.limitBytes() / 2 / CONCURRENT_CAPTURES;
  }

  /** Half is shared and half is divided, so an index that lags cannot make the others overflow. */
  boolean hasRoomForDirtyKeys(long ownBytes) {
    long quarterBytes = heap.limitBytes() / 4;
    return dirtyBytes.get() < quarterBytes || ownBytes * indexes.get() < quarterBytes;
  }

  /** Whether dirty keys should be indexed soon, because they would overflow otherwise. */
  boolean isShortOfDirtyKeys() {
    return dirtyBytes.get() > heap.limitBytes() / 8;
  }

  void addIndexes(int count) {
    addBytes((long) count * INDEX_BYTES);
    indexes.addAndGet(count);
  }

  void addDirtyBytes(long bytes) {
    dirtyBytes.addAndGet(bytes);
    addBytes(bytes);
  }

  void addBytes(long bytes) {
    heap.usage().accept(bytes);
  }
}
