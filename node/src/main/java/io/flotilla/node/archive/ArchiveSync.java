package io.flotilla.node.archive;

import io.flotilla.node.archive.ArchiveException.Reason;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.CoordinatorProgress;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * One wait until all earlier writes are recoverable. It only polls the nodes, so it continues
 * through failovers. It ends by archiving the indexes that it waited for, as part of the metadata,
 * so that a recovery includes them whatever their times are. Not thread-safe.
 */
final class ArchiveSync {
  /** How long uploads may fail before the wait does: a call that is already hung, and a retry. */
  static final Duration MAX_FAILING =
      NodeArchiver.STORE_TIMEOUT.plus(LogUploader.MAX_BACKOFF).plusSeconds(5);

  private final ArchiveContext context;
  private long generation;

  private SyncTarget target = new SyncTarget();

  /** The base that this wait has requested; 0 for none. */
  private long request;

  /** The version of the metadata that has the target's indexes; 0 until they are reached. */
  private long syncedVersion;

  private long healthyNanos;

  /** The state must be the latest. */
  ArchiveSync(ArchiveContext context, MetadataState state) {
    this.context = context;
    this.generation = state.getArchive().getGeneration();

    this.healthyNanos = context.nanoTime();
  }

  void requestBase() throws IOException {
    request = context.cluster().update(ArchiveConfigs::withBaseRequest).getBaseRequests();
  }

  /** Returns the status once the wait is over. */
  Optional<ArchiveStatus> poll() throws ArchiveException, IOException, InterruptedException {
    MetadataState state = context.cluster().known();
    ArchiveConfig config = ArchiveConfigs.active(state);
    followNewHistory(state.getArchive());
    if (config == null || config.getGeneration() != generation) {
      throw new ArchiveException(
          Reason.ARCHIVE_OFF, "another command has stopped or replaced the archive");
    }
    ClusterProgress progress =
        ClusterProgress.collect(context.cluster(), state, target.wantedRounds());
    String error = progress.uploadError();
    if (!config.hasLastBase() || config.getLastBase().getRequest() < request || progress.hasGap()) {
      target = new SyncTarget(); // The logs must also pass the new base.
      syncedVersion = 0;
      if (error.isEmpty()) {
        error = baseError(progress.coordinator());
        if (!error.isEmpty() && progress.coordinator().getBaseInProgress()) {
          return Optional.empty(); // A retry takes as long as any base.
        }
      }
    } else if (isArchived(progress, state)) {
      return Optional.of(progress.status());
    }
    failIfPersistent(error);
    return Optional.empty();
  }

  private void followNewHistory(ArchiveConfig config) {
    if (ArchiveConfigs.beginsHistoryAfter(config, generation)) {
      generation = config.getGeneration();
      target = new SyncTarget();
      syncedVersion = 0;
      request = 0; // The history begins with a base.
    }
  }

  private boolean isArchived(ClusterProgress progress, MetadataState state) throws IOException {
    if (syncedVersion == 0 && target.isReached(progress, state.getShardsList())) {
      ArchiveConfig unused =
          context
              .cluster()
              .update(config ->
                  config.getGeneration() == generation
                      ? ArchiveConfigs.withSynced(config, target.indexes())
                      : config);
      syncedVersion = context.cluster().latest().getVersion();
    }
    return syncedVersion != 0 && progress.coordinator().getMetadataVersion() >= syncedVersion;
  }

  /** An earlier failure may be minutes old, so only one after this wait's own request counts. */
  private String baseError(CoordinatorProgress coordinator) throws IOException {
    if (request == 0 && !coordinator.getBaseInProgress() && !coordinator.getBaseError().isEmpty()) {
      requestBase();
    }
    return request > 0 && coordinator.getFailedRequest() >= request
        ? coordinator.getBaseError()
        : "";
  }

  private void failIfPersistent(String error) throws ArchiveException {
    if (error.isEmpty()) {
      healthyNanos = context.nanoTime();
    } else if (context.hasElapsed(MAX_FAILING, healthyNanos)) {
      throw new ArchiveException(
          Reason.ARCHIVE_FAILING,
          "the archive is not up to date: "
              + error
              + ". Archiving is on and keeps trying; see `flotilla archive status`");
    }
  }
}
