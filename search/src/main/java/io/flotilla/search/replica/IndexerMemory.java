package io.flotilla.search.replica;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** The heap limits of all indexers of a node, apart from those of Lucene. Thread-safe. */
public final class IndexerMemory {
  /** Captures are short-lived, so only a few shards have a full one at a time. */
  private static final int CONCURRENT_CAPTURES = 3;

  private final long halfBytes;
  private final AtomicInteger indexes = new AtomicInteger();
  private final AtomicLong dirtyBytes = new AtomicLong();

  /** Divides the memory equally between dirty keys and captures. */
  public IndexerMemory(long bytes) {
    this.halfBytes = bytes / 2;
  }

  long captureBytes() {
    return halfBytes / CONCURRENT_CAPTURES;
  }

  /** Half is shared and half is divided, so an index that lags cannot make the others overflow. */
  boolean hasRoomForDirtyKeys(long ownBytes) {
    return dirtyBytes.get() < halfBytes / 2 || ownBytes * indexes.get() < halfBytes / 2;
  }

  void addIndexes(int count) {
    indexes.addAndGet(count);
  }

  void addDirtyBytes(long bytes) {
    dirtyBytes.addAndGet(bytes);
  }
}
