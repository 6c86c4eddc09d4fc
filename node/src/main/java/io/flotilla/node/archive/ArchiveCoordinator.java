package io.flotilla.node.archive;

import io.flotilla.proto.archiving.CoordinatorProgress;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metadata leader's part of archiving, for one term and one generation: bases, metadata records
 * and retention. Each runs on its own thread. Thread-safe.
 */
final class ArchiveCoordinator {
  private static final Logger log = LoggerFactory.getLogger(ArchiveCoordinator.class);

  /** Objects also expire between bases. Each pass lists the archive. */
  private static final Duration RETENTION_INTERVAL = Duration.ofHours(1);

  private final long term;
  private final HistoryGuard guard;
  private final ArchiveWriter writer;
  private final ArchiveContext context;
  private final BaseScheduler bases;
  private final MetadataRecorder metadata;
  private final RetriedTask retention;
  private volatile @Nullable RetentionPass lastPass;

  private record RetentionPass(long baseMillis, long retainMillis, long nanos) {}

  ArchiveCoordinator(long term, HistoryGuard guard, Executor executor, ArchiveContext context) {
    this.term = term;
    this.guard = guard;
    this.writer = guard.writer();
    this.context = context;
    this.bases = new BaseScheduler(guard, executor, context);
    this.metadata = new MetadataRecorder(guard, executor, context);
    this.retention =
        new RetriedTask("delete expired objects", executor, Duration.ofMinutes(5), context);
  }

  long term() {
    return term;
  }

  void tick(MetadataState state) {
    ArchiveConfig config = state.getArchive();
    metadata.tick(state);
    bases.tick(config);
    if (config.hasLastBase() && isRetentionDue(config)) {
      retention.startIfReady(() -> deleteExpired(config));
    }
  }

  private boolean isRetentionDue(ArchiveConfig config) {
    RetentionPass last = lastPass;
    return last == null
        || last.baseMillis != config.getLastBase().getTimeMillis()
        || last.retainMillis != config.getRetainMillis()
        || context.hasElapsed(RETENTION_INTERVAL, last.nanos);
  }

  private void deleteExpired(ArchiveConfig config) throws IOException, InterruptedException {
    if (!guard.mayWrite() || !guard.checkClaims()) {
      return;
    }
    int deleted =
        ArchiveRetention.run(
            writer.store(), writer.keys(), context.nowMillis(), config.getRetainMillis());
    if (deleted > 0) {
      log.info("deleted the archive's expired objects: count={}", deleted);
    }
    lastPass =
        new RetentionPass(
            config.getLastBase().getTimeMillis(), config.getRetainMillis(), context.nanoTime());
  }

  CoordinatorProgress progress() {
    CoordinatorProgress.Builder progress =
        CoordinatorProgress.newBuilder().setTerm(term).setRetentionError(retention.error());
    bases.report(progress);
    metadata.report(progress);
    return progress.build();
  }

  void cancel() {
    bases.cancel();
    metadata.cancel();
    retention.cancel();
  }
}
