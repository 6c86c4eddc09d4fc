package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupPhase;
import io.flotilla.proto.admin.BackupProgress;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.statemachine.rdb.RdbFileWriter;
import io.flotilla.statemachine.rdb.RdbVersion;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one backup: takes a {@link ClusterSnapshot} and writes it as an RDB file.
 *
 * <pre>
 *   "REDIS" version
 *   redis-ver, redis-bits, ctime                             Redis's standard AUX fields
 *   {@value #FORMAT}, flotilla-ver, flotilla-cluster, flotilla-cut-millis
 *   {@value #SETTING_PREFIX}NAME, {@value #USER_PREFIX}NAME                 cluster-wide state
 *   function libraries                                       as Redis writes them
 *   keys of shard 0, of shard 1, …
 *   flotilla-search-index                                    one for each index
 *   flotilla-shard:N                                         index, keys
 *   255 crc64
 * </pre>
 *
 * <p>All Flotilla-specific data is stored in AUX fields, which other readers skip. Until the first
 * byte is sent, any failure is retried with a new snapshot. After that a failure aborts the backup,
 * and the file lacks a valid trailer, so readers reject it.
 */
public final class ClusterBackup {
  private static final Logger log = LoggerFactory.getLogger(ClusterBackup.class);

  /** Name of the AUX field that identifies a Flotilla backup and its format version. */
  public static final String FORMAT = "flotilla-backup";

  /** Name prefix of the AUX fields that hold cluster settings. */
  public static final String SETTING_PREFIX = "flotilla-setting:";

  /** Name prefix of the AUX fields that hold ACL users. */
  public static final String USER_PREFIX = "flotilla-user:";

  /** Name of the AUX field that holds the snapshot time. */
  public static final String SNAPSHOT_MILLIS = "flotilla-cut-millis";

  /** Interval between progress reports. */
  private static final Duration PROGRESS_INTERVAL = Duration.ofMillis(500);

  /** Follows the attempts at a snapshot, for a stream that continues where the file ends. */
  public interface SnapshotListener {
    /** Called with the index of each shard's CHECK entry, as soon as all are committed. */
    void taken(Map<Shard, Long> indexes);

    /** Called before another attempt. */
    void abandoned();

    /** Called for each shard before the file is written. */
    void counted(CutCount count);
  }

  private final BackupRequest request;
  private final Supplier<MetadataState> state;
  private final Function<Shard, @Nullable String> leaders;
  private final BackupRpc nodes;
  private final ExecutorService executor;
  private final String version;
  private final LongSupplier wallMillis;
  private final Consumer<BackupPart> output;
  private final SecureRandom random = new SecureRandom();
  private String retryReason = "";
  private @Nullable SnapshotListener listener;
  private boolean withKeys = true;
  private boolean forValkey;

  /**
   * Creates a backup.
   *
   * @param state the metadata as applied on this node
   * @param leaders returns the ID of a shard's last known leader
   * @param executor runs tasks on virtual threads
   * @param version the Flotilla version
   * @param output receives the file and progress reports; an exception from it aborts the backup
   */
  public ClusterBackup(
      BackupRequest request,
      Supplier<MetadataState> state,
      Function<Shard, @Nullable String> leaders,
      BackupRpc nodes,
      ExecutorService executor,
      String version,
      LongSupplier wallMillis,
      Consumer<BackupPart> output) {
    this.request = request;
    this.state = state;
    this.leaders = leaders;
    this.nodes = nodes;
    this.executor = executor;
    this.version = version;
    this.wallMillis = wallMillis;
    this.output = output;
  }

  /** Runs the backup and returns after the final report has been sent. */
  public void run() throws BackupException {
    ClusterSnapshot snapshot = snapshot();
    try {
      write(snapshot);
    } finally {
      snapshot.release();
    }
  }

  /**
   * Runs the backup for a Redis replica, which also gets the keys that have expired.
   *
   * @param writesFile false if only the listener needs the point in time
   */
  public void runForReplica(boolean writesFile, boolean isValkey, SnapshotListener replica)
      throws BackupException {
    listener = replica;
    withKeys = writesFile;
    forValkey = isValkey;
    ClusterSnapshot snapshot = snapshot();
    try {
      if (writesFile) {
        snapshot.parts().forEach(part -> replica.counted(part.count));
        write(snapshot);
      }
    } finally {
      snapshot.release();
    }
  }

  /** Writes a file with these function libraries and no keys, which needs no snapshot. */
  public static void writeLibraries(List<Library> libraries, Consumer<ByteString> output) {
    ChunkBuffer chunks = new ChunkBuffer(output);
    RdbFileWriter file = new RdbFileWriter(chunks);
    file.begin(RdbVersion.REDIS_7_0.number);
    libraries.forEach(library -> file.library(library.getCode().toByteArray()));
    file.end();
    chunks.flush();
  }

  // ---------------------------------------------------------------- snapshot

  private ClusterSnapshot snapshot() throws BackupException {
    SnapshotRetries retries = new SnapshotRetries();
    Set<String> failedNodes = ConcurrentHashMap.newKeySet();
    for (int attempt = 0; ; attempt++) {
      ClusterSnapshot snapshot = null;
      Duration backoff;
      boolean complete = false;
      try {
        reportProgress(BackupPhase.BACKUP_PHASE_CUT, null, 0);
        snapshot =
            new ClusterSnapshot(
                state.get(),
                leaders,
                random.nextLong(1, Long.MAX_VALUE),
                attempt,
                failedNodes,
                new KeySelection(request.getSlotsList(), listener != null, forValkey),
                nodes,
                executor);
        take(snapshot);
        complete = true;
        return snapshot;
      } catch (IOException e) {
        if (listener != null) {
          listener.abandoned();
        }
        retryReason = String.valueOf(e.getMessage());
        log.info(
            "cannot snapshot all shards for a backup: attempt={} cause={}",
            attempt + 1,
            retryReason);
        backoff = retries.delayAfter(retryReason);
        if (backoff == null || Thread.currentThread().isInterrupted()) {
          throw new BackupException(
              false, "could not take a snapshot of all shards: " + retryReason, e);
        }
      } finally {
        if (snapshot != null && !complete) {
          snapshot.release();
        }
      }
      sleep(backoff);
    }
  }

  private void take(ClusterSnapshot snapshot) throws IOException {
    if (withKeys) {
      snapshot.take(wallMillis);
    } else {
      snapshot.commitChecks(wallMillis);
    }
    if (listener != null) {
      listener.taken(
          snapshot.parts().stream()
              .collect(Collectors.toMap(part -> part.shard, part -> part.index)));
    }
    if (withKeys) {
      count(snapshot);
    }
  }

  private static void sleep(Duration backoff) throws BackupException {
    try {
      Thread.sleep(backoff);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new BackupException(false, "the node is shutting down", e);
    }
  }

  private void count(ClusterSnapshot snapshot) throws IOException {
    Future<?> counting =
        executor.submit(() -> {
          snapshot.count();
          return null;
        });
    try {
      while (true) {
        try {
          Object unused = counting.get(PROGRESS_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
          return;
        } catch (TimeoutException e) {
          snapshot.maybeSendKeepAlives(wallMillis.getAsLong());
          long read = snapshot.parts().stream().mapToLong(p -> p.count.getReadBytes()).sum();
          boolean allPinned = snapshot.parts().stream().allMatch(p -> p.count.getOfBytes() > 0);
          reportProgress(
              allPinned ? BackupPhase.BACKUP_PHASE_COUNT : BackupPhase.BACKUP_PHASE_CUT,
              allPinned ? snapshot : null,
              read);
        }
      }
    } catch (ExecutionException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new IOException(cause.getMessage(), cause);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("the node is shutting down", e);
    } finally {
      counting.cancel(true);
    }
  }

  private void reportProgress(
      BackupPhase phase, @Nullable ClusterSnapshot snapshot, long doneBytes) {
    BackupProgress.Builder progress =
        BackupProgress.newBuilder().setPhase(phase).setDoneBytes(doneBytes).setAgain(retryReason);
    if (snapshot != null) {
      for (ClusterSnapshot.Part part : snapshot.parts()) {
        progress
            .setOfBytes(progress.getOfBytes() + part.count.getOfBytes())
            .setKeys(progress.getKeys() + part.count.getKeys());
      }
    }
    output.accept(BackupPart.newBuilder().setProgress(progress).build());
  }

  // ---------------------------------------------------------------- file

  private void write(ClusterSnapshot snapshot) throws BackupException {
    ChunkBuffer chunks =
        new ChunkBuffer(bytes -> output.accept(BackupPart.newBuilder().setData(bytes).build()));
    BackupWriter file = new BackupWriter(chunks, request.getOldListpacks());
    file.forValkey(forValkey);
    List<CutCount> counts = snapshot.parts().stream().map(part -> part.count).toList();
    file.begin(state.get(), snapshot.snapshotMillis(), counts, version);
    long previousBytes = 0;
    for (ClusterSnapshot.Part part : snapshot.parts()) {
      export(snapshot, part, file, previousBytes);
      previousBytes += part.count.getOfBytes();
      file.endShard(part.shard.getNumber(), part.exporter.getName(), part.count);
    }
    BackupReport report = file.end();
    chunks.flush();
    output.accept(BackupPart.newBuilder().setReport(report).build());
  }

  private void export(
      ClusterSnapshot snapshot, ClusterSnapshot.Part part, BackupWriter file, long previousBytes)
      throws BackupException {
    long[] lastReportNanos = {System.nanoTime()};
    try {
      nodes.export(
          part.exporter,
          part.request.toBuilder().setUnpaddedStreams(file.hasUnpaddedStreams()).build(),
          chunk -> {
            snapshot.maybeSendKeepAlives(wallMillis.getAsLong());
            file.keys(chunk.getKeys());
            if (System.nanoTime() - lastReportNanos[0] > PROGRESS_INTERVAL.toNanos()) {
              lastReportNanos[0] = System.nanoTime();
              reportProgress(
                  BackupPhase.BACKUP_PHASE_WRITE, snapshot, previousBytes + chunk.getReadBytes());
            }
          });
    } catch (IOException e) {
      throw new BackupException(
          true,
          "shard "
              + part.shard.getNumber()
              + " could not be read completely from node "
              + part.exporter.getName()
              + ": "
              + e.getMessage(),
          e);
    }
  }
}
