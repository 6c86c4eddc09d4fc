package io.flotilla.node.migration;

import io.flotilla.node.errands.Patience;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.proposal.LocalShards;
import io.flotilla.node.proposal.ShardReplica;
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
 * Runs a {@link SlotMover} for each shard that this node leads, while there is anything to move.
 * Any thread.
 */
public final class SlotMovers {
  private static final Logger log = LoggerFactory.getLogger(SlotMovers.class);

  /** For so long no cut-over begins after a backup has asked: its own cut takes milliseconds. */
  private static final Duration STILL = Duration.ofSeconds(1);

  /** For a look at a machine: longer than any command holds its loop. */
  private static final Duration LOOK = Duration.ofSeconds(30);

  private final MoveLinks links;
  private final Executor threads;
  private final Map<ShardReplica, Worker> workers = new ConcurrentHashMap<>();
  private volatile long stillUntilNanos = System.nanoTime();

  /** Movers on these threads, which may block, and are interrupted when the node stops. */
  public SlotMovers(MoveLinks links, Executor threads) {
    this.links = links;
    this.threads = threads;
  }

  /** Wakes the movers that may have work. Does not block; cheap while nothing moves. */
  public void wake(LocalShards shards) {
    MetadataState state = links.metadata();
    workers.keySet().retainAll(shards.shards());
    if (state.getMigrationsCount() == 0 && SlotOperations.running(state).findAny().isEmpty()) {
      return;
    }
    for (Shard shard : state.getShardsList()) {
      ShardReplica replica = shards.shard(Views.group(shard));
      if (replica != null && replica.isLeading()) {
        workers.computeIfAbsent(replica, first -> new Worker(replica, shard.getId())).wake();
      }
    }
  }

  /**
   * A backup is about to cut, which needs each slot in one shard: waits a moment for the cut-over
   * under way, and puts the next off.
   */
  public void keepStill(ShardReplica replica) {
    stillUntilNanos = System.nanoTime() + STILL.toNanos();
    Worker worker = workers.get(replica);
    if (worker != null) {
      new Patience(STILL.dividedBy(4)).until(() -> !worker.cuttingOver);
    }
  }

  private final class Worker implements MoveSource {
    private final ShardReplica replica;
    private final SlotMover mover;
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile boolean cuttingOver;

    Worker(ShardReplica replica, String shardId) {
      this.replica = replica;
      this.mover = new SlotMover(shardId, links, this);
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
        log.error("moving slots of {} has failed, and goes on", replica, e);
        rest(STILL);
      } finally {
        running.set(false);
      }
    }

    @Override
    public boolean isLeading() {
      return replica.isLeading() && !Thread.currentThread().isInterrupted();
    }

    @Override
    public <T> T look(Function<SlotMoves, T> look) {
      try {
        return replica
            .onLoop(machine -> look.apply(machine.moves()))
            .orTimeout(LOOK.toMillis(), TimeUnit.MILLISECONDS)
            .join();
      } catch (CompletionException e) {
        throw switch (e.getCause()) {
          case SlotExport.Broken broken -> broken;
          case RejectedExecutionException closed ->
              new MoveException("closed", "the replica closes");
          case TimeoutException hangs -> new MoveException("busy", "the replica does not answer");
          case null, default -> e;
        };
      }
    }

    @Override
    public void cutOver(Runnable steps) {
      new Patience(LOOK)
          .until(() -> {
            cuttingOver = true; // before the look, so that one of the two sees the other
            cuttingOver = System.nanoTime() - stillUntilNanos >= 0;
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
    public void rest(Duration time) {
      LockSupport.parkNanos(time.toNanos());
    }
  }
}
