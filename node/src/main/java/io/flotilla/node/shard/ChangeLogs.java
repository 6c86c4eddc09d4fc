package io.flotilla.node.shard;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.ChangePadding;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.changes.Change;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordChangesResponse;
import io.flotilla.proto.nodes.RecordedShard;
import io.flotilla.proto.nodes.ShardPosition;
import io.flotilla.statemachine.changes.ChangeRecorder;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * The recent change records of this node's replicas, for the streams of Redis replicas.
 *
 * <p>While any stream has a lease here, every replica records the entries that it applies, so that
 * a stream can continue at any of them. A record stays until each stream has reported it as
 * received. If memory is short, the oldest records go first, and a reader that needs them is
 * refused: a replica never waits for a reader.
 *
 * <p>Thread-safe.
 */
public final class ChangeLogs {

  /** Outlasts the pauses of a live node, and limits the records that are kept for a dead one. */
  static final Duration LEASE = Duration.ofSeconds(20);

  /** The memory of an entry's records, and of each change, beyond their encoded size. */
  private static final int OBJECT_BYTES = 160;

  /** A batch ends with the entry that takes it to this size. */
  private static final int BATCH_BYTES = 1 << 20;

  private record Lease(long expiresNanos, Map<String, Long> received) {}

  private final ReentrantLock lock = new ReentrantLock();
  private final Map<String, Lease> leases = new HashMap<>();
  private final Map<String, Log> logs = new HashMap<>();
  private final MemoryPool pool;
  private final Reservation memory;
  private final LongSupplier nanoTime;
  private volatile int logCount = 1;

  public ChangeLogs(MemoryPool pool, LongSupplier nanoTime) {
    this.pool = pool;
    this.memory = pool.open(MemoryUse.CHANGE_RECORDS);
    this.nanoTime = nanoTime;
  }

  /** Starts the log of a replica that has applied nothing yet. */
  Log open(GroupId group) {
    lock.lock();
    try {
      Log log = new Log(group);
      Log previous = logs.put(group.toString(), log);
      if (previous != null) {
        previous.dropThrough(previous.appliedIndex);
      }
      trim();
      return log;
    } finally {
      lock.unlock();
    }
  }

  /** Starts, renews or ends a stream's lease, and describes the logs. */
  public RecordChangesResponse renew(RecordChangesRequest request, Predicate<GroupId> leads) {
    Map<String, Long> received = new HashMap<>();
    request.getReceivedList().forEach(each -> received.put(each.getGroupId(), each.getIndex()));
    lock.lock();
    try {
      leases.put(
          request.getReplicationId(),
          new Lease(nanoTime.getAsLong() + (request.getEnded() ? 0 : LEASE.toNanos()), received));
      trim();
      RecordChangesResponse.Builder response = RecordChangesResponse.newBuilder();
      logs.forEach((group, log) ->
          response.addShards(
              RecordedShard.newBuilder()
                  .setGroupId(group)
                  .setAfterIndex(log.afterIndex)
                  .setAppliedIndex(log.appliedIndex)
                  .setLeading(leads.test(log.group))
                  .setLoss(log.loss)));
      return response.build();
    } finally {
      lock.unlock();
    }
  }

  /** Drops expired leases, and the records that no lease needs. Called periodically. */
  public void trim() {
    lock.lock();
    try {
      long now = nanoTime.getAsLong();
      leases.values().removeIf(lease -> now - lease.expiresNanos >= 0);
      logs.forEach((group, log) -> {
        log.neededAfterIndex = Long.MAX_VALUE;
        for (Lease lease : leases.values()) {
          // A stream that has started to read learns of a new shard within a lease.
          boolean mayStartReading =
              lease.received.isEmpty() || !log.closed || now - log.closedNanos < LEASE.toNanos();
          log.neededAfterIndex =
              Math.min(
                  log.neededAfterIndex,
                  lease.received.getOrDefault(group, mayStartReading ? -1L : Long.MAX_VALUE));
        }
        log.dropThrough(Math.min(log.neededAfterIndex, log.appliedIndex));
        log.loss = leases.isEmpty() ? "" : log.loss;
      });
      logs.values().removeIf(log -> log.closed && log.entries.isEmpty());
      logCount = Math.max(1, logs.size());
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns the records after a position. If there are none, it waits for an entry, at most this
   * long.
   *
   * @throws IOException if this node lacks some of them, or will apply no more
   */
  public ChangeBatch read(ShardPosition after, Duration maxWait)
      throws IOException, InterruptedException {
    lock.lock();
    try {
      Log log = logs.get(after.getGroupId());
      long leftNanos = maxWait.toNanos();
      while (log != null && !log.closed && log.appliedIndex <= after.getIndex() && leftNanos > 0) {
        leftNanos = log.applied.awaitNanos(leftNanos);
      }
      if (log == null || (log.closed && log.appliedIndex <= after.getIndex())) {
        throw new IOException("this node has no replica of group " + after.getGroupId());
      }
      if (log.afterIndex > after.getIndex()) {
        throw new IOException("this node lacks the change records up to index " + log.afterIndex);
      }
      return log.batchAfter(after.getIndex());
    } finally {
      lock.unlock();
    }
  }

  /** Only a single entry may exceed the share of a lasting holder. */
  private boolean tryReserve(long bytes) {
    return (memory.bytes() == 0 || bytes <= pool.remainingBytes(memory.use()))
        && memory.tryAdd(bytes);
  }

  private static long bytesOf(EntryChanges entry) {
    long bytes = (long) OBJECT_BYTES + entry.getSerializedSize();
    for (Change change : entry.getChangesList()) {
      bytes += OBJECT_BYTES + ChangePadding.of(change);
    }
    return bytes;
  }

  /** The records of one replica. Its methods are called on the shard loop. */
  final class Log {
    private final GroupId group;
    private final Condition applied = lock.newCondition();

    /** Invariant: it has every entry with changes in (afterIndex, appliedIndex]. */
    private final NavigableMap<Long, EntryChanges> entries = new TreeMap<>();

    private long afterIndex = -1;
    private long appliedIndex = -1;
    private volatile long neededAfterIndex = Long.MAX_VALUE;
    private long bytes;
    private String loss = "";
    private boolean closed;
    private long closedNanos;
    private boolean recording;

    private Log(GroupId group) {
      this.group = group;
    }

    /** Called before an entry is applied. A replica that has reloaded its state repeats some. */
    void beforeEntry(long index, ChangeRecorder recorder) {
      recording = index > neededAfterIndex && index > appliedIndex;
      if (recording) {
        recorder.start(pool.limitBytes(memory.use()) / logCount); // All loops can record at once.
      }
    }

    /** Called after that entry. */
    void afterEntry(long index, ChangeRecorder recorder) {
      if (!recording) {
        advance(index, () -> dropThrough(index));
        return;
      }
      switch (recorder.finish(index)) {
        case ChangeRecorder.Result.Recorded recorded ->
            advance(index, () -> add(recorded.changes()));
        case ChangeRecorder.Result.Lost lost -> advance(index, () -> lose(index, lost.cause()));
      }
    }

    /** Called after an entry that the state machine has not seen. */
    void passed(long index) {
      advance(index, () -> {});
    }

    /** Called after the state has been replaced by a snapshot. */
    void restored(long index) {
      advance(index, () -> dropThrough(index));
    }

    /** The records of a removed replica stay until they have been received. */
    void close() {
      lock.lock();
      try {
        closed = true;
        closedNanos = nanoTime.getAsLong();
        applied.signalAll();
      } finally {
        lock.unlock();
      }
    }

    private void advance(long index, Runnable change) {
      lock.lock();
      try {
        if (index > appliedIndex) {
          appliedIndex = index;
          change.run();
          applied.signalAll();
        }
      } finally {
        lock.unlock();
      }
    }

    private void add(EntryChanges entry) {
      if (entry.getChangesCount() == 0) {
        return;
      }
      long entryBytes = bytesOf(entry);
      while (!tryReserve(entryBytes)) {
        Log largest =
            logs.values().stream().max(Comparator.comparingLong(log -> log.bytes)).orElse(this);
        if (largest.entries.isEmpty()) {
          lose(entry.getIndex(), "the changes of one log entry did not fit in the free memory");
          return;
        }
        largest.lose(largest.entries.firstKey(), "unread changes did not fit in the free memory");
      }
      bytes += entryBytes;
      entries.put(entry.getIndex(), entry);
    }

    private void lose(long index, String cause) {
      loss = cause;
      dropThrough(index);
    }

    private void dropThrough(long index) {
      afterIndex = Math.max(afterIndex, index);
      while (!entries.isEmpty() && entries.firstKey() <= index) {
        long freed = bytesOf(entries.pollFirstEntry().getValue());
        bytes -= freed;
        memory.add(-freed);
      }
    }

    private ChangeBatch batchAfter(long index) {
      ChangeBatch.Builder batch = ChangeBatch.newBuilder();
      long batchBytes = 0;
      for (EntryChanges entry : entries.tailMap(index, false).values()) {
        batch.addEntries(entry);
        batchBytes += bytesOf(entry);
        if (batchBytes >= BATCH_BYTES) {
          return batch.setThroughIndex(entry.getIndex()).build();
        }
      }
      return batch.setThroughIndex(Math.max(index, appliedIndex)).build();
    }
  }
}
