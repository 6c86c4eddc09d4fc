package io.flotilla.cli.follow;

import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.follow.ScanSegment;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Visits all keys, one page at a time: Flotilla's, to delete those that the source lacks, and then
 * the source's, to copy them. SCAN can miss only keys that are created, deleted or moved meanwhile,
 * and those appear in the replication streams.
 */
final class FullScan {
  /** A snapshot rewrites all keys, so there may be at most this many for each one written. */
  private static final int SNAPSHOT_MAX_RATIO = 8;

  private final RedisSource source;
  private final FollowTarget target;
  private final KeyCopier copier;
  private final DatabaseMapping mapping;
  private final Deque<ScanSegment> segments;
  private boolean compareFirst = true;
  private long scannedKeys;
  private long writtenKeys;

  /** Times a scan that compares and that this process has run from its start. */
  private @Nullable Stopwatch comparing;

  private Duration comparisonTime = Duration.ZERO;

  /** Whether a scan has started and has not yet requested a page. */
  private boolean atStart;

  FullScan(
      RedisSource source,
      FollowTarget target,
      KeyCopier copier,
      DatabaseMapping mapping,
      List<ScanSegment> remaining) {
    this.source = source;
    this.target = target;
    this.copier = copier;
    this.mapping = mapping;
    this.segments = new ArrayDeque<>(remaining);
  }

  /**
   * Starts again. The source must have been refreshed since its streams started.
   *
   * @param targetIsEmpty whether comparing keys before writing them would be useless
   */
  void start(boolean targetIsEmpty) {
    cancel();
    atStart = true;
    compareFirst = !targetIsEmpty;
    comparing = compareFirst ? new Stopwatch() : null;
    addTargetSegments(false);
    for (ServerInfo master : source.masters()) {
      for (int database : mapping.copied(master.databases())) {
        segments.add(
            ScanSegment.newBuilder()
                .setRunId(master.runId())
                .setNext(ScanKeysRequest.newBuilder().setDatabase(database))
                .build());
      }
    }
  }

  /** Appends a search for the temporary keys that an interrupted copy of a large value leaves. */
  void addCleanup() {
    if (atStart) {
      return; // The search for extra keys will find them.
    }
    segments.removeIf(segment -> segment.getNext().getTemporaryOnly());
    addTargetSegments(true);
  }

  private void addTargetSegments(boolean temporaryOnly) {
    for (int database = 0; database < mapping.targetCount(); database++) {
      segments.add(
          ScanSegment.newBuilder()
              .setNext(
                  ScanKeysRequest.newBuilder()
                      .setDatabase(database)
                      .setTemporaryOnly(temporaryOnly))
              .build());
    }
  }

  void cancel() {
    segments.clear();
    comparing = null;
    atStart = false;
    scannedKeys = 0;
  }

  /** Whether Flotilla was empty when the scan started. */
  boolean isFirstCopy() {
    return !compareFirst;
  }

  boolean isRunning() {
    return !segments.isEmpty();
  }

  /** The duration of the last complete comparison; zero if there was none. */
  Duration comparisonTime() {
    return comparisonTime;
  }

  List<ScanSegment> remaining() {
    return List.copyOf(segments);
  }

  /** Describes the progress of a running scan. */
  String progress() {
    return segments.getFirst().getRunId().isEmpty()
        ? "scanning Flotilla for extra keys"
        : (compareFirst ? "compared " : "copied ")
            + scannedKeys
            + " of "
            + mapping.sum(source, ServerInfo::keys)
            + " keys";
  }

  /**
   * Processes at least one page of a running scan. After a failure, the next call repeats the pages
   * that were not stored.
   *
   * @param hasTime whether to start another page
   */
  void advance(BooleanSupplier hasTime) throws IOException {
    atStart = false;
    ScanSegment segment = segments.getFirst();
    ScanKeysRequest next = segment.getNext();
    if (segment.getRunId().isEmpty()) {
      KeyPage page = target.scan(next);
      copier.deleteExtra(next.getDatabase(), page.getNamesList());
      complete(page);
      return;
    }
    ServerInfo master =
        source.masters().stream()
            .filter(each -> each.runId().equals(segment.getRunId()))
            .findAny()
            .orElseThrow();
    long writtenBefore = copier.written();
    try (SyncPipeline pipeline =
        new SyncPipeline((request, bytes) ->
            target.startSync(request.toBuilder().setBulk(true).build(), bytes))) {
      String cursor = next.getCursor();
      do {
        KeyPage page = source.scan(master, next.getDatabase(), cursor);
        copier.copy(
            pipeline, mapping.target(next.getDatabase()), page.getNamesList(), compareFirst);
        pipeline.whenStored(() -> {
          scannedKeys += page.getNamesCount();
          complete(page);
        });
        cursor = page.getCursor();
      } while (!cursor.isEmpty() && hasTime.getAsBoolean());
    } finally {
      writtenKeys += copier.written() - writtenBefore;
    }
    if (segments.stream().allMatch(each -> each.getRunId().isEmpty())) {
      if (SNAPSHOT_MAX_RATIO * writtenKeys > mapping.sum(source, ServerInfo::keys)) {
        target.startSnapshots();
      }
      writtenKeys = 0;
    }
  }

  private void complete(KeyPage page) {
    ScanSegment segment = segments.removeFirst();
    if (!page.getCursor().isEmpty()) {
      segments.addFirst(
          segment.toBuilder()
              .setNext(segment.getNext().toBuilder().setCursor(page.getCursor()))
              .build());
    } else if (segments.isEmpty() && comparing != null) {
      comparisonTime = comparing.elapsed();
      comparing = null;
    }
  }
}
