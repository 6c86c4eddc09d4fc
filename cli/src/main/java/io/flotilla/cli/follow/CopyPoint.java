package io.flotilla.cli.follow;

import io.flotilla.proto.follow.KeyName;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Keeps the time up to which the copy is complete in the cluster's metadata, so that a takeover
 * needs neither this process nor the source.
 *
 * <p>Invariant: the record says that a scan is in progress before any key is written that follows a
 * gap in the stream.
 */
final class CopyPoint {
  /** Each report is an entry in the metadata log. */
  private static final Duration REPORT_INTERVAL = Duration.ofSeconds(1);

  /** Stores the reports durably. */
  interface Recorder {
    void recordScan() throws IOException;

    /** Also ends a scan. The problems are the keys and definitions that the copy lacks. */
    void recordPoint(long millis, long problems) throws IOException;
  }

  private final Recorder recorder;

  /** The time up to which each postponed key has been copied. */
  private final Map<KeyName, Long> postponedSince = new HashMap<>();

  private long lastRoundMillis;
  private long unreportedMillis;
  private long reportedProblems;
  private boolean isScanning;
  private Stopwatch sinceReport = new Stopwatch();

  CopyPoint(Recorder recorder) {
    this.recorder = recorder;
  }

  /** Called before a round writes, if the stream may lack changes. */
  void scanIsNeeded() throws IOException {
    isScanning = true;
    unreportedMillis = 0;
    recorder.recordScan();
  }

  /** Called after a round has copied all changes from before its start, except to these keys. */
  void roundCompleted(long startMillis, Set<KeyName> postponed) {
    postponedSince.keySet().retainAll(postponed);
    postponed.forEach(key -> postponedSince.putIfAbsent(key, lastRoundMillis));
    lastRoundMillis = startMillis;
    unreportedMillis = postponedSince.values().stream().reduce(startMillis, Math::min);
  }

  void reportIfDue(long problems) throws IOException {
    if (unreportedMillis > 0
        && (isScanning || problems > reportedProblems || sinceReport.exceeds(REPORT_INTERVAL))) {
      sinceReport = new Stopwatch();
      recorder.recordPoint(unreportedMillis, problems);
      reportedProblems = problems;
      unreportedMillis = 0;
      isScanning = false;
    }
  }
}
