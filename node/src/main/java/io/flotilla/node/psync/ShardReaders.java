package io.flotilla.node.psync;

import com.google.protobuf.ByteString;
import io.flotilla.node.heap.ChangePadding;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.ShardPosition;
import io.flotilla.statemachine.changes.ChangeMerger;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and merges the change records of all shards, from one snapshot on. Each shard has a thread,
 * which moves to another replica when its current one fails, lags or lacks records.
 *
 * <p>A removed shard is read until that fails. Had it more records, its last slots could never
 * arrive at their next owner, so the merge stops rather than skips.
 *
 * <p>All methods need the stream's lock.
 */
final class ShardReaders implements AutoCloseable {

  private static final Logger log = LoggerFactory.getLogger(ShardReaders.class);

  /** How often a reader reconsiders its source. */
  private static final Duration REVIEW_INTERVAL = Duration.ofMillis(100);

  /** Receives the result, under the lock. */
  interface Output {
    void write(ByteString commands);

    void require(Collection<String> requirements);

    /** Ends the stream. The cause is a clause for a log line. */
    void fail(String cause);
  }

  private final StreamEnvironment environment;
  private final ShardSources sources;
  private final Lock lock;
  private final Output output;
  private final ChangeMerger merger;
  private final Reservation queues;
  private final Map<String, Shard> shards = new HashMap<>();
  private volatile boolean closed;

  /** Starts to read these shards at the indexes of their CHECK entries. */
  ShardReaders(
      StreamEnvironment environment,
      ShardSources sources,
      Lock lock,
      Output output,
      Map<Shard, Long> startIndexes) {
    this.environment = environment;
    this.sources = sources;
    this.lock = lock;
    this.output = output;
    this.merger = new ChangeMerger(output::write, ChangePadding::of);
    this.queues = environment.pool().open(MemoryUse.CHANGE_MERGES);
    startIndexes.forEach(this::start);
  }

  private void start(Shard shard, long startIndex) {
    shards.put(shard.getId(), shard);
    merger.addShard(shard.getId(), startIndex);
    environment.executor().execute(new Reader(shard, merger.receivedIndex(shard.getId())));
  }

  /** Starts to read the shards that have been added to the cluster. */
  void addNewShards() {
    for (Shard shard : environment.metadata().get().getShardsList()) {
      if (!shards.containsKey(shard.getId())) {
        start(shard, -1);
      }
    }
  }

  /** How far each shard has been read. */
  List<ShardPosition> received() {
    List<ShardPosition> positions = new ArrayList<>();
    shards.forEach((id, shard) -> positions.add(position(shard, merger.receivedIndex(id))));
    return positions;
  }

  private static ShardPosition position(Shard shard, long index) {
    return ShardPosition.newBuilder().setGroupId(shard.getGroupId()).setIndex(index).build();
  }

  /** Whether all changes up to these indexes, by shard ID, have been written. */
  boolean hasMerged(Map<String, Long> indexes) {
    for (Map.Entry<String, Long> each : indexes.entrySet()) {
      String id = each.getKey();
      boolean isMerged = shards.containsKey(id) && merger.mergedIndex(id) >= each.getValue();
      if (!isMerged && current(id).isPresent()) {
        return false;
      }
    }
    return true;
  }

  private Optional<Shard> current(String id) {
    return environment.metadata().get().getShardsList().stream()
        .filter(shard -> shard.getId().equals(id))
        .findFirst();
  }

  /** The readers notice this within half a second. */
  @Override
  public void close() {
    closed = true;
    queues.close();
  }

  private void merge(Shard shard, ChangeBatch batch) {
    lock.lock();
    try {
      if (closed) {
        return;
      }
      batch.getEntriesList().forEach(entry -> output.require(entry.getRequirementsList()));
      merger.add(shard.getId(), batch);
      long moreBytes = closed ? 0 : merger.queuedBytes() - queues.bytes();
      if (moreBytes <= 0) {
        queues.add(moreBytes);
      } else if (moreBytes > environment.pool().remainingBytes(queues.use())
          || !queues.tryAdd(moreBytes)) {
        fail("the changes that wait for another shard do not fit in the free memory");
      }
    } finally {
      lock.unlock();
    }
  }

  private void fail(String cause) {
    lock.lock();
    try {
      if (!closed) {
        output.fail(cause);
      }
    } finally {
      lock.unlock();
    }
  }

  private final class Reader implements Runnable {
    private final Shard shard;
    private long index;
    private long reviewedNanos;
    private @Nullable Node source;

    Reader(Shard shard, long index) {
      this.shard = shard;
      this.index = index;
    }

    @Override
    public void run() {
      try (Reservation memory = environment.pool().open(MemoryUse.CHANGE_MERGES)) {
        readAll(memory);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      } catch (ChangeMerger.UnmergeableException e) {
        fail(String.valueOf(e.getMessage()));
      } catch (RuntimeException e) {
        log.error("cannot merge change records: shard={}", shard.getNumber(), e);
        fail("its changes could not be merged, which is a bug");
      }
    }

    private void readAll(Reservation memory) throws InterruptedException {
      Node failed = null;
      while (!closed) {
        Node chosen = sources.choose(shard.getGroupId(), index, source, failed);
        source = chosen;
        failed = chosen == null || read(chosen, memory) ? null : chosen;
        if (chosen == null || failed != null) {
          Optional<Shard> now = current(shard.getId());
          if (now.isEmpty() && chosen == null) {
            return;
          }
          now.flatMap(each -> sources.gap(each, index))
              .ifPresent(cause ->
                  fail("changes of shard " + shard.getNumber() + " are missing: " + cause));
          Thread.sleep(REVIEW_INTERVAL);
        }
      }
    }

    /** Returns true when another source is better, and false when this one has failed. */
    private boolean read(Node node, Reservation memory) {
      try {
        environment.nodes().read(node, position(shard, index), memory, this::accept);
      } catch (CancellationException e) {
        return !Thread.currentThread().isInterrupted();
      } catch (IOException e) {
        log.debug("cannot read change records: shard={} cause={}", shard.getNumber(), e.toString());
      }
      return false;
    }

    private void accept(ChangeBatch batch) {
      merge(shard, batch);
      index = batch.getThroughIndex();
      long now = environment.nanoTime().getAsLong();
      if (closed || now - reviewedNanos >= REVIEW_INTERVAL.toNanos()) {
        reviewedNanos = now;
        Node best = sources.choose(shard.getGroupId(), index, source, null);
        if (closed || (best != null && !best.equals(source))) {
          throw new CancellationException();
        }
      }
    }
  }
}
