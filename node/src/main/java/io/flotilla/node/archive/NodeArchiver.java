package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.raft.storage.PinnedSnapshot;
import io.flotilla.proto.archiving.NodeProgress;
import io.flotilla.proto.archiving.ProbeRequest;
import io.flotilla.proto.archiving.ProbeResponse;
import io.flotilla.proto.archiving.ProgressRequest;
import io.flotilla.proto.archiving.UploadLogRequest;
import io.flotilla.proto.archiving.UploadLogResponse;
import io.flotilla.proto.archiving.UploadSnapshotRequest;
import io.flotilla.proto.archiving.UploadSnapshotResponse;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this node's part of archiving: a {@link LogUploader} for each shard that it leads, and the
 * {@link ArchiveCoordinator} if it leads the metadata group. Thread-safe. Whatever waits for the
 * store does so without the lock, on threads that nothing else needs and that closing abandons.
 */
public final class NodeArchiver implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NodeArchiver.class);

  private static final Duration TICK = Duration.ofMillis(200);
  private static final Duration LIMITS_TICK = Duration.ofSeconds(1);

  /** The timeout of a call to the store that carries little data. */
  static final Duration STORE_TIMEOUT = Duration.ofSeconds(20);

  /** Enough to hide the latency of S3. */
  private static final int LOG_THREADS = 4;

  /** This node's replicas and disk. Methods do not block. */
  public interface Host {
    List<ArchivedShard> shards();

    /** The term in which this node is the metadata group's leader and ready; -1 if it is not. */
    long metadataLeaderTerm();

    /** Whether the disk is about to reach the usage at which the node gives up its writes. */
    boolean isLowOnDisk();
  }

  private final ArchiveContext context;
  private final long maxObjectBytes;
  private final MemoryPool pool;
  private final Host host;
  private final RetainedLogs retained;
  private final StoreCalls calls = new StoreCalls();
  private final ScheduledExecutorService ticks =
      Executors.newScheduledThreadPool(1, threads("ticks"));
  private final ExecutorService logThreads =
      Executors.newFixedThreadPool(LOG_THREADS, threads("log"));
  private final ExecutorService baseThread = Executors.newSingleThreadExecutor(threads("base"));
  private final ExecutorService taskThreads = Executors.newCachedThreadPool(threads("task"));
  private final SnapshotUploads snapshots;
  private final RetriedTask ending;
  private final Map<GroupId, LogUploader> uploaders = new HashMap<>();
  private @Nullable ArchiveWriter writer;
  private @Nullable HistoryGuard guard;
  private @Nullable RetriedTask claiming;
  private @Nullable Future<?> ticking;
  private @Nullable ArchiveCoordinator coordinator;
  private ArchiveConfig config = ArchiveConfig.getDefaultInstance();
  private boolean closed;

  public NodeArchiver(
      ArchiveContext context,
      Host host,
      RetainedLogs retained,
      LocalBackupSnapshots pinned,
      HeapPlan heap) {
    this.maxObjectBytes =
        Math.min(ArchiveObjects.SPLIT_BYTES, heap.bytes(HeapShare.ARCHIVE_OBJECT));
    this.pool = heap.pool();
    this.context = context;
    this.host = host;
    this.retained = retained;
    this.snapshots =
        new SnapshotUploads(new BackupPins(pinned), baseThread, SnapshotUploads.newRetries());
    this.ending = new RetriedTask("end its use of the logs", taskThreads, STORE_TIMEOUT, context);
  }

  private static ThreadFactory threads(String name) {
    return Thread.ofPlatform().daemon().name("flotilla-archive-" + name + "-", 0).factory();
  }

  /** Call once the node belongs to a cluster. */
  public void start() {
    var unused = every(LIMITS_TICK, this::enforceLimits);
  }

  private Future<?> every(Duration period, Runnable task) {
    Runnable guarded =
        () -> {
          try {
            task.run();
          } catch (RuntimeException e) {
            if (!ticks.isShutdown()) {
              log.warn("a periodic task of the archive failed unexpectedly, retrying", e);
            }
          }
        };
    return ticks.scheduleWithFixedDelay(guarded, 0, period.toNanos(), TimeUnit.NANOSECONDS);
  }

  private void enforceLimits() {
    ArchiveConfig active = ArchiveConfigs.active(context.cluster().known());
    boolean lowOnDisk = host.isLowOnDisk();
    snapshots.tick(lowOnDisk);
    retained.enforceLimits(host.shards(), active == null ? 0 : active.getGeneration(), lowOnDisk);
    if (active == null && !ledAndArchiving().isEmpty()) {
      ending.startIfReady(this::endArchiving);
    }
    if (active != null) {
      tick(); // Starts the faster ticks if the archive is new.
      claimEarly();
    }
  }

  /** A claim needs the metadata group, which may have no quorum when this node becomes a leader. */
  private synchronized void claimEarly() {
    HistoryGuard current = guard;
    if (current != null && claiming != null && !current.hasClaimed() && knowsTime()) {
      claiming.startIfReady(current::mayWrite);
    }
  }

  private List<ArchivedShard> ledAndArchiving() {
    return host.shards().stream()
        .filter(shard -> shard.archiveState().getOn() && shard.leaderTerm() >= 0)
        .toList();
  }

  /**
   * Reads the metadata after each shard's state, so that it cannot end a generation that is new.
   */
  private void endArchiving() throws IOException, InterruptedException {
    for (ArchivedShard shard : ledAndArchiving()) {
      ArchiveState state = shard.archiveState();
      if (ArchiveConfigs.active(context.cluster().latest()) == null) {
        long unused =
            shard.commit(
                now -> new LogEntry.Archived(now, state.getGeneration(), false, state.getIndex()));
      }
    }
  }

  private synchronized void tick() {
    MetadataState state = context.cluster().known();
    ArchiveConfig active = closed ? null : ArchiveConfigs.active(state);
    if (writer != null && (active == null || active.getGeneration() != writer.generation())) {
      endGeneration(writer);
    }
    if (active == null) {
      return;
    }
    config = active;
    if (guard == null) {
      writer = newWriter(active, ArchiveConfigs.keys(state));
      guard = new HistoryGuard(writer, context);
      claiming = new RetriedTask("store a claim", taskThreads, STORE_TIMEOUT, context);
      ticking = every(TICK, this::tick);
    }
    if (knowsTime()) {
      tickUploaders(state, guard);
      tickCoordinator(state, guard);
    }
  }

  /** A node that leads has heard from others, unless it is the only voter. */
  private boolean knowsTime() {
    return context
        .majority()
        .isKnown(() -> host.metadataLeaderTerm() >= 0 || !ledAndArchiving().isEmpty());
  }

  private ArchiveWriter newWriter(ArchiveConfig active, ArchiveKeys keys) {
    return new ArchiveWriter(
        new TimedStore(active.getUrl(), ArchiveStore::reopen, calls, STORE_TIMEOUT),
        keys,
        active.getGeneration(),
        (int) maxObjectBytes,
        context.counters(),
        pool);
  }

  private void endGeneration(ArchiveWriter ended) {
    if (ticking != null) {
      ticking.cancel(false);
    }
    if (claiming != null) {
      claiming.cancel();
    }
    uploaders.values().forEach(LogUploader::cancel);
    uploaders.clear();
    if (coordinator != null) {
      coordinator.cancel();
    }
    coordinator = null;
    writer = null;
    guard = null;
    ended.store().close();
  }

  private void tickUploaders(MetadataState state, HistoryGuard current) {
    Map<String, String> shardIds = new HashMap<>();
    state.getShardsList().forEach(shard -> shardIds.put(shard.getGroupId(), shard.getId()));
    Map<GroupId, LogUploader> obsolete = new HashMap<>(uploaders);
    uploaders.clear();
    for (ArchivedShard shard : host.shards()) {
      String shardId = shardIds.get(shard.group().toString());
      long term = shard.leaderTerm();
      LogUploader uploader = obsolete.get(shard.group());
      if (shardId != null && uploader != null && uploader.term() == term) {
        obsolete.remove(shard.group());
        uploaders.put(shard.group(), uploader);
      } else if (shardId != null && term >= 0) {
        uploaders.put(
            shard.group(), new LogUploader(shard, shardId, term, current, this::runRound, context));
      }
    }
    obsolete.values().forEach(LogUploader::cancel);
    uploaders.values().forEach(uploader -> uploader.tick(config));
  }

  /** Ticks right after a round that uploaded, so that a backlog continues without a pause. */
  private void runRound(Runnable round) {
    logThreads.execute(() -> {
      long before = context.counters().uploadedBytes.sum();
      round.run();
      if (context.counters().uploadedBytes.sum() > before) {
        tick();
      }
    });
  }

  private void tickCoordinator(MetadataState state, HistoryGuard current) {
    long term = host.metadataLeaderTerm();
    if (coordinator != null && coordinator.term() != term) {
      coordinator.cancel();
      coordinator = null;
    }
    if (coordinator == null && term >= 0) {
      coordinator = new ArchiveCoordinator(term, current, taskThreads, context);
    }
    if (coordinator != null) {
      coordinator.tick(state);
    }
  }

  // Calls from other nodes

  public synchronized NodeProgress progress(ProgressRequest request) {
    uploaders.forEach(
        (group, uploader) -> uploader.hurry(request.getWantedRoundsOrDefault(group.toString(), 0)));
    if (writer == null || request.getWantedRoundsCount() > 0) {
      tick();
    }
    NodeProgress.Builder progress =
        NodeProgress.newBuilder()
            .setRelease(context.release())
            .setAddressHash(context.addressHash())
            .setWallMillis(context.clocks().wallMillis().getAsLong());
    if (writer != null && writer.generation() == request.getGeneration()) {
      uploaders.values().forEach(uploader -> progress.addShards(uploader.progress()));
      progress.setBacklogBytes(retained.backlogBytes());
      if (coordinator != null) {
        progress.setCoordinator(coordinator.progress());
      }
    }
    return progress.build();
  }

  /** The largest lag among the groups that this node leads; 0 if archiving is off. */
  public synchronized long lagMillis() {
    return uploaders.values().stream()
        .mapToLong(uploader -> ArchiveConfigs.lagMillis(config, uploader.progress()))
        .reduce(coordinator == null ? 0 : coordinator.progress().getMetadataLagMillis(), Math::max);
  }

  /** When the cluster began its history; 0 for its first one, and if archiving is off. */
  public synchronized long historyStartedMillis() {
    return writer == null ? 0 : config.getHistory().getStartedMillis();
  }

  public ProbeResponse probe(ProbeRequest request) {
    try (ArchiveStore store =
        new TimedStore(request.getUrl(), ArchiveStore::open, calls, STORE_TIMEOUT)) {
      return StoreCheck.execute(
          store, new ArchiveKeys(context.cluster().known().getClusterId()), request);
    }
  }

  public UploadLogResponse uploadLog(UploadLogRequest request)
      throws IOException, InterruptedException {
    ArchiveWriter current = writerOf(request.getLog().getGeneration());
    for (ArchivedShard shard : host.shards()) {
      if (shard.group().toString().equals(request.getGroupId())) {
        return SegmentUpload.forLeader(current, shard, request);
      }
    }
    return UploadLogResponse.getDefaultInstance();
  }

  public UploadSnapshotResponse uploadSnapshot(UploadSnapshotRequest request)
      throws IOException, InterruptedException {
    return snapshots.startOrPoll(writerOf(request.getGeneration()), request);
  }

  private synchronized ArchiveWriter writerOf(long generation) throws IOException {
    if (writer == null || writer.generation() != generation) {
      tick();
    }
    if (writer == null || writer.generation() != generation) {
      throw new IOException("it has another configuration of the archive");
    }
    return writer;
  }

  @Override
  public synchronized void close() {
    closed = true;
    ending.cancel();
    if (writer != null) {
      endGeneration(writer);
    }
    Stream.of(ticks, logThreads, baseThread, taskThreads).forEach(ExecutorService::shutdownNow);
  }

  private record BackupPins(LocalBackupSnapshots pinned) implements SnapshotUploads.Pins {
    @Override
    public SnapshotUploads.Pin get(GroupId group, long id) throws IOException {
      PinnedSnapshot snapshot = pinned.counted(group, id);
      return new SnapshotUploads.Pin(snapshot.position(), snapshot::open);
    }

    @Override
    public boolean contains(GroupId group, long id) {
      return pinned.contains(group, id);
    }

    @Override
    public void release(GroupId group, long id) {
      pinned.release(group, id);
    }
  }
}
