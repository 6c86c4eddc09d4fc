package io.flotilla.node.psync;

import io.flotilla.node.metrics.LogThrottle;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.migration.FullSyncRule;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.proto.migration.ReplicaAnnouncement;
import io.flotilla.proto.migration.ReplicationIds;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.LongAdder;

/** The replication streams that this node serves. Thread-safe. */
public final class RedisReplicas implements AutoCloseable {

  /** Each stream reads all shards, and may fill a backlog. */
  public static final int MAX_STREAMS = 8;

  /**
   * A replica that cannot load the file, or cannot keep up, asks for one file after another. Each
   * costs a snapshot of every shard, so the third waits a second, and each later one twice as long.
   */
  private static final Duration MAX_DELAY = Duration.ofMinutes(1);

  private static final Duration DELAY_MEMORY = Duration.ofMinutes(30);
  private static final int MAX_REMEMBERED = 64;

  /** The number of streams that have been created. */
  public final LongAdder fullSyncs = new LongAdder();

  /** A refused replica asks again every second. */
  private final LogThrottle refusals = new LogThrottle(Duration.ofSeconds(30));

  private record RecentSyncs(int count, long lastNanos) {}

  private final StreamEnvironment environment;
  private final SecureRandom random = new SecureRandom();
  private final List<ReplicaStream> streams = new CopyOnWriteArrayList<>();
  private final LinkedHashMap<String, RecentSyncs> recentSyncs = new LinkedHashMap<>();

  public RedisReplicas(StreamEnvironment environment) {
    this.environment = environment;
  }

  /**
   * Continues a stream, if its backlog has everything from this offset on.
   *
   * @param abort closes the connection; it must not block
   */
  public Optional<ReplicaLink> resume(String id, long offset, Runnable abort) {
    return find(id)
        .flatMap(stream ->
            Optional.of(new ReplicaLink(environment, stream, offset, Duration.ZERO, abort))
                .filter(link -> stream.attach(link, offset)));
  }

  private Optional<ReplicaStream> find(String id) {
    return streams.stream().filter(stream -> stream.id.equals(id)).findFirst();
  }

  /** Whether the node's settings say that every replica can load the values of modules. */
  public boolean sendsModuleValues() {
    return environment.sendsModuleValues();
  }

  /** The latest migration, as this node has applied it. */
  public LiveMigration migration() {
    return environment.metadata().get().getLiveMigration();
  }

  /** Returns why this replica must not get a file, which would erase its data. Blocks. */
  public Optional<String> refusal(String replicationId, ReplicaAnnouncement replica)
      throws IOException {
    if (!ReplicationIds.isOf(environment.metadata().get().getClusterId(), replicationId)) {
      environment.nodes().awaitMetadata(); // After a restart, this node may have an old state.
    }
    MetadataState state = environment.metadata().get();
    return FullSyncRule.refusal(
        state.getClusterId(), MigrationState.of(state.getLiveMigration()), replicationId, replica);
  }

  /** Whether to log a refusal now. */
  public synchronized boolean shouldLogRefusal() {
    return refusals.isDue(environment.nanoTime().getAsLong());
  }

  /**
   * Creates a stream, unless there are too many. It replaces a disconnected one with this address
   * or, if necessary, with any.
   *
   * @param acknowledges whether the client sends its offset and can continue, as after PSYNC
   */
  public synchronized Optional<ReplicaLink> open(
      String address, boolean acknowledges, Runnable abort) {
    for (ReplicaStream stream : open()) {
      if (stream.status().getState() == RedisReplicaState.REDIS_REPLICA_STATE_DISCONNECTED
          && (stream.address.equals(address) || open().size() >= MAX_STREAMS)) {
        stream.fail("a new stream replaces it");
      }
    }
    if (open().size() >= MAX_STREAMS) {
      return Optional.empty();
    }
    String id = ReplicationIds.create(environment.metadata().get().getClusterId(), random);
    ReplicaStream stream = new ReplicaStream(environment, id, address, acknowledges);
    ReplicaLink link = new ReplicaLink(environment, stream, -1, nextDelay(address), abort);
    var unused = stream.attach(link, 0);
    streams.add(stream);
    fullSyncs.increment();
    return Optional.of(link);
  }

  private List<ReplicaStream> open() {
    streams.removeIf(stream -> stream.endCause() != null);
    return List.copyOf(streams);
  }

  private Duration nextDelay(String address) {
    long now = environment.nanoTime().getAsLong();
    RecentSyncs recent = recentSyncs.remove(address);
    int count =
        recent == null || now - recent.lastNanos > DELAY_MEMORY.toNanos() ? 0 : recent.count;
    recentSyncs.put(address, new RecentSyncs(count + 1, now));
    if (recentSyncs.size() > MAX_REMEMBERED) {
      recentSyncs.pollFirstEntry();
    }
    return Duration.ofSeconds(
        count < 2 ? 0 : Math.min(MAX_DELAY.toSeconds(), 1L << Math.min(count - 2, Integer.SIZE)));
  }

  /** The streams that have not ended, oldest first. Never waits. */
  public List<RedisReplica> status() {
    return open().stream().map(ReplicaStream::status).toList();
  }

  /**
   * Waits until a replica has applied every write that was acknowledged before this call.
   *
   * @throws NoSuchElementException if there is no such stream
   * @throws IOException if the stream ends or the time runs out
   */
  public RedisReplica awaitApplied(String id, Duration timeout)
      throws IOException, InterruptedException {
    ReplicaStream stream = find(id).filter(open()::contains).orElseThrow();
    long deadlineNanos = environment.nanoTime().getAsLong() + timeout.toNanos();
    Map<String, Long> indexes = commitBarriers(stream, deadlineNanos);
    Duration left = Duration.ofNanos(deadlineNanos - environment.nanoTime().getAsLong());
    if (!stream.awaitApplied(indexes, left)) {
      throw new IOException("the replica has not caught up within " + timeout.toMillis() + " ms");
    }
    return stream.status();
  }

  /**
   * Returns the offset up to which a stream has every write that was acknowledged before this call;
   * empty if there is no such stream.
   *
   * @throws IOException if the stream ends or the time runs out
   */
  public OptionalLong awaitOffset(String id, Duration timeout)
      throws IOException, InterruptedException {
    ReplicaStream stream = find(id).filter(open()::contains).orElse(null);
    if (stream == null) {
      return OptionalLong.empty();
    }
    long deadlineNanos = environment.nanoTime().getAsLong() + timeout.toNanos();
    Map<String, Long> indexes = commitBarriers(stream, deadlineNanos);
    Duration left = Duration.ofNanos(deadlineNanos - environment.nanoTime().getAsLong());
    return OptionalLong.of(
        stream
            .awaitOffset(indexes, left)
            .orElseThrow(() -> new IOException("the stream lacks the changes of a shard")));
  }

  private Map<String, Long> commitBarriers(ReplicaStream stream, long deadlineNanos)
      throws IOException, InterruptedException {
    environment.nodes().awaitMetadata();
    Map<String, Long> indexes = new HashMap<>();
    for (Shard shard : environment.metadata().get().getShardsList()) {
      indexes.put(shard.getId(), commitBarrier(stream, shard, deadlineNanos));
    }
    return indexes;
  }

  private long commitBarrier(ReplicaStream stream, Shard shard, long deadlineNanos)
      throws IOException, InterruptedException {
    while (true) {
      try {
        Node leader =
            stream
                .sources
                .leader(shard)
                .orElseThrow(
                    () -> new IOException("shard " + shard.getNumber() + " has no leader"));
        return environment.nodes().commitBarrier(leader, shard.getGroupId());
      } catch (IOException e) {
        if (environment.nanoTime().getAsLong() - deadlineNanos >= 0) {
          throw e;
        }
        Thread.sleep(Duration.ofMillis(50));
      }
    }
  }

  @Override
  public void close() {
    streams.forEach(stream -> stream.fail("the node is shutting down"));
  }
}
