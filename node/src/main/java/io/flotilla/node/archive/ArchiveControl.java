package io.flotilla.node.archive;

import io.flotilla.node.archive.ArchiveException.Reason;
import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.text.ArchiveUrl;
import io.flotilla.statemachine.command.FeatureLevel;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The node's side of {@code flotilla archive start}, {@code stop}, {@code status} and {@code sync}.
 * Methods block, and throw {@link IOException} if the metadata group is unavailable.
 */
public final class ArchiveControl {
  private static final Logger log = LoggerFactory.getLogger(ArchiveControl.class);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /** How long an archive that is stopped or replaced gets for its last upload. */
  private static final Duration LAST_SYNC_TIMEOUT = Duration.ofSeconds(3);

  private static final long MAX_PERIOD_MILLIS = Duration.ofDays(36_500).toMillis();

  /** Longer intervals would count as lag. */
  private static final long MAX_UPLOAD_EVERY_MILLIS = Duration.ofMinutes(2).toMillis();

  private static final long MIN_PERIOD_MILLIS = 1000;
  private static final long MIN_UPLOAD_EVERY_MILLIS = 100;
  private static final int MAX_URL_LENGTH = 2048;

  private static final ArchiveConfig DEFAULTS =
      ArchiveConfig.newBuilder()
          .setBaseEveryMillis(Duration.ofHours(24).toMillis())
          .setUploadEveryMillis(Duration.ofSeconds(10).toMillis())
          .setRetainMillis(Duration.ofDays(7).toMillis())
          .build();

  private final ArchiveContext context;
  private final ArchiveCluster cluster;

  public ArchiveControl(ArchiveContext context) {
    this.context = context;
    this.cluster = context.cluster();
  }

  /** Starts a new generation, or only changes the schedule if the archive is already at the URL. */
  public ArchiveStatus start(StartArchiveRequest request)
      throws ArchiveException, IOException, InterruptedException {
    validateSchedule(request);
    String url = canonical(request.getUrl());
    MetadataState state = cluster.latest();
    requireLevel(state, FeatureLevel.ARCHIVE, "archiving");
    if (ArchiveUrl.parse(url) instanceof ArchiveUrl.S3 s3
        && (s3.virtualHosted() || !s3.encryption().isEmpty())) {
      requireLevel(state, FeatureLevel.S3_OPTIONS, "a URL with addressing, sse or kms-key");
    }
    ArchiveKeys keys = ArchiveConfigs.keys(state);
    StoreCheck check = new StoreCheck(cluster, state, url);
    ArchiveConfig active = ArchiveConfigs.active(state);
    if (active != null
        && active.getUrl().equals(url)
        && !check.hasLost(keys.marker(active.getGeneration()))) {

      changeInAnyHistory(state, config -> withSchedule(config, request));
    } else {
      // After an unsafe recovery, shards may know a later generation than the metadata does.
      long generation = Math.max(state.getArchive().getGeneration() + 1, context.nowMillis());
      check.run(keys.marker(generation));
      syncBriefly(state);
      change(state, config -> withSchedule(restarted(state, config, url, generation), request));
      log.info("archiving has started: url={} generation={}", url, generation);
    }
    return status(cluster.known());
  }

  private static void requireLevel(MetadataState state, int level, String subject)
      throws ArchiveException {
    if (state.getFeatureLevel() < level) {
      throw new ArchiveException(
          Reason.OLD_LEVEL,
          "%s requires feature level %d, but the cluster is at level %d: run `flotilla upgrade finalize`"
              .formatted(subject, level, state.getFeatureLevel()));
    }
  }

  private static void validateSchedule(StartArchiveRequest request) throws ArchiveException {
    requireRange(
        "--base-every",
        request.getBaseEveryMillis(),
        MIN_PERIOD_MILLIS,
        MAX_PERIOD_MILLIS,
        "1s and 36500d");
    requireRange(
        "--retain",
        request.getRetainMillis(),
        MIN_PERIOD_MILLIS,
        MAX_PERIOD_MILLIS,
        "1s and 36500d");
    requireRange(
        "--upload-every",
        request.getUploadEveryMillis(),
        MIN_UPLOAD_EVERY_MILLIS,
        MAX_UPLOAD_EVERY_MILLIS,
        "100ms and 2m");
  }

  private static String canonical(String url) throws ArchiveException {
    if (url.length() > MAX_URL_LENGTH) {
      throw new ArchiveException(
          Reason.BAD_ARGUMENT, "an archive's URL has at most " + MAX_URL_LENGTH + " characters");
    }
    try {
      return ArchiveUrl.parse(url).toString();
    } catch (IllegalArgumentException e) {
      throw new ArchiveException(Reason.BAD_ARGUMENT, String.valueOf(e.getMessage()));
    }
  }

  private static void requireRange(String option, long millis, long min, long max, String range)
      throws ArchiveException {
    if (millis != 0 && (millis < min || millis > max)) {
      throw new ArchiveException(Reason.BAD_ARGUMENT, option + " must be between " + range);
    }
  }

  private ArchiveConfig restarted(
      MetadataState state, ArchiveConfig config, String url, long generation) {
    return ArchiveConfigs.restarted(
            state, state.hasArchive() ? config : DEFAULTS, generation, context.nowMillis())
        .setUrl(url)
        .build();
  }

  private static ArchiveConfig withSchedule(ArchiveConfig config, StartArchiveRequest request) {
    ArchiveConfig given =
        ArchiveConfig.newBuilder()
            .setBaseEveryMillis(request.getBaseEveryMillis())
            .setUploadEveryMillis(request.getUploadEveryMillis())
            .setRetainMillis(request.getRetainMillis())
            .build();
    return config.toBuilder().mergeFrom(given).build(); // Merging skips zeros.
  }

  public ArchiveStatus stop() throws ArchiveException, IOException, InterruptedException {
    MetadataState state = cluster.latest();
    if (ArchiveConfigs.active(state) != null) {
      syncBriefly(state);
      changeInAnyHistory(state, config -> config.toBuilder().setEnabled(false).build());
      log.info("archiving has stopped: url={}", state.getArchive().getUrl());
    }
    return status(cluster.known());
  }

  /** Applies an edit, unless another command has started or stopped archiving since that state. */
  private void change(MetadataState state, UnaryOperator<ArchiveConfig> edit)
      throws ArchiveException, IOException {
    ArchiveConfig seen = state.getArchive();
    ArchiveConfig result =
        cluster.update(config -> isSameRun(config, seen) ? edit.apply(config) : config);
    if (!isSameRun(result, edit.apply(seen))) {
      throw new ArchiveException(
          Reason.ARCHIVE_OFF,
          "another command has started or stopped the archive meanwhile, or it has begun a new history; try again");
    }
  }

  /** The same, for an edit that remains valid if the cluster has begun a new history meanwhile. */
  private void changeInAnyHistory(MetadataState state, UnaryOperator<ArchiveConfig> edit)
      throws ArchiveException, IOException {
    try {
      change(state, edit);
    } catch (ArchiveException e) {
      MetadataState latest = cluster.latest();
      if (!ArchiveConfigs.beginsHistoryAfter(
          latest.getArchive(), state.getArchive().getGeneration())) {
        throw e;
      }
      change(latest, edit);
    }
  }

  private static boolean isSameRun(ArchiveConfig one, ArchiveConfig other) {
    return one.getGeneration() == other.getGeneration() && one.getEnabled() == other.getEnabled();
  }

  private void syncBriefly(MetadataState state) throws IOException, InterruptedException {
    if (ArchiveConfigs.active(state) == null || !state.getArchive().hasLastBase()) {
      return;
    }
    long startNanos = context.nanoTime();
    try {
      ArchiveStatus unused =
          await(
              new ArchiveSync(context, state),
              () -> context.hasElapsed(LAST_SYNC_TIMEOUT, startNanos));
    } catch (ArchiveException e) {
      log.warn("the latest writes may be missing from the archive: cause={}", e.getMessage());
    }
  }

  /** Needs no quorum, unless archiving appears to be off. */
  public ArchiveStatus status() throws IOException, InterruptedException {
    MetadataState known = cluster.known();
    return status(ArchiveConfigs.active(known) == null ? cluster.latest() : known);
  }

  private ArchiveStatus status(MetadataState state) throws InterruptedException {
    return ArchiveConfigs.active(state) == null
        ? ArchiveStatus.newBuilder()
            .setClusterId(state.getClusterId())
            .setUrl(state.getArchive().getUrl())
            .build()
        : ClusterProgress.collect(cluster, state).status();
  }

  /**
   * Waits until all earlier writes are recoverable.
   *
   * @param isAbandoned whether the caller has stopped waiting
   */
  public ArchiveStatus sync(boolean base, BooleanSupplier isAbandoned)
      throws ArchiveException, IOException, InterruptedException {
    MetadataState state = cluster.latest();
    if (ArchiveConfigs.active(state) == null) {
      throw new ArchiveException(
          Reason.ARCHIVE_OFF, "archiving is off: run `flotilla archive start URL`");
    }
    ArchiveSync sync = new ArchiveSync(context, state);
    if (base) {
      sync.requestBase();
    }
    return await(sync, isAbandoned);
  }

  private static ArchiveStatus await(ArchiveSync sync, BooleanSupplier isAbandoned)
      throws ArchiveException, IOException, InterruptedException {
    while (!isAbandoned.getAsBoolean()) {
      Optional<ArchiveStatus> status = sync.poll();
      if (status.isPresent()) {
        return status.get();
      }
      Thread.sleep(POLL_INTERVAL);
    }
    throw new ArchiveException(
        Reason.ARCHIVE_FAILING,
        "the archive did not catch up in time; see `flotilla archive status`");
  }
}
