package io.flotilla.node.psync;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.statemachine.changes.RespCommands;
import io.flotilla.statemachine.rdb.DumpPayload;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replication stream of one client: the commands that follow its RDB file, from offset 0.
 *
 * <pre>
 *   SYNCING ── first ACK ──▶ ONLINE ◀──── PSYNC ────▶ DISCONNECTED
 *      └───────────────────────┴─▶ ended ◀─────────────────┘
 * </pre>
 *
 * <p>The backlog has exactly the bytes that the client has not acknowledged. A stream never skips:
 * if it lacks records or space, it ends, and its client synchronizes fully.
 *
 * <p>Thread-safe.
 */
final class ReplicaStream implements ShardReaders.Output {

  private static final Logger log = LoggerFactory.getLogger(ReplicaStream.class);

  /** The interval of lease renewals and lag samples. */
  private static final Duration TICK = Duration.ofMillis(500);

  /** Well below the shortest sensible repl-timeout. */
  private static final Duration PING_INTERVAL = Duration.ofSeconds(2);

  /** Far longer than a transaction or slot migration waits for a failover. */
  private static final Duration MAX_MERGE_DELAY = Duration.ofMinutes(1);

  /** The merge can advance without any output, and so without a signal. */
  private static final long MERGE_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  private static final ByteString PING = RespCommands.of("PING");
  private static final ByteString GETACK = RespCommands.of("REPLCONF", "GETACK", "*");

  final String id;
  final String address;
  final ShardSources sources;

  /** The function libraries of its file. */
  final List<Library> firstLibraries;

  private final StreamEnvironment environment;
  private final boolean acknowledges;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final SortedSet<String> requirements = new TreeSet<>();

  private Backlog backlog;
  private LagTracker lag;
  private List<Library> libraries;
  private @Nullable ShardReaders readers;
  private @Nullable ReplicaLink link;
  private boolean hasLoaded;
  private volatile @Nullable String endCause;
  private volatile RedisReplica status = RedisReplica.getDefaultInstance();

  /** The offset after the last write, as opposed to PING and GETACK. */
  private long writtenOffset;

  private long appendedNanos;
  private long disconnectedNanos;

  /**
   * Creates a stream that records nothing yet.
   *
   * @param acknowledges whether the client sends its offset and can continue, as after PSYNC
   */
  ReplicaStream(StreamEnvironment environment, String id, String address, boolean acknowledges) {
    this.environment = environment;
    this.id = id;
    this.address = address;
    this.acknowledges = acknowledges;
    this.sources = new ShardSources(environment);
    this.firstLibraries = environment.metadata().get().getLibrariesList();
    this.libraries = firstLibraries;
    this.backlog = new Backlog(environment, environment.backlogLimitBytes());
    this.lag = new LagTracker(now());
  }

  private long now() {
    return environment.nanoTime().getAsLong();
  }

  private <T> T locked(Supplier<T> action) {
    lock.lock();
    try {
      return action.get();
    } finally {
      lock.unlock();
    }
  }

  private void change(Runnable action) {
    lock.lock();
    try {
      if (endCause == null) {
        action.run();
        publishStatus();
        changed.signalAll();
      }
    } finally {
      lock.unlock();
    }
  }

  // ---------------------------------------------------------------- production

  /** Makes all reachable nodes record. Call once, before the snapshot is taken. */
  void startRecording() {
    sources.renew(lease().build()).join();
    environment.executor().execute(this::maintain);
  }

  private RecordChangesRequest.Builder lease() {
    return RecordChangesRequest.newBuilder()
        .setReplicationId(id)
        .addAllReceived(locked(() -> readers == null ? List.of() : readers.received()));
  }

  private void maintain() {
    try {
      while (endCause == null) {
        var unused = sources.renew(lease().build());
        Thread.sleep(TICK);
        change(this::tick);
      }
      var unused = sources.renew(lease().setEnded(true).build());
    } catch (InterruptedException | RejectedExecutionException e) {
      fail("the node is shutting down");
    } catch (RuntimeException e) {
      log.error("cannot maintain the stream of a Redis replica: replica={}", address, e);
      fail("its stream could not be maintained, which is a bug");
    }
  }

  /** Starts the stream after these CHECK entries. */
  void beginAt(Map<Shard, Long> indexes) {
    change(() -> readers = new ShardReaders(environment, sources, lock, this, indexes));
  }

  /** Drops what follows a snapshot that has been abandoned. Nothing has been sent yet. */
  void rewind() {
    change(() -> {
      release();
      backlog = new Backlog(environment, environment.backlogLimitBytes());
      lag = new LagTracker(now());
      libraries = firstLibraries;
      writtenOffset = 0;
    });
  }

  private void release() {
    if (readers != null) {
      readers.close();
      readers = null;
    }
    backlog.close();
  }

  private void tick() {
    ShardReaders running = readers;
    if (running == null) {
      return;
    }
    try {
      backlog.yieldMemory();
    } catch (IOException e) {
      fail(String.valueOf(e.getMessage()));
      return;
    }
    running.addNewShards();
    sendLibraries();
    sources.positions().ifPresent(lag::sample);
    lag.merged(running::hasMerged, writtenOffset);
    if (hasLoaded) {
      lag.acknowledged(backlog.start());
    }
    if (lag.mergeDelay(now()).compareTo(MAX_MERGE_DELAY) > 0) {
      fail("changes of a shard have not arrived for " + MAX_MERGE_DELAY.toSeconds() + " seconds");
    } else if (link == null
        && now() - disconnectedNanos > environment.maxDisconnection().toNanos()) {
      fail("it has not reconnected in time (psync.reconnect-seconds)");
    } else if (link != null && hasLoaded && acknowledges && backlog.start() < writtenOffset) {
      append(GETACK);
    } else if (link != null && hasLoaded && now() - appendedNanos > PING_INTERVAL.toNanos()) {
      append(PING);
    }
  }

  private void sendLibraries() {
    List<Library> current = environment.metadata().get().getLibrariesList();
    if (!current.equals(libraries)) {
      libraries = current;
      List<byte[]> code = current.stream().map(each -> each.getCode().toByteArray()).toList();
      write(RespCommands.of("FUNCTION", "RESTORE", DumpPayload.ofLibraries(code), "FLUSH"));
    }
  }

  @Override
  public void write(ByteString commands) {
    append(commands);
    writtenOffset = backlog.end();
  }

  /** Needs the lock. */
  private void append(ByteString bytes) {
    try {
      if (endCause == null) {
        backlog.append(bytes);
        appendedNanos = now();
        changed.signalAll();
      }
    } catch (IOException e) {
      fail(String.valueOf(e.getMessage()));
    }
  }

  @Override
  public void require(Collection<String> needed) {
    for (String each : needed) {
      if (locked(() -> requirements.add(each))) {
        log.warn(
            "a Redis replica gets data that Redis 7.2 without modules cannot hold: replica={}"
                + " needs={}. See docs/redis-replicas.md#what-the-replica-needs",
            address,
            each);
      }
    }
  }

  @Override
  public void fail(String cause) {
    change(() -> {
      endCause = cause;
      release();
      log.warn("ended the stream of a Redis replica: replica={} cause={}", address, cause);
      if (link != null) {
        link.abort();
      }
    });
  }

  /** Why the stream has ended; null if it has not. */
  @Nullable String endCause() {
    return endCause;
  }

  // ---------------------------------------------------------------- the client

  /** Makes this the stream's only link, if the backlog has everything from its offset on. */
  boolean attach(ReplicaLink next, long offset) {
    return locked(() -> {
      boolean isFirst = link == null && !hasLoaded && readers == null;
      if (endCause != null
          || !(isFirst || (acknowledges && readers != null))
          || offset < backlog.start()
          || offset > backlog.end()) {
        return false;
      }
      if (link != null) {
        link.abort();
      }
      link = next;
      hasLoaded = !isFirst;
      backlog.dropBefore(offset);
      publishStatus();
      changed.signalAll();
      return true;
    });
  }

  /** Called when a link's connection has closed. */
  void detach(ReplicaLink closed) {
    change(() -> {
      if (closed.equals(link)) {
        link = null;
        disconnectedNanos = now();
        if (!hasLoaded || !acknowledges) {
          fail(hasLoaded ? "it has disconnected" : "it has not loaded the RDB file");
        }
      }
    });
  }

  /** Notes that the client has loaded its file, and has applied the stream up to this offset. */
  void acknowledge(ReplicaLink sender, long offset) {
    change(() -> {
      if (sender.equals(link)) {
        if (!hasLoaded) {
          log.info("a Redis replica has loaded the RDB file: replica={}", address);
        }
        hasLoaded = true;
        backlog.dropBefore(offset);
        lag.acknowledged(backlog.start());
      }
    });
  }

  /** Returns the next bytes from an offset on, or none if there are none within this time. */
  byte[] read(ReplicaLink reader, long offset, Duration maxWait)
      throws IOException, InterruptedException {
    lock.lock();
    try {
      BooleanSupplier isReadable = () -> hasLoaded && offset < backlog.end();
      var unused =
          await(() -> !reader.equals(link) || isReadable.getAsBoolean(), maxWait, Long.MAX_VALUE);
      if (!reader.equals(link)) {
        throw new IOException("the connection has been closed");
      }
      return isReadable.getAsBoolean() ? backlog.read(offset) : new byte[0];
    } finally {
      lock.unlock();
    }
  }

  private boolean await(BooleanSupplier condition, Duration timeout, long pollNanos)
      throws IOException, InterruptedException {
    long deadlineNanos = now() + timeout.toNanos();
    while (endCause == null && !condition.getAsBoolean()) {
      if (now() - deadlineNanos >= 0) {
        return false;
      }
      var unused = changed.awaitNanos(Math.min(deadlineNanos - now(), pollNanos));
    }
    if (endCause != null) {
      throw new IOException(endCause);
    }
    return true;
  }

  /**
   * Waits until the client has applied the changes up to these indexes, by shard ID, and the
   * current libraries. Returns false if that takes longer than this.
   */
  boolean awaitApplied(Map<String, Long> indexes, Duration timeout)
      throws IOException, InterruptedException {
    long deadlineNanos = now() + timeout.toNanos();
    lock.lock();
    try {
      OptionalLong merged = awaitOffset(indexes, timeout);
      if (merged.isEmpty()) {
        return false;
      }
      long offset = merged.getAsLong();
      if (acknowledges) {
        append(GETACK);
      }
      return await(
          () -> backlog.start() >= offset, Duration.ofNanos(deadlineNanos - now()), Long.MAX_VALUE);
    } finally {
      lock.unlock();
    }
  }

  /** The same until the stream has them. Returns the offset after them, or none in time. */
  OptionalLong awaitOffset(Map<String, Long> indexes, Duration timeout)
      throws IOException, InterruptedException {
    lock.lock();
    try {
      if (!await(
          () -> hasLoaded && readers != null && readers.hasMerged(indexes),
          timeout,
          MERGE_POLL_NANOS)) {
        return OptionalLong.empty();
      }
      sendLibraries();
      return OptionalLong.of(writtenOffset);
    } finally {
      lock.unlock();
    }
  }

  /** The status as of the last tick or change of state. Never waits. */
  RedisReplica status() {
    return status;
  }

  private void publishStatus() {
    status =
        RedisReplica.newBuilder()
            .setReplicationId(id)
            .setAddress(address)
            .setState(
                !hasLoaded
                    ? RedisReplicaState.REDIS_REPLICA_STATE_SYNCING
                    : link == null
                        ? RedisReplicaState.REDIS_REPLICA_STATE_DISCONNECTED
                        : RedisReplicaState.REDIS_REPLICA_STATE_ONLINE)
            .setOffset(backlog.end())
            .setAcknowledgedOffset(backlog.start())
            .setBacklogLimitBytes(environment.backlogLimitBytes())
            .setLagMillis(lag.lag(now()).toMillis())
            .addAllRequirements(requirements)
            .build();
  }
}
