package io.flotilla.node.archive;

import io.flotilla.node.archive.format.MetadataChecksum;
import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archiving.ShardProgress;
import io.flotilla.proto.archiving.UploadLogRequest;
import io.flotilla.proto.archiving.UploadLogResponse;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Archives a shard's log while this replica leads it, for one term and one generation.
 *
 * <p>Each round commits an {@link LogEntry.Archived} entry with what the store has confirmed, and
 * then uploads the entries up to and including that one, whose timestamp also advances an idle
 * shard. Committed entries never differ within a history, so a deposed leader's uploads do no harm.
 *
 * <p>Thread-safe. Rounds run one at a time on the executor.
 */
final class LogUploader {
  private static final Logger log = LoggerFactory.getLogger(LogUploader.class);

  /** How long missing entries are awaited from a replica that does not respond. */
  static final Duration REPLICA_WAIT = Duration.ofMinutes(1);

  static final Duration MAX_BACKOFF = Duration.ofSeconds(5);

  /** The size after a failure, so that retries during an outage cost little CPU and memory. */
  private static final int RETRY_BYTES = 64 << 10;

  private final ArchivedShard shard;
  private final String shardId;
  private final long term;
  private final HistoryGuard guard;
  private final ArchiveWriter writer;
  private final ArchiveContext context;
  private final RetriedTask task;
  private final StoredLogCheck stored;
  private final long leadingSinceMillis;

  /** Invariant: the store has confirmed all of it. Ahead of the replicated state by one round. */
  private volatile @Nullable ArchivedLog confirmed;

  private volatile boolean hasBacklog = true;
  private volatile long roundNanos;
  private final AtomicLong begunRounds = new AtomicLong();
  private volatile long wantedRounds;
  private volatile Committed committed = new Committed(0, 0);
  private volatile OptionalLong lackingSinceNanos = OptionalLong.empty();

  /** A round, and the index of its entry. */
  private record Committed(long round, long index) {}

  LogUploader(
      ArchivedShard shard,
      String shardId,
      long term,
      HistoryGuard guard,
      Executor executor,
      ArchiveContext context) {
    this.shard = shard;
    this.shardId = shardId;
    this.term = term;
    this.guard = guard;
    this.writer = guard.writer();
    this.context = context;
    this.task =
        new RetriedTask("upload the log of group " + shard.group(), executor, MAX_BACKOFF, context);
    this.stored = new StoredLogCheck(shard, writer);
    this.leadingSinceMillis = shard.nowMillis();
  }

  long term() {
    return term;
  }

  /** Begins one round ahead of the schedule, unless this many have begun. */
  synchronized void hurry(long rounds) {
    wantedRounds = Math.max(wantedRounds, Math.min(rounds, begunRounds.get() + 1));
  }

  /** Starts a round if one is due. */
  void tick(ArchiveConfig config) {
    if (hasBacklog
        || isWanted()
        || context.hasElapsed(Duration.ofMillis(config.getUploadEveryMillis()), roundNanos)) {
      task.startIfReady(() -> round(config));
    }
  }

  /** After the clock was set back, only a new segment tells readers how far the log has come. */
  private boolean isWanted() {
    ArchivedLog current = confirmed;
    return begunRounds.get() < wantedRounds
        || (current != null && current.getTimeMillis() > shard.nowMillis());
  }

  private void round(ArchiveConfig config) throws IOException, InterruptedException {
    hasBacklog = true;
    roundNanos = context.nanoTime();
    long round = begunRounds.incrementAndGet();
    if (shard.applied().featureLevel() < FeatureLevel.ARCHIVE) {
      return; // The shard follows the metadata's level within moments.
    }
    ArchivedLog before = confirmedOrReplicated(config);
    confirmed = before;
    long lastIndex = commit(before);
    committed = new Committed(round, lastIndex);
    UploadLogRequest request = request(before, lastIndex);
    try {
      boolean checks = stored.isDue() || round <= wantedRounds;
      if ((checks && !checkHistory(before)) || !guard.mayWrite()) {
        return;
      }
    } catch (IOException e) {
      skipLostEntries(config, request);
      throw e;
    }
    ArchivedLog after =
        shard.hasEntry(before.getIndex() + 1)
            ? SegmentUpload.run(writer, shard, request)
            : uploadElsewhereOrSkip(config, request);
    stored.uploaded(after);
    confirmed = after;
    lackingSinceNanos = OptionalLong.empty();
    hasBacklog = after.getIndex() < lastIndex;
  }

  /** Records a gap while the store is down, so that the replicas retain the entries after it. */
  private void skipLostEntries(ArchiveConfig config, UploadLogRequest request) {
    try {
      if (!shard.hasEntry(request.getLog().getIndex() + 1)) {
        confirmed = uploadElsewhereOrSkip(config, request.toBuilder().setDryRun(true).build());
        lackingSinceNanos = OptionalLong.empty();
      }
    } catch (IOException e) {
      log.debug("another replica may have the entries that are not archived", e);
    }
  }

  private long commit(ArchivedLog before) throws IOException, InterruptedException {
    return shard.commit(now ->
        new LogEntry.Archived(
            now, before.getGeneration(), true, before.getIndex(), before, shard.clockSkewMillis()));
  }

  /** Returns whether the store holds only this cluster's history, and otherwise leaves it. */
  private boolean checkHistory(ArchivedLog before) throws IOException, InterruptedException {
    if (!stored.run(before.getIndex(), () -> commit(before))) {
      guard.leave("the archive has log entries that group " + groupId() + " lacks");
      return false;
    }
    return guard.checkClaims();
  }

  private ArchivedLog confirmedOrReplicated(ArchiveConfig config)
      throws IOException, InterruptedException {
    long generation = writer.generation();
    if (shard.archiveState().getGeneration() < generation) {
      // The state machine lowers the first to the index before this entry.
      long index = config.getInitialGroupsList().contains(groupId()) ? Long.MAX_VALUE : -1;
      long unused = shard.commit(now -> new LogEntry.Archived(now, generation, true, index));
    }
    ArchiveState state = shard.applied().archive();
    if (state.getGeneration() != generation || !state.getOn()) {
      throw new IOException("the shard has stopped writing to this archive");
    }
    ArchivedLog current = confirmed;
    if (current != null && current.getIndex() >= state.getIndex()) {
      return current;
    }
    return state.hasLog()
        ? state.getLog()
        : ArchivedLog.newBuilder()
            .setGeneration(generation)
            .setStartIndex(state.getIndex())
            .setIndex(state.getIndex())
            .setTimeMillis(shard.nowMillis())
            .setClockSkewMillis(shard.clockSkewMillis())
            .build();
  }

  private UploadLogRequest request(ArchivedLog before, long lastIndex) {
    MetadataState metadata = context.cluster().known();
    return UploadLogRequest.newBuilder()
        .setGroupId(groupId())
        .setShardId(shardId)
        .setLog(before)
        .setLastIndex(lastIndex)
        .setMaxBytes(task.error().isEmpty() ? writer.maxObjectBytes() : RETRY_BYTES)
        .setMetadataVersion(metadata.getVersion())
        .setMetadataChecksum(MetadataChecksum.of(metadata))
        .build();
  }

  /** A replica lacks entries if it has received a snapshot, or has purged its backlog. */
  private ArchivedLog uploadElsewhereOrSkip(ArchiveConfig config, UploadLogRequest request)
      throws IOException {
    long sinceNanos = lackingSinceNanos.orElse(context.nanoTime());
    lackingSinceNanos = OptionalLong.of(sinceNanos);
    String obstacle = "";
    for (Node node : otherReplicas()) {
      try {
        UploadLogResponse response = context.cluster().uploadLog(node, request);
        if (response.hasLog()) {
          return response.getLog();
        }
        if (!response.getError().isEmpty()) {
          obstacle = "node " + node.getName() + ": " + response.getError();
        }
      } catch (IOException e) {
        if (!context.hasElapsed(REPLICA_WAIT, sinceNanos)) {
          obstacle = String.valueOf(e.getMessage());
        }
      }
    }
    if (!obstacle.isEmpty()) {
      throw new IOException("the leader needs another replica's log entries, but " + obstacle);
    }
    return skip(config, request);
  }

  private List<Node> otherReplicas() {
    MetadataState state = context.cluster().known();
    List<String> replicas =
        state.getShardsList().stream()
            .filter(each -> each.getId().equals(shardId))
            .flatMap(each -> each.getReplicasList().stream())
            .toList();
    return state.getNodesList().stream()
        .filter(node -> replicas.contains(node.getId()) && !node.getId().equals(context.nodeId()))
        .toList();
  }

  /** Restarts the log at the last base if possible. Otherwise only the next base can use it. */
  private ArchivedLog skip(ArchiveConfig config, UploadLogRequest request) throws IOException {
    ArchivedLog before = request.getLog();
    long baseIndex = ArchiveConfigs.basePosition(config, groupId()).getIndex();
    long startIndex =
        baseIndex > before.getIndex() && shard.hasEntry(baseIndex + 1)
            ? baseIndex
            : request.getLastIndex() - 1;
    log.warn(
        "no replica has log entries that are not archived, so the archive has a gap until the next"
            + " base: group={} firstIndex={} lastIndex={}",
        groupId(),
        before.getIndex() + 1,
        startIndex);
    context.counters().gaps.increment();
    return before.toBuilder()
        .setStartIndex(startIndex)
        .setIndex(startIndex)
        .setGapMillis(
            ArchiveConfigs.hasGap(config, groupId(), before)
                ? before.getGapMillis()
                : before.getTimeMillis())
        .build();
  }

  ShardProgress progress() {
    Committed last = committed;
    ShardProgress.Builder progress =
        ShardProgress.newBuilder()
            .setGroupId(groupId())
            .setTerm(term)
            .setUnchecked(!stored.hasPassed())
            .setLeadingSinceMillis(leadingSinceMillis)
            .setBegunRounds(begunRounds.get())
            .setCommittedRound(last.round())
            .setCommittedIndex(last.index())
            .setError(task.error());
    ArchivedLog current = confirmed;
    ArchiveState state = shard.archiveState();
    if (current != null) {
      progress.setLog(current);
    } else if (state.getLog().getGeneration() == writer.generation()) {
      progress.setLog(state.getLog());
    }
    return progress.setNowMillis(shard.nowMillis()).build();
  }

  private String groupId() {
    return shard.group().toString();
  }

  void cancel() {
    task.cancel();
  }
}
