package io.flotilla.node.search;

import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.search.replica.IndexScheduler;
import io.flotilla.search.replica.IndexerHost;
import io.flotilla.search.replica.ShardIndexer;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.LogEntry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Connects a local replica with its {@link ShardIndexer}. Thread-safe. */
final class IndexedReplica implements IndexerHost {
  private static final Logger log = LoggerFactory.getLogger(IndexedReplica.class);

  final ShardReplica replica;
  final ShardIndexer indexer;

  private final DiskGuard disk;
  private final LogThrottle postponedLog = new LogThrottle(Duration.ofMinutes(1));

  IndexedReplica(ShardReplica replica, Path directory, DiskGuard disk, IndexScheduler scheduler) {
    this.replica = replica;
    this.disk = disk;
    this.indexer = new ShardIndexer(directory, this, scheduler);
    replica.writeThrottle().engageWhile(indexer::isBacklogged);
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
  public CompletableFuture<?> advanceClock() {
    return replica.propose(LogEntry.Advance::new);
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
  public void postponed(String index) {
    if (postponedLog.isDue(nanoTime())) {
      log.warn(
          "a large document waits for free heap, and this replica cannot serve searches of its"
              + " index meanwhile: group={} index={}",
          replica.group(),
          index);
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
