package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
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

  /** The names after the first segment's cursor that have been read, but are not all stored. */
  private @Nullable ScanWindow unfinished;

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
      for (int database : mapping.copied(master.databasesToRead())) {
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
    unfinished = null;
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
      complete(page.getCursor());
      return;
    }
    ServerInfo master =
        source.masters().stream()
            .filter(each -> each.runId().equals(segment.getRunId()))
            .findAny()
            .orElseThrow();
    long writtenBefore = copier.written();
    try (SyncPipeline pipeline = newPipeline()) {
      copy(pipeline, master, next, hasTime);
    } finally {
      writtenKeys += copier.written() - writtenBefore;
    }
  }

  /** Whether the scan is running, or has written keys since {@link #endLoad}. */
  boolean isLoading() {
    return isRunning() || writtenKeys > 0;
  }

  /** Unless the scan is running, ends its bulk load, with snapshots if it wrote many keys. */
  void endLoad() throws IOException {
    if (!isRunning()) {
      if (SNAPSHOT_MAX_RATIO * writtenKeys > mapping.sum(source, ServerInfo::keys)) {
        target.startSnapshots();
      }
      writtenKeys = 0;
    }
  }

  /** Returns a pipeline whose writes are a bulk load if the scan {@link #isLoading}. */
  SyncPipeline newPipeline() {
    boolean bulk = isLoading();
    return new SyncPipeline(
        (request, bytes) -> target.startSync(request.toBuilder().setBulk(bulk).build(), bytes));
  }

  private void copy(
      SyncPipeline pipeline, ServerInfo master, ScanKeysRequest from, BooleanSupplier hasTime)
      throws IOException {
    int database = from.getDatabase();
    ScanWindow window =
        unfinished != null ? unfinished : read(master, database, from.getCursor(), hasTime);
    while (send(pipeline, mapping.target(database), window, hasTime)
        && !window.cursor().isEmpty()) {
      window = read(master, database, window.cursor(), hasTime);
    }
  }

  /** A comparison writes little, and an unsorted page lets all leaders compare at once. */
  private ScanWindow read(ServerInfo master, int database, String from, BooleanSupplier hasTime)
      throws IOException {
    ScanWindow.Pages pages = cursor -> source.scan(master, database, cursor);
    return compareFirst
        ? ScanWindow.of(pages.at(from))
        : ScanWindow.read(pages, from, master.bytesPerKey(), hasTime);
  }

  /** Sends at least one group. Returns whether all are sent and time is left. */
  private boolean send(
      SyncPipeline pipeline, int database, ScanWindow window, BooleanSupplier hasTime)
      throws IOException {
    for (List<ByteString> names : window.remaining()) {
      copier.copy(pipeline, database, names, compareFirst);
      pipeline.whenStored(() -> {
        scannedKeys += names.size();
        unfinished = window;
        if (window.completeGroup()) {
          complete(window.cursor());
        }
      });
      if (!hasTime.getAsBoolean()) {
        return false;
      }
    }
    return true;
  }

  private void complete(String cursor) {
    unfinished = null;
    ScanSegment segment = segments.removeFirst();
    if (!cursor.isEmpty()) {
      segments.addFirst(
          segment.toBuilder().setNext(segment.getNext().toBuilder().setCursor(cursor)).build());
    } else if (segments.isEmpty() && comparing != null) {
      comparisonTime = comparing.elapsed();
      comparing = null;
    }
  }
}
