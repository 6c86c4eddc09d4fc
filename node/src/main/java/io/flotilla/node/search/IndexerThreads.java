package io.flotilla.node.search;

import io.flotilla.search.index.IndexResources;
import io.flotilla.search.index.IndexingHeap;
import io.flotilla.search.replica.IndexScheduler;
import io.flotilla.search.replica.IndexScheduler.Lane;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The threads that update all indexes of a node, whatever their number and that of the shards. */
final class IndexerThreads implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(IndexerThreads.class);

  /** For each lane. A step also waits for its shard loop and for the disk. */
  private static final int THREADS =
      Math.clamp(Runtime.getRuntime().availableProcessors() + 1L, 3, 16);

  final IndexScheduler scheduler;
  private final IndexResources resources;

  /** Starts the threads. Lucene and the indexers each get this heap. */
  IndexerThreads(IndexingHeap heap, BooleanSupplier mergesPaused) {
    resources = new IndexResources(heap, mergesPaused);
    scheduler = new IndexScheduler(resources, heap, System::nanoTime);
    for (int i = 0; i < THREADS; i++) {
      start("flotilla-index-views-" + i, scheduler, Lane.SEARCHES);
      start("flotilla-indexer-" + i, scheduler, Lane.BACKGROUND);
    }
  }

  private static void start(String name, IndexScheduler scheduler, Lane lane) {
    Thread.ofPlatform()
        .daemon()
        .name(name)
        .start(() -> {
          try {
            while (scheduler.awaitStep(lane)) {
              scheduler.runStep(lane);
            }
          } catch (InterruptedException e) {
            log.warn("an indexer thread was interrupted and has stopped: thread={}", name);
          }
        });
  }

  /** Ends the threads after their current steps. */
  @Override
  public void close() {
    scheduler.stop();
    resources.close();
  }
}
