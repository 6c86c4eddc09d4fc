package io.flotilla.cli.follow;

import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import java.time.Duration;

/** Predicts how long writes must stop for the {@link FinalScan}. */
final class ScanDowntime {
  /** Approximate rates on two CPUs. A comparison is slower than a first copy. */
  private static final long KEYS_PER_SECOND = 5_000;

  private static final long BYTES_PER_SECOND = 5 << 20;

  private ScanDowntime() {}

  /**
   * Describes the downtime.
   *
   * @param measured the duration of an earlier comparison; zero if there was none
   */
  static String describe(RedisSource source, DatabaseMapping mapping, Duration measured) {
    long keys = mapping.sum(source, ServerInfo::keys);
    long bytes = mapping.sum(source, ScanDowntime::bytes);
    long estimatedSeconds = Math.max(keys / KEYS_PER_SECOND, bytes / BYTES_PER_SECOND);
    return "Without PSYNC, writes must stop while the cut-over compares all keys ("
        + keys
        + "). Expected downtime: "
        + (measured.isZero()
            ? "roughly "
                + format(estimatedSeconds)
                + ", estimated from the size of the data. `flotilla follow` without --cut-over copies the keys in advance and measures it."
            : "about "
                + format(measured.toSeconds())
                + " as measured, plus the time to copy the keys that change until then.")
        + (mapping.copied(source.databases()).equals(source.databases())
            ? ""
            : " It doubles if clients keep writing to the other databases.");
  }

  private static long bytes(ServerInfo master, int database) {
    long allKeys = master.databases().stream().mapToLong(master::keys).sum();
    return master.number("used_memory_dataset") / Math.max(1, allKeys) * master.keys(database);
  }

  /** Rounds up. */
  private static String format(long seconds) {
    return seconds < 120 ? (seconds + 1) + " s" : (seconds / 60 + 1) + " min";
  }
}
