package io.flotilla.node.archive;

import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.archiving.CoordinatorProgress;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes a base whenever one is due, while this node leads the metadata group. Thread-safe. */
final class BaseScheduler {
  private static final Logger log = LoggerFactory.getLogger(BaseScheduler.class);

  /** How often the nodes are asked for gaps, log sizes and releases. */
  static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);

  /** Each attempt makes every shard write a snapshot. */
  private static final Duration MAX_BACKOFF = Duration.ofMinutes(10);

  /** A base is due when the log exceeds both limits, which bounds the time of a recovery. */
  private static final long MIN_LOG_BYTES = 1L << 30;

  private static final int MAX_LOG_IN_BASES = 4;

  private final HistoryGuard guard;
  private final ArchiveWriter writer;
  private final ArchiveContext context;
  private final BaseUpload upload;
  private final RetriedTask task;
  private volatile long checkedNanos;
  private volatile long attemptedRequest;
  private volatile long failedRequest;
  private volatile boolean inProgress;

  BaseScheduler(HistoryGuard guard, Executor executor, ArchiveContext context) {
    this.guard = guard;
    this.writer = guard.writer();
    this.context = context;
    this.upload = new BaseUpload(guard, context);
    this.task = new RetriedTask("upload a base", executor, MAX_BACKOFF, context);
    this.checkedNanos = context.nanoTime();
  }

  void tick(ArchiveConfig config) {
    if (config.getBaseRequests() > attemptedRequest) {
      task.resetBackoff();
    }
    if (isRequested(config) || context.hasElapsed(CHECK_INTERVAL, checkedNanos)) {
      task.startIfReady(this::takeIfDue);
    }
  }

  private static boolean isRequested(ArchiveConfig config) {
    return !config.hasLastBase() || config.getBaseRequests() > config.getLastBase().getRequest();
  }

  private void takeIfDue() throws IOException, InterruptedException {
    checkedNanos = context.nanoTime();
    MetadataState state = context.cluster().known();
    ArchiveConfig config = state.getArchive();
    attemptedRequest = config.getBaseRequests();
    ClusterProgress progress = ClusterProgress.collect(context.cluster(), state);
    String reason = reason(state, progress);
    // A log that began after the snapshot would not continue it.
    if (reason == null
        || config.getGeneration() != writer.generation()
        || !progress.hasAllLogs()
        || !guard.mayWrite()) {
      return;
    }
    log.info("taking a base for the archive: reason={}", reason);
    inProgress = true;
    try {
      record(upload.run(), config.getBaseRequests(), progress);
    } catch (IOException | RuntimeException e) {
      failedRequest = config.getBaseRequests();
      throw e;
    } finally {
      inProgress = false;
    }
  }

  private @Nullable String reason(MetadataState state, ClusterProgress progress) {
    ArchiveConfig config = state.getArchive();
    ArchiveConfig.Base last = config.getLastBase();
    if (isRequested(config)) {
      return "request";
    }
    if (progress.hasGap()) {
      return "gap";
    }
    if (Math.abs(context.nowMillis() - last.getTimeMillis()) >= config.getBaseEveryMillis()) {
      return "schedule";
    }
    if (last.getFeatureLevel() != state.getFeatureLevel()
        || (!last.getRelease().equals(context.release()) && progress.allRun(context.release()))) {
      return "upgrade";
    }
    return progress.logBytesSinceBase()
            > Math.max(MIN_LOG_BYTES, MAX_LOG_IN_BASES * last.getBytes())
        ? "log size"
        : null;
  }

  private void record(BaseManifest manifest, long request, ClusterProgress before)
      throws IOException {
    ArchiveConfig.Base.Builder base =
        ArchiveConfig.Base.newBuilder()
            .setTimeMillis(manifest.getTimeMillis())
            .setRequest(request)
            .setFeatureLevel(manifest.getMetadata().getFeatureLevel())
            .setRelease(manifest.getRelease());
    for (BaseShard shard : manifest.getShardsList()) {
      base.setBytes(base.getBytes() + shard.getBytes())
          .addPositionsBuilder()
          .setGroupId(shard.getGroupId())
          .setIndex(shard.getIndex())
          .setLogBytes(before.logBytes(shard.getGroupId()));
    }
    ArchiveConfig unused =
        context
            .cluster()
            .update(config ->
                config.getGeneration() == writer.generation()
                    ? config.toBuilder().setLastBase(base).build()
                    : config);
    context.counters().bases.increment();
    log.info("the archive's base is complete: bytes={}", base.getBytes());
  }

  void report(CoordinatorProgress.Builder progress) {
    String retried = upload.problem();
    progress
        .setBaseError(retried.isEmpty() ? task.error() : retried)
        .setFailedRequest(failedRequest)
        .setBaseInProgress(inProgress);
  }

  void cancel() {
    task.cancel();
  }
}
