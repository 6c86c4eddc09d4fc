package io.flotilla.node.raft.storage;

import java.io.File;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;

/**
 * Retains a leader's log for followers that are catching up from an earlier snapshot. If a transfer
 * takes longer than the interval between snapshots, they would otherwise need one after another.
 */
public final class LogRetention {
  private static final Pattern CLOSED_SEGMENT = Pattern.compile("log_\\d+-(\\d+)");

  /**
   * The limit, in snapshot sizes. The log may be one snapshot long when the transfer begins, and
   * grows by less than another on any link that can keep up. The third allows for loading it.
   */
  private static final int MAX_SNAPSHOT_SIZES = 3;

  private LogRetention() {}

  /**
   * Returns the last index to purge. Lists the directory only if a follower is catching up.
   *
   * @param needed the first index that each such follower needs
   * @param snapshotBytes the size of a snapshot, or of the log between two if that is larger
   */
  public static long purgeLimit(
      Path log, long snapshotIndex, LongStream needed, long snapshotBytes) {
    return needed
        .filter(first -> first <= snapshotIndex)
        .filter(first -> bytesFrom(log, first) / MAX_SNAPSHOT_SIZES <= snapshotBytes)
        .map(first -> first - 1)
        .min()
        .orElse(snapshotIndex);
  }

  private static long bytesFrom(Path log, long index) {
    File[] segments =
        log.toFile()
            .listFiles((parent, name) -> {
              Matcher closed = CLOSED_SEGMENT.matcher(name);
              return closed.matches() && Long.parseLong(closed.group(1)) >= index;
            });
    return segments == null ? 0 : Arrays.stream(segments).mapToLong(File::length).sum();
  }
}
