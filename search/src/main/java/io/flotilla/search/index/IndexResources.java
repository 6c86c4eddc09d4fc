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
 * among the buffers of all indexes, and one for cached files. Open indexes and their segments may
 * take twice as much as all three.
 */
public final class IndexResources implements Closeable {
  /** Lucene reports optional JVM features here. Retained because loggers are weakly referenced. */
  private static final Logger LUCENE_LOGGER = Logger.getLogger("org.apache.lucene");

  /** Bounds the time for which a flush delays searches. */
  private static final long MAX_BUFFER_BYTES = 16 << 20;

  /** The heap of an open segment, and of each of its fields, as measured. */
  private static final long SEGMENT_BYTES = 8 << 10;

  private static final long FIELD_BYTES = 800;

  /** The heap of an open index without its segments, as measured. */
  private static final long WRITER_BYTES = 16 << 10;

  /** A quarter of Linux's default for {@code vm.max_map_count}. */
  private static final int MAX_MAPPINGS = 16_384;

  /** Each has four open files. A node sets descriptors aside for these, and for its merges. */
  private static final int MAX_OPEN_SEGMENTS = 24;

  private static final int IDLE_THREAD_SECONDS = 30;

  private final IndexingHeap heap;
  private final BooleanSupplier mergesPaused;
  private final AtomicInteger accounts = new AtomicInteger();
  private final AtomicLong totalBuffered = new AtomicLong();
  private final AtomicLong totalCached = new AtomicLong();
  private final AtomicLong totalOpen = new AtomicLong();
  private final AtomicLong totalMappings = new AtomicLong();
  private final AtomicInteger openSegments = new AtomicInteger();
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
  static long segmentBytes(int fields) {
    return SEGMENT_BYTES + fields * FIELD_BYTES;
  }

  /** Whether the open indexes take too much heap, or map too many files. */
  public boolean areTooManyOpen() {
    return totalOpen.get() > 2 * heap.limitBytes() || totalMappings.get() > MAX_MAPPINGS;
  }

  /** Whether a large document could reserve this much at the moment. */
  public boolean canReserve(long bytes) {
    try (IndexingHeap.Lease lease = openLease()) {
      return bytes != DocumentCostException.UNAFFORDABLE && lease.tryAdd(bytes);
    }
  }

  IndexingHeap.Lease openLease() {
    return heap.leases().get();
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
    private long mappings;
    private boolean hasOpenSegment;

    Account() {
      accounts.incrementAndGet();
    }

    void update(long bufferedBytes, long cachedBytes, boolean isSegmentOpen) {
      if (isSegmentOpen != hasOpenSegment) {
        openSegments.addAndGet(isSegmentOpen ? 1 : -1);
        hasOpenSegment = isSegmentOpen;
      }
      totalBuffered.addAndGet(bufferedBytes - buffered);
      totalCached.addAndGet(cachedBytes - cached);
      heap.usage().accept(bufferedBytes - buffered + cachedBytes - cached);
      buffered = bufferedBytes;
      cached = cachedBytes;
    }

    void updateSegments(Overlay overlay) {
      updateOpen(WRITER_BYTES + overlay.readerBytes(), overlay.mappings());
    }

    private void updateOpen(long openBytes, long mappedFiles) {
      totalOpen.addAndGet(openBytes - open);
      totalMappings.addAndGet(mappedFiles - mappings);
      heap.usage().accept(openBytes - open);
      open = openBytes;
      mappings = mappedFiles;
    }

    boolean mustFlush() {
      return buffered > MAX_BUFFER_BYTES
          || (hasOpenSegment && openSegments.get() > MAX_OPEN_SEGMENTS)
          || (totalBuffered.get() > partBytes() && buffered > partBytes() / accounts.get());
    }

    void close() {
      update(0, 0, false);
      updateOpen(0, 0);
      accounts.decrementAndGet();
    }
  }
}
