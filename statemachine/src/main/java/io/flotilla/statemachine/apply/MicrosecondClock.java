package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.log.LogEntry;

/**
 * The clock that TIME reads in scripts and transactions, from feature level 4 on. Applications use
 * its value as an identifier, so the items of a batch must not share it.
 *
 * <p>An item gets its entry's timestamp, or one microsecond more than the previous item if that is
 * later. A read outside the log also follows the earlier reads of its replica, and does not affect
 * logged items.
 */
final class MicrosecondClock implements SnapshotHeaderSection {
  private static final int MICROS_PER_MILLI = 1000;

  /** The only replicated field. */
  private long lastLoggedMicros;

  private long entryMicros;
  private boolean followsDryRun;
  private long leaderMicros;
  private long lastReadMicros;

  void beginBatch(LogEntry.Batch batch) {
    entryMicros = batch.timestampMillis() * MICROS_PER_MILLI + batch.microsOfMilli();
    followsDryRun = batch.recorded().randomSeed() != 0;
  }

  /**
   * Gives a dry run the times that its entry will have, even if a later timestamp precedes that.
   */
  void beginDryRun(MicrosecondClock real, long micros) {
    lastLoggedMicros = real.lastLoggedMicros;
    entryMicros = micros;
    followsDryRun = true;
  }

  /** Forgets the earlier times, because the replicated clock was set back. */
  void reset() {
    lastLoggedMicros = 0;
    entryMicros = 0;
    leaderMicros = 0;
    lastReadMicros = 0;
  }

  void leaderTime(long micros) {
    leaderMicros = micros;
  }

  /** Returns the time of the next logged item, in Unix microseconds. */
  long nextLogged(long nowMillis) {
    lastLoggedMicros =
        Math.max(
            lastLoggedMicros + 1, followsDryRun ? entryMicros : within(nowMillis, entryMicros));
    return lastLoggedMicros;
  }

  /** Returns the time of the next read outside the log. */
  long nextRead(long nowMillis) {
    long last = Math.max(lastLoggedMicros, lastReadMicros);
    lastReadMicros = Math.max(last + 1, within(nowMillis, Math.max(entryMicros, leaderMicros)));
    return lastReadMicros;
  }

  /** Keeps TIME in the millisecond by which the same command expires keys. */
  private static long within(long millis, long micros) {
    long first = millis * MICROS_PER_MILLI;
    return first + Math.clamp(micros - first, 0, MICROS_PER_MILLI - 1);
  }

  @Override
  public void save(ShardHead.Builder header) {
    header.setLastTimeMicros(lastLoggedMicros);
  }

  @Override
  public void restore(ShardHead header) {
    lastLoggedMicros = header.getLastTimeMicros();
  }
}
