package io.flotilla.node.archive.recovery;

import io.flotilla.proto.recovery.RecoveryEvent;
import io.flotilla.proto.recovery.RecoveryProgress;
import io.flotilla.proto.text.Times;
import java.time.Duration;
import java.time.ZoneId;
import java.util.function.Consumer;

/** Sends notices and progress to the user. Thread-safe. */
final class Reporter {
  private static final long PROGRESS_NANOS = Duration.ofMillis(200).toNanos();

  private final Consumer<RecoveryEvent> events;
  private final ZoneId zone;
  private final RecoveryProgress.Builder progress = RecoveryProgress.newBuilder();
  private long sentNanos;

  Reporter(Consumer<RecoveryEvent> events, ZoneId zone) {
    this.events = events;
    this.zone = zone;
  }

  /** Formats a time in the user's zone. */
  String time(long millis) {
    return Times.format(millis, zone);
  }

  synchronized void notice(String sentence) {
    events.accept(RecoveryEvent.newBuilder().setNotice(sentence).build());
  }

  void warn(String problem) {
    notice("Warning: " + problem + ".");
  }

  /** Starts a phase that processes this many bytes. */
  synchronized void begin(String phase, long ofBytes) {
    progress.clear().setPhase(phase).setOfBytes(ofBytes);
    send();
  }

  /** Adds to the bytes that the phase has processed. */
  synchronized void advance(long bytes) {
    progress.setDoneBytes(Math.min(progress.getOfBytes(), progress.getDoneBytes() + bytes));
    maybeSend();
  }

  synchronized void addKeys(long keys) {
    progress.setKeys(progress.getKeys() + keys);
  }

  /** Replaces the whole progress. */
  synchronized void update(String phase, long doneBytes, long ofBytes, long keys) {
    progress.setPhase(phase).setDoneBytes(doneBytes).setOfBytes(ofBytes).setKeys(keys);
    maybeSend();
  }

  private void maybeSend() {
    if (System.nanoTime() - sentNanos >= PROGRESS_NANOS) {
      send();
    }
  }

  private void send() {
    sentNanos = System.nanoTime();
    events.accept(RecoveryEvent.newBuilder().setProgress(progress).build());
  }
}
