package io.flotilla.search.index;

import java.io.Closeable;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * The heap and the merge threads that all indexes of a node share. Thread-safe.
 *
 * <p>The heap has three equal parts: one for the buffers of any index, one that is divided evenly
 * among the buffers of all indexes, and one for cached files. Open segments come on top of that;
 * once they take as much as all three, small indexes keep few of them.
 */
public final class IndexResources implements Closeable {
  /** Lucene reports optional JVM features here. Retained because loggers are weakly referenced. */
  private static final Logger LUCENE_LOGGER = Logger.getLogger("org.apache.lucene");

  /** Bounds the time for which a flush delays searches. */
  private static final long MAX_BUFFER_BYTES = 16 << 20;

  /** The heap of an open segment, and of each of its fields, as measured. */
  private static final long SEGMENT_BYTES = 8 << 10;

  private static final long FIELD_BYTES = 800;

  private static final int IDLE_THREAD_SECONDS = 30;

  /** Held while a large value is indexed, which needs several times its size beyond the budget. */
  final Object largeValueLock = new Object();

  private final IndexingHeap heap;
  private final BooleanSupplier mergesPaused;
  private final AtomicInteger accounts = new AtomicInteger();
  private final AtomicLong totalBuffered = new AtomicLong();
  private final AtomicLong totalCached = new AtomicLong();
  private final AtomicLong totalOpen = new AtomicLong();
  private final ExecutorService shortMerges = threads("search-merge-");
  private final ExecutorService longMerges = threads("search-long-merge-");

  /** Creates the resources. Threads start on demand, and a pause stops only large merges. */
  public IndexResources(IndexingHeap heap, BooleanSupplier mergesPaused) {
    LUCENE_LOGGER.setLevel(Level.OFF);
    this.heap = heap;
    this.mergesPaused = mergesPaused;
  }

  private static ExecutorService threads(String name) {
    int count = Math.clamp(Runtime.getRuntime().availableProcessors() / 4, 1, 4);
    // The queue has less than one task per segment.
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            count,
            count,
            IDLE_THREAD_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().daemon().name(name, 0).factory(),
            new ThreadPoolExecutor.DiscardPolicy());
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /** The heap of an open segment with this many fields. */
  public static long segmentBytes(int fields) {
    return SEGMENT_BYTES + fields * FIELD_BYTES;
  }

  long heapBytes() {
    return heap.maxBytes();
  }

  private long partBytes() {
    return heap.limitBytes() / 3;
  }

  boolean areMergesPaused() {
    return mergesPaused.getAsBoolean();
  }

  /** Long merges have their own threads, so that small segments do not pile up behind them. */
  Executor mergeThreads(boolean isLong) {
    return isLong ? longMerges : shortMerges;
  }

  boolean mayCacheFiles() {
    return totalCached.get() < partBytes();
  }

  /** Accepts no further merges. Closing an index aborts its own. */
  @Override
  public void close() {
    shortMerges.shutdown();
    longMerges.shutdown();
  }

  /** The heap that one index uses. */
  final class Account {
    private long buffered;
    private long cached;
    private long open;

    Account() {
      accounts.incrementAndGet();
    }

    void update(long bufferedBytes, long cachedBytes) {
      totalBuffered.addAndGet(bufferedBytes - buffered);
      totalCached.addAndGet(cachedBytes - cached);
      heap.usage().accept(bufferedBytes - buffered + cachedBytes - cached);
      buffered = bufferedBytes;
      cached = cachedBytes;
    }

    void updateSegments(long openBytes) {
      totalOpen.addAndGet(openBytes - open);
      heap.usage().accept(openBytes - open);
      open = openBytes;
    }

    boolean areSegmentsOverLimit() {
      return totalOpen.get() > heap.limitBytes();
    }

    boolean mustFlush() {
      return buffered > MAX_BUFFER_BYTES
          || (totalBuffered.get() > partBytes() && buffered > partBytes() / accounts.get());
    }

    void close() {
      update(0, 0);
      updateSegments(0);
      accounts.decrementAndGet();
    }
  }
}
