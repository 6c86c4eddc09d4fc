package io.flotilla.bench.pauses;

import java.util.Locale;

/**
 * A reason for slow requests. Where several apply, the first one counts: a stopped JVM also
 * lengthens its fsyncs, and background work only competes for a CPU or the disk.
 */
public enum Cause {
  COLLECTION,
  SAFEPOINT,
  LOG_ROLL,
  FSYNC,
  SNAPSHOT,
  SCRUB,
  CONSISTENCY_CHECK,
  CONCURRENT_MARKING,
  COMPILATION,
  /** The load generator, which shares the host, could not run either. */
  SCHEDULING,
  UNKNOWN;

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
