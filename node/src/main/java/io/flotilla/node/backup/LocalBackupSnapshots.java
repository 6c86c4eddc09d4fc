package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.ScheduledSnapshot;
import io.flotilla.node.raft.storage.PinnedSnapshot;
import io.flotilla.node.rdbimport.MemoryEstimate;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.PackedPartWriter;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.rdb.ListpackDialect;
import io.flotilla.statemachine.rdb.RdbKeyWriter;
import io.flotilla.statemachine.rdb.RdbVersion;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the backup snapshots of this node's replicas, from scheduling until release.
 *
 * <p>A backup snapshot is an ordinary snapshot taken at a specific log entry and pinned with a hard
 * link. It occupies disk space for the duration of the backup, and costs the shard no more time
 * than any other snapshot. It is read twice, on the caller's thread: first to validate it and count
 * keys, because the RDB version and key count precede the keys in the file, and then to export it.
 *
 * <p>Thread-safe.
 */
public final class LocalBackupSnapshots implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LocalBackupSnapshots.class);

  /**
   * Time allowed for a replica to apply the CHECK entry; the backup does not wait for a lagging
   * replica.
   */
  private static final Duration START_TIMEOUT = Duration.ofSeconds(10);

  /**
   * Idle time after which a snapshot is released, on the assumption that the backup's coordinator
   * is gone.
   */
  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(10);

  /** Interval between progress reports. */
  private static final Duration PROGRESS_INTERVAL = Duration.ofMillis(500);

  /**
   * The backups, bases and abandoned attempts that may pin one replica's snapshots at once. Each
   * can keep the shard's size on disk.
   */
  static final int MAX_PER_REPLICA = 4;

  /** The effects that need no reservation, so that a full heap can be backed up. */
  private static final long UNRESERVED_EFFECT_BYTES = BackupMemory.STEP_BYTES;

  private record SnapshotKey(GroupId group, long snapshotId) {}

  /** A snapshot and the time of its last use. */
  private static final class TrackedSnapshot {
    final ScheduledSnapshot scheduled;
    final CommittedEffects effects = new CommittedEffects();
    volatile long lastUsedNanos = System.nanoTime();
    volatile int readers;

    // Guarded by this.
    long effectBytes;
    long reservedBytes;
    boolean isReleased;

    TrackedSnapshot(ScheduledSnapshot scheduled) {
      this.scheduled = scheduled;
    }
  }

  private final Map<SnapshotKey, TrackedSnapshot> snapshots = new ConcurrentHashMap<>();
  private final LongPredicate heap;
  private final BackupMemory memory;

  /**
   * Creates the tracker.
   *
   * @param heap reserves bytes and returns whether they fit; a negative amount releases them
   */
  public LocalBackupSnapshots(LongPredicate heap) {
    this.heap = heap;
    this.memory = new BackupMemory(heap);
  }

  /** Registers a scheduled snapshot under the given ID. */
  public void add(GroupId group, long snapshotId, ScheduledSnapshot scheduled) throws IOException {
    track(new SnapshotKey(group, snapshotId), new TrackedSnapshot(scheduled));
    try {
      await(scheduled.scheduled(), START_TIMEOUT);
    } catch (IOException e) {
      release(group, snapshotId);
      throw e;
    }
  }

  private synchronized void track(SnapshotKey key, TrackedSnapshot tracked) throws IOException {
    release(key.group, key.snapshotId);
    long pinned =
        snapshots.entrySet().stream()
            .filter(each -> each.getKey().group.equals(key.group))
            .filter(each -> !each.getValue().scheduled.pinned().isCompletedExceptionally())
            .count();
    if (pinned >= MAX_PER_REPLICA) {
      discard(key.group, tracked);
      throw new IOException(
          "this node's replica already keeps snapshots for "
              + pinned
              + " backups: wait until one has ended, or for "
              + IDLE_TIMEOUT.toMinutes()
              + " minutes after one was abandoned");
    }
    snapshots.put(key, tracked);
  }

  /**
   * Waits until the snapshot is pinned, then reads it and counts its keys.
   *
   * @param output receives progress reports and finally the total; an exception from it aborts the
   *     count
   */
  public void count(
      GroupId group, long snapshotId, KeySelection selection, Consumer<CutCount> output)
      throws IOException {
    TrackedSnapshot tracked = tracked(group, snapshotId);
    addReaders(tracked, 1);
    try {
      PinnedSnapshot snapshot =
          awaitPinned(tracked, () -> output.accept(CutCount.getDefaultInstance()));
      CutCount.Builder count =
          CutCount.newBuilder().setOfBytes(snapshot.bytes()).setIndex(snapshot.position().index());
      output.accept(countKeys(snapshot::open, selection, tracked.effects, memory, count, output));
    } finally {
      addReaders(tracked, -1);
    }
  }

  private static PinnedSnapshot awaitPinned(TrackedSnapshot tracked, Runnable onProgress)
      throws IOException {
    await(tracked.scheduled.started(), START_TIMEOUT);
    PinnedSnapshot snapshot = null;
    while (snapshot == null) {
      snapshot = pollPinned(tracked.scheduled);
      onProgress.run();
    }
    return snapshot;
  }

  /** Waits until the snapshot is pinned, then streams the effects in its commit records. */
  public void readEffects(GroupId group, long snapshotId, Consumer<CutEffects> output)
      throws IOException {
    TrackedSnapshot tracked = tracked(group, snapshotId);
    addReaders(tracked, 1);
    try {
      PinnedSnapshot snapshot =
          awaitPinned(tracked, () -> output.accept(CutEffects.getDefaultInstance()));
      SnapshotEffectsReader.read(snapshot::open, output);
    } finally {
      addReaders(tracked, -1);
    }
  }

  /** Keeps effects, to replay them on the snapshot's locked keys whenever it is read. */
  public void addEffects(GroupId group, long snapshotId, CutEffects effects) throws IOException {
    TrackedSnapshot tracked = tracked(group, snapshotId);
    long bytes = 2L * effects.getSerializedSize(); // A replay copies them.
    long reservedBytes;
    synchronized (tracked) {
      tracked.effectBytes += bytes;
      reservedBytes = Math.clamp(tracked.effectBytes - UNRESERVED_EFFECT_BYTES, 0, bytes);
    }
    if (!heap.test(reservedBytes)) {
      throw new IOException(
          "the heap has no space for the writes of the transactions that were committing:"
              + " try again, or raise -Xmx");
    }
    synchronized (tracked) {
      tracked.reservedBytes += reservedBytes;
      if (tracked.isReleased) {
        releaseEffects(tracked);
      }
    }
    tracked.effects.add(effects);
  }

  private void releaseEffects(TrackedSnapshot tracked) {
    synchronized (tracked) {
      boolean unused = heap.test(-tracked.reservedBytes);
      tracked.reservedBytes = 0;
      tracked.isReleased = true;
    }
  }

  static CutCount countKeys(
      Source snapshot,
      KeySelection selection,
      CommittedEffects effects,
      BackupMemory memory,
      CutCount.Builder count,
      Consumer<CutCount> output)
      throws IOException {
    SnapshotKeyReader keys =
        SnapshotKeyReader.of(
            selection,
            effects,
            memory,
            (database, key, value, expiresAtMillis) ->
                countValue(count, database, key, value, expiresAtMillis),
            (database, key, length, expiresAtMillis) -> {
              countKey(count, expiresAtMillis);
              countSize(count, database, length, (long) key.length + length);
              return SnapshotKeyReader.DISCARD;
            });
    keys.read(
        snapshot.open(),
        throttled(() -> output.accept(count.setReadBytes(keys.readBytes()).build())));
    ranges(keys.owned()).forEach(count::addOwned);
    return count
        .setReadBytes(count.getOfBytes())
        .setPartsLeftOut(count.getPartsLeftOut() + keys.skippedParts())
        .setDone(true)
        .build();
  }

  static void countValue(
      CutCount.Builder count, int database, byte[] key, Value value, long expiresAtMillis) {
    countKey(count, expiresAtMillis);
    countSize(
        count, database, PackedPartWriter.maxRecordBytes(value), key.length + value.footprint());
    requireVersion(count, RdbVersion.of(value));
    count.setAmbiguousStreams(
        count.getAmbiguousStreams() || ListpackDialect.isAmbiguousStream(value));
    if (value instanceof ModuleValue module) {
      requireModule(count, module.moduleType().module().redisName());
    }
  }

  private static void countSize(
      CutCount.Builder count, int database, long valueBytes, long memoryBytes) {
    count.setLargestValueBytes(Math.max(count.getLargestValueBytes(), valueBytes));
    while (count.getDatabaseBytesCount() <= database) {
      count.addDatabaseBytes(0);
    }
    count.setDatabaseBytes(
        database,
        count.getDatabaseBytes(database) + MemoryEstimate.KEY_OVERHEAD_BYTES + memoryBytes);
  }

  private static void countKey(CutCount.Builder count, long expiresAtMillis) {
    count.setKeys(count.getKeys() + 1);
    if (expiresAtMillis != Expirable.NEVER) {
      count.setKeysWithDeadline(count.getKeysWithDeadline() + 1);
    }
  }

  /** Limits the rate of progress reports. Without any, the coordinator would time out. */
  private static Runnable throttled(Runnable report) {
    long[] lastNanos = {System.nanoTime()};
    return () -> {
      if (System.nanoTime() - lastNanos[0] > PROGRESS_INTERVAL.toNanos()) {
        lastNanos[0] = System.nanoTime();
        report.run();
      }
    };
  }

  static CutCount.Builder requireVersion(CutCount.Builder count, RdbVersion version) {
    return switch (version) {
      case REDIS_7_0 -> count;
      case REDIS_7_4 -> count.setFieldDeadlines(true);
      case REDIS_8_8 -> count.setRedis8Streams(true);
    };
  }

  private static void requireModule(CutCount.Builder count, String name) {
    if (!count.getModulesList().contains(name)) {
      count.addModules(name);
    }
  }

  /** The lowest version that can hold the counted keys. */
  static RdbVersion requiredVersion(CutCount count) {
    return count.getRedis8Streams()
        ? RdbVersion.REDIS_8_8
        : count.getFieldDeadlines() ? RdbVersion.REDIS_7_4 : RdbVersion.REDIS_7_0;
  }

  /**
   * Streams the keys of a snapshot that has been counted. An exception from the output aborts the
   * export.
   */
  public void export(
      GroupId group,
      long snapshotId,
      KeySelection selection,
      boolean unpaddedStreams,
      Consumer<CutPiece> output)
      throws IOException {
    TrackedSnapshot tracked = tracked(group, snapshotId);
    addReaders(tracked, 1);
    try {
      exportKeys(
          counted(group, snapshotId)::open,
          selection,
          tracked.effects,
          memory,
          unpaddedStreams,
          output);
    } finally {
      addReaders(tracked, -1);
    }
  }

  /** Returns a snapshot that has been counted, and marks it as still in use. */
  public PinnedSnapshot counted(GroupId group, long snapshotId) throws IOException {
    keepAlive(group, snapshotId);
    PinnedSnapshot snapshot = pollPinned(tracked(group, snapshotId).scheduled);
    if (snapshot == null) {
      throw new IOException("the keys in the backup snapshot have not been counted yet");
    }
    return snapshot;
  }

  /** Whether the snapshot was scheduled and has not been released. */
  public boolean contains(GroupId group, long snapshotId) {
    return snapshots.containsKey(new SnapshotKey(group, snapshotId));
  }

  /** A snapshot that can be read repeatedly. */
  interface Source {
    InputStream open() throws IOException;
  }

  static void exportKeys(
      Source snapshot,
      KeySelection selection,
      CommittedEffects effects,
      BackupMemory memory,
      boolean unpaddedStreams,
      Consumer<CutPiece> output)
      throws IOException {
    SnapshotKeyReader[] readerRef = new SnapshotKeyReader[1];
    Consumer<ByteString> send =
        bytes ->
            output.accept(
                CutPiece.newBuilder()
                    .setKeys(bytes)
                    .setReadBytes(readerRef[0].readBytes())
                    .build());
    ChunkBuffer chunks = new ChunkBuffer(send);
    RdbKeyWriter writer =
        new RdbKeyWriter(
            chunks,
            unpaddedStreams ? ListpackDialect.UNPADDED_STREAMS : ListpackDialect.PADDED_STREAMS);
    writer.forValkey(selection.forValkey());
    boolean[] hasLongStrings = {false};
    readerRef[0] =
        SnapshotKeyReader.of(
            selection,
            effects,
            memory,
            (database, key, value, expiresAtMillis) -> {
              writer.select(database);
              writer.key(key, value, expiresAtMillis);
            },
            (database, key, length, expiresAtMillis) -> {
              hasLongStrings[0] = true;
              return SnapshotKeyReader.DISCARD;
            });
    Runnable onProgress = throttled(() -> send.accept(ByteString.EMPTY));
    readerRef[0].read(snapshot.open(), onProgress);
    if (hasLongStrings[0]) {
      // They need their own pass, because an RDB file cannot have other keys between their parts.
      SnapshotKeyReader.of(
              selection,
              effects,
              memory,
              (database, key, value, expiresAtMillis) -> {},
              (database, key, length, expiresAtMillis) -> {
                writer.select(database);
                writer.beginString(key, length, expiresAtMillis);
                return chunks;
              })
          .read(snapshot.open(), onProgress);
    }
    writer.select(Databases.FIRST); // where the next shard's keys start
    writer.flush();
    chunks.flush();
  }

  /** Converts a set of slots to ascending ranges. */
  static List<SlotRange> ranges(BitSet slots) {
    List<SlotRange> ranges = new ArrayList<>();
    for (int first = slots.nextSetBit(0); first >= 0; ) {
      int end = slots.nextClearBit(first);
      ranges.add(SlotRange.newBuilder().setFirst(first).setLast(end - 1).build());
      first = slots.nextSetBit(end);
    }
    return ranges;
  }

  private TrackedSnapshot tracked(GroupId group, long snapshotId) throws IOException {
    TrackedSnapshot tracked = snapshots.get(new SnapshotKey(group, snapshotId));
    if (tracked == null) {
      throw new IOException(
          "backup snapshot " + snapshotId + " of group " + group + " not found on this node");
    }
    return tracked;
  }

  private static void addReaders(TrackedSnapshot tracked, int delta) {
    synchronized (tracked) {
      tracked.readers += delta;
      tracked.lastUsedNanos = System.nanoTime();
    }
  }

  /** Returns the snapshot once it is written, or null after a short wait. */
  private static @Nullable PinnedSnapshot pollPinned(ScheduledSnapshot scheduled)
      throws IOException {
    try {
      return scheduled.pinned().get(PROGRESS_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      return null;
    } catch (ExecutionException e) {
      throw failed(e);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private static void await(Future<Void> future, Duration timeout) throws IOException {
    try {
      Object unused = future.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw new IOException("this node's replica is lagging or stalled", e);
    } catch (ExecutionException e) {
      throw failed(e);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private static IOException failed(ExecutionException e) {
    Throwable cause = e.getCause() == null ? e : e.getCause();
    return new IOException(String.valueOf(cause.getMessage()), cause);
  }

  private static IOException interrupted(InterruptedException e) {
    Thread.currentThread().interrupt();
    return new IOException("interrupted", e);
  }

  /** Marks a snapshot as still in use. */
  public void keepAlive(GroupId group, long snapshotId) throws IOException {
    addReaders(tracked(group, snapshotId), 0);
  }

  /** Releases a snapshot at any stage. Does nothing if it does not exist. */
  public void release(GroupId group, long snapshotId) {
    TrackedSnapshot tracked = snapshots.remove(new SnapshotKey(group, snapshotId));
    if (tracked != null) {
      discard(group, tracked);
    }
  }

  private void discard(GroupId group, TrackedSnapshot tracked) {
    releaseEffects(tracked);
    tracked.scheduled.cancel();
    tracked
        .scheduled
        .pinned()
        .thenAccept(pinned -> {
          try {
            pinned.close();
          } catch (IOException e) {
            log.warn(
                "cannot delete a backup's snapshot, which uses disk space until the next"
                    + " start: group={}",
                group,
                e);
          }
        })
        .exceptionally(e -> null);
  }

  /** Releases idle snapshots. Called periodically. */
  public void releaseIdle() {
    snapshots.forEach((snapshotKey, tracked) -> {
      boolean idle;
      synchronized (tracked) {
        idle =
            tracked.readers == 0
                && System.nanoTime() - tracked.lastUsedNanos > IDLE_TIMEOUT.toNanos();
      }
      if (idle) {
        log.warn(
            "releasing a snapshot that its backup stopped reading: group={} idleSeconds={}."
                + " If that backup did not finish, run it again",
            snapshotKey.group,
            IDLE_TIMEOUT.toSeconds());
        release(snapshotKey.group, snapshotKey.snapshotId);
      }
    });
  }

  @Override
  public void close() {
    List.copyOf(snapshots.keySet())
        .forEach(snapshotKey -> release(snapshotKey.group, snapshotKey.snapshotId));
  }
}
