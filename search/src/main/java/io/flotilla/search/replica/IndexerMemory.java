package io.flotilla.search.replica;

import io.flotilla.search.index.IndexingHeap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** The heap limits of all indexers of a node, apart from those of Lucene. Thread-safe. */
public final class IndexerMemory {
  /** Captures are short-lived, so only a few shards have a full one at a time. */
  private static final int CONCURRENT_CAPTURES = 3;

  private final IndexingHeap heap;
  private final AtomicInteger indexes = new AtomicInteger();
  private final AtomicLong dirtyBytes = new AtomicLong();

  /** Divides the memory equally between dirty keys and captures. */
  public IndexerMemory(IndexingHeap heap) {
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

  void addIndexes(int count) {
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
