package io.flotilla.search.index;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.lucene.index.MergePolicy;
import org.apache.lucene.index.MergeRateLimiter;
import org.apache.lucene.index.MergeScheduler;
import org.apache.lucene.index.MergeTrigger;
import org.apache.lucene.store.Directory;
import org.apache.lucene.store.FilterDirectory;
import org.apache.lucene.store.IOContext;
import org.apache.lucene.store.IndexOutput;
import org.apache.lucene.store.RateLimitedIndexOutput;
import org.jspecify.annotations.Nullable;

/** Runs the merges of one index on the node's shared threads. It never stalls the writer. */
final class MergeRunner extends MergeScheduler {
  /** A merge of this size takes a few milliseconds. */
  private static final long TINY_MERGE_BYTES = 1 << 20;

  private final IndexResources resources;
  private final MergePlanner planner;

  /** The thread that removes a merge runs it. */
  private final Map<MergePolicy.OneMerge, MergeSource> queued = new ConcurrentHashMap<>();

  private final AtomicInteger unfinished = new AtomicInteger();
  private volatile @Nullable Exception failure;
  private boolean isStopped;

  MergeRunner(IndexResources resources, MergePlanner planner) {
    this.resources = resources;
    this.planner = planner;
  }

  @Override
  public synchronized void merge(MergeSource source, MergeTrigger trigger) {
    while (!isStopped) {
      MergePolicy.OneMerge merge = source.getNextMerge();
      if (merge == null) {
        return;
      }
      unfinished.incrementAndGet();
      queued.put(merge, source);
      resources.mergeThreads(planner.isLong(merge)).execute(() -> run(merge));
    }
  }

  private void run(MergePolicy.OneMerge merge) {
    MergeSource source = queued.remove(merge);
    if (source == null) {
      return;
    }
    try (IndexingHeap.Lease lease = resources.openLease()) {
      long bytes = planner.largeValues.mergeBytes(merge.segments);
      if (bytes > 0 && !lease.tryAdd(bytes)) {
        merge.setAborted(); // The next maintenance plans it again.
      }
      source.merge(merge);
      merge(source, MergeTrigger.MERGE_FINISHED);
    } catch (IOException | RuntimeException e) {
      failure = e;
    } finally {
      unfinished.decrementAndGet();
    }
  }

  /** Runs the tiny merges that are queued on the calling thread. */
  void runTiny() {
    for (MergePolicy.OneMerge merge : queued.keySet()) {
      if (merge.totalBytesSize() < TINY_MERGE_BYTES && !planner.isLong(merge)) {
        run(merge);
      }
    }
  }

  /** Adds a limiter without a limit, because it ends an aborted merge at its next write. */
  @Override
  public Directory wrapForMerge(MergePolicy.OneMerge merge, Directory directory) {
    MergeRateLimiter limiter = new MergeRateLimiter(merge.getMergeProgress());
    return new FilterDirectory(directory) {
      @Override
      public IndexOutput createOutput(String name, IOContext context) throws IOException {
        return new RateLimitedIndexOutput(limiter, in.createOutput(name, context));
      }
    };
  }

  boolean isBusy() {
    return unfinished.get() > 0;
  }

  void checkFailure() throws IOException {
    if (failure != null) {
      throw new IOException("merge failed: " + failure, failure);
    }
  }

  /** Aborts the queued merges, so that closing the writer does not wait for other indexes. */
  void stop() {
    synchronized (this) {
      isStopped = true;
    }
    for (MergePolicy.OneMerge merge : queued.keySet()) {
      merge.setAborted();
      run(merge);
    }
  }
}
