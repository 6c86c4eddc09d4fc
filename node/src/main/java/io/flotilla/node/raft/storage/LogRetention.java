package io.flotilla.node.raft.storage;

import java.io.File;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;

/**
 * Decides which entries stay in a log although a snapshot includes them. Each rule has a limit in
 * bytes.
 *
 * <p>Every replica retains its recent entries, because it may come to lead a follower that lags
 * slightly. A leader also retains its log for two kinds of followers. One that is catching up from
 * an earlier snapshot would otherwise need one after another, if a transfer takes longer than the
 * interval between snapshots. One that is absent or slow would need a snapshot that is larger than
 * the entries it lacks.
 */
public final class LogRetention {
  private static final Pattern CLOSED_SEGMENT = Pattern.compile("log_\\d+-(\\d+)");
  private static final Pattern SEGMENT = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-\\d+)?");

  /**
   * The limit, in snapshot sizes. The log may be one snapshot long when the transfer begins, and
   * grows by less than another on any link that can keep up. The third allows for loading it.
   */
  private static final int MAX_SNAPSHOT_SIZES = 3;

  /** The bounds of the last index that a follower has; equal if the leader knows that index. */
  public record LastIndex(long min, long max) {}

  private LogRetention() {}

  /** Returns the last index to purge, so that the newest entries stay, up to both limits. */
  public static long purgeLimitForRecent(Path log, long lastIndex, long maxEntries, long maxBytes) {
    return Math.max(lastIndex - maxEntries, oldestIndexWithin(log, maxBytes) - 1);
  }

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

  /**
   * Returns the last index to purge, so that each follower gets the log if that is no larger than
   * the snapshot. Lists the directory only if a follower may lag.
   *
   * @param maxEntries the most entries to retain up to the snapshot's index
   */
  public static long purgeLimitForLagging(
      Path log,
      long snapshotIndex,
      List<LastIndex> followers,
      long snapshotBytes,
      long maxEntries) {
    if (followers.stream().allMatch(follower -> follower.min > snapshotIndex)) {
      return snapshotIndex;
    }
    long oldest = Math.max(oldestIndexWithin(log, snapshotBytes), snapshotIndex + 1 - maxEntries);
    return followers.stream()
        .filter(follower -> follower.max >= oldest)
        .mapToLong(follower -> Math.max(follower.min, oldest) - 1)
        .reduce(snapshotIndex, Math::min);
  }

  /** The first index of the newest segments that have at most this many bytes together. */
  private static long oldestIndexWithin(Path log, long bytes) {
    NavigableMap<Long, Long> sizes = new TreeMap<>();
    for (File file : Objects.requireNonNullElse(log.toFile().listFiles(), new File[0])) {
      Matcher segment = SEGMENT.matcher(file.getName());
      if (segment.matches()) {
        sizes.put(Long.parseLong(segment.group(1)), file.length());
      }
    }
    long oldest = Long.MAX_VALUE;
    long freeBytes = bytes;
    for (Map.Entry<Long, Long> segment : sizes.descendingMap().entrySet()) {
      freeBytes -= segment.getValue();
      if (freeBytes >= 0) {
        oldest = segment.getKey();
      }
    }
    return oldest;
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
