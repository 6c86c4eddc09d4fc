package io.flotilla.node.search;

import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.search.index.IndexResources;
import io.flotilla.search.replica.IndexerHost;
import io.flotilla.search.replica.IndexerMemory;
import io.flotilla.search.replica.ShardIndexer;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.LogEntry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the {@link ShardIndexer} of one replica. Thread-safe. */
final class IndexerThread implements IndexerHost {
  private static final Logger log = LoggerFactory.getLogger(IndexerThread.class);

  final ShardReplica replica;
  final ShardIndexer indexer;

  private final DiskGuard disk;
  private final Thread thread;

  /** Stays set while the thread polls, so that a write under load need not wake it. */
  private final AtomicBoolean signaled = new AtomicBoolean();

  private final Semaphore wakeups = new Semaphore(0);
  private volatile boolean stopping;

  IndexerThread(
      ShardReplica replica,
      Path directory,
      DiskGuard disk,
      IndexResources resources,
      IndexerMemory memory) {
    this.replica = replica;
    this.disk = disk;
    this.thread =
        Thread.ofPlatform()
            .daemon()
            .name("flotilla-indexer-" + replica.group())
            .unstarted(this::run);
    this.indexer = new ShardIndexer(directory, this, resources, memory);
  }

  void start() {
    replica.writeThrottle().engageWhile(indexer::isBacklogged);
    thread.start();
  }

  private void run() {
    try (indexer) {
      while (!stopping) {
        long waitNanos = indexer.step();
        if (waitNanos <= ShardIndexer.BATCH_NANOS || !signaled.getAndSet(false)) {
          boolean unused = wakeups.tryAcquire(waitNanos, TimeUnit.NANOSECONDS);
          wakeups.drainPermits();
        }
      }
    } catch (CancellationException | InterruptedException closed) {
      log.debug("the indexer stops with its replica: group={}", replica.group());
    }
  }

  /** Starts a step without waiting for further changes. */
  void wake() {
    wakeups.release();
  }

  /** Closes the indexes after the current step. */
  void stop() {
    stopping = true;
    wake();
  }

  boolean awaitStopped(Duration timeout) {
    try {
      return thread.join(timeout);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  @Override
  public <T> T onLoop(Function<ShardStateMachine, T> function) {
    try {
      return replica.onLoopOrHere(function::apply).join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RejectedExecutionException ? new CancellationException() : e;
    }
  }

  @Override
  public long nowMillis() {
    return replica.readersNowMillis();
  }

  @Override
  public CompletableFuture<?> advanceClock(long millis) {
    return replica.propose(timestamp -> new LogEntry.Advance(Math.max(millis, timestamp)));
  }

  @Override
  public long nanoTime() {
    return System.nanoTime();
  }

  @Override
  public long diskHeadroomBytes() {
    return disk.headroomBytes();
  }

  @Override
  public void changed() {
    if (!signaled.get() && !signaled.getAndSet(true)) {
      wake();
    }
  }

  @Override
  public void failed(String index, Throwable cause) {
    log.warn(
        "a search index has failed and will be rebuilt; its keys are unaffected: group={} index={}",
        replica.group(),
        index,
        cause);
  }
}
