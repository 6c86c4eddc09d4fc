package io.flotilla.node.migration;

import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.apply.SlotMoves;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link SlotMover} for each shard that this node leads, while there are slots to move.
 * Thread-safe.
 */
public final class SlotMovers {
  private static final Logger log = LoggerFactory.getLogger(SlotMovers.class);

  /**
   * How long cut-overs are postponed after a backup's request; taking its snapshot needs only
   * milliseconds.
   */
  private static final Duration BACKUP_PAUSE = Duration.ofSeconds(1);

  /** Timeout of a state machine read; longer than any command blocks its shard loop. */
  private static final Duration READ_TIMEOUT = Duration.ofSeconds(30);

  private final MigrationRpc rpc;
  private final Executor threads;
  private final Map<ShardReplica, Worker> workers = new ConcurrentHashMap<>();
  private volatile long pausedUntilNanos = System.nanoTime();

  /** Creates movers that run on these threads, which may block and are interrupted at shutdown. */
  public SlotMovers(MigrationRpc rpc, Executor threads) {
    this.rpc = rpc;
    this.threads = threads;
  }

  /** Wakes the movers that may have work. Does not block; cheap while nothing moves. */
  public void wake(LocalShards shards) {
    MetadataState state = rpc.metadata();
    workers.keySet().retainAll(shards.shards());
    if (state.getMigrationsCount() == 0 && SlotOperations.running(state).findAny().isEmpty()) {
      return;
    }
    for (Shard shard : state.getShardsList()) {
      ShardReplica replica = shards.shard(ClusterViewBuilder.group(shard));
      if (replica != null && replica.isLeading()) {
        workers.computeIfAbsent(replica, first -> new Worker(replica, shard.getId())).wake();
      }
    }
  }

  /**
   * Called before a backup snapshot, which needs each slot to be in exactly one shard. Waits
   * briefly for an in-flight cut-over and postpones the next.
   */
  public void pauseCutOvers(ShardReplica replica) {
    pausedUntilNanos = System.nanoTime() + BACKUP_PAUSE.toNanos();
    Worker worker = workers.get(replica);
    if (worker != null) {
      new RetryBudget(BACKUP_PAUSE.dividedBy(4)).retryUntil(() -> !worker.cuttingOver);
    }
  }

  private final class Worker implements MoveSource {
    private final ShardReplica replica;
    private final SlotMover mover;
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile boolean cuttingOver;

    Worker(ShardReplica replica, String shardId) {
      this.replica = replica;
      this.mover = new SlotMover(shardId, rpc, this);
    }

    void wake() {
      if (running.compareAndSet(false, true)) {
        try {
          threads.execute(this::work);
        } catch (RejectedExecutionException stopping) {
          running.set(false);
        }
      }
    }

    private void work() {
      try {
        boolean more = true;
        while (more) {
          more = mover.advance();
        }
      } catch (RuntimeException e) {
        log.error("slot migration failed unexpectedly, retrying: source={}", replica, e);
        sleep(BACKUP_PAUSE);
      } finally {
        running.set(false);
      }
    }

    @Override
    public boolean isLeading() {
      return replica.isLeading() && !Thread.currentThread().isInterrupted();
    }

    @Override
    public <T> T read(Function<SlotMoves, T> reader) {
      try {
        return replica
            .onLoop(machine -> reader.apply(machine.moves()))
            .orTimeout(READ_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .join();
      } catch (CompletionException e) {
        throw switch (e.getCause()) {
          case SlotExport.ExportFailedException broken -> broken;
          case RejectedExecutionException closed ->
              new MoveException("closed", "the source shard's replica is closing");
          case TimeoutException timeout ->
              new MoveException("busy", "the source shard's replica is not responding");
          case null, default -> e;
        };
      }
    }

    @Override
    public void cutOver(Runnable steps) {
      new RetryBudget(READ_TIMEOUT)
          .retryUntil(() -> {
            cuttingOver = true; // set before the check, so that at least one side sees the other
            cuttingOver = System.nanoTime() - pausedUntilNanos >= 0;
            return cuttingOver;
          });
      try {
        steps.run();
      } finally {
        cuttingOver = false;
      }
    }

    @Override
    public long nowMillis() {
      return System.currentTimeMillis();
    }

    @Override
    public void sleep(Duration time) {
      LockSupport.parkNanos(time.toNanos());
    }
  }
}
