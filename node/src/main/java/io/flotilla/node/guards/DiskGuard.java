package io.flotilla.node.guards;

import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Monitors the usage of the data directory's disk (docs/internals/replication.md#resource-limits).
 * {@link DiskAdmission} decides whether writes are rejected because of it.
 *
 * <p>Usage must fall a few percent below a threshold to clear it, which prevents flapping. One
 * thread polls; any thread may read the state.
 */
public final class DiskGuard {
  private static final Logger log = LoggerFactory.getLogger(DiskGuard.class);

  /** How far below a threshold the usage must fall to clear it. */
  private static final int HYSTERESIS_PERCENT = 2;

  /** More than a node writes between two polls and the purge that follows. */
  private static final long NEAR_BYTES = 2L << 30;

  private final Path directory;
  private final Volume volume;
  private final int lowPercent;
  private final int criticalPercent;
  private volatile String fileSystem = "";
  private volatile boolean low;
  private volatile boolean critical;
  private volatile long totalBytes;
  private volatile long freeBytes;
  private volatile double usedPercent;

  public DiskGuard(Path directory, Volume volume, int lowPercent, int criticalPercent) {
    this.volume = volume;
    this.directory = directory;
    this.lowPercent = lowPercent;
    this.criticalPercent = criticalPercent;
  }

  /** Measures the current disk usage. */
  public void poll() throws IOException {
    Volume.Space space = volume.measure();
    fileSystem = space.type();
    update(space.totalBytes(), space.usedBytes(), space.freeBytes());
  }

  /** As in df, blocks that the file system reserves count as neither used nor free. */
  void update(long total, long used, long free) {
    totalBytes = total;
    freeBytes = free;
    if (used + free <= 0) {
      return;
    }
    double percent = 100.0 * used / (used + free);
    usedPercent = percent;
    boolean nowLow = percent >= lowPercent - (low ? HYSTERESIS_PERCENT : 0);
    boolean nowCritical = percent >= criticalPercent - (critical ? HYSTERESIS_PERCENT : 0);
    if ((nowLow && !low) || (nowCritical && !critical)) {
      log.warn(
          "the disk is nearly full, so replicas with more space become the leaders: directory={}"
              + " used={}%. Free disk space or enlarge the volume; never delete files from the data directory",
          directory, usedPercent());
    } else if (low && !nowLow) {
      log.info("disk space is available again: directory={} used={}%", directory, usedPercent());
    }
    low = nowLow;
    critical = nowCritical;
  }

  /** Whether the first threshold has been reached. */
  public boolean isLow() {
    return low;
  }

  /** Whether the first threshold is so near that dispensable files should be deleted. */
  public boolean isNearlyLow() {
    double marginPercent =
        Math.min(HYSTERESIS_PERCENT, 100.0 * NEAR_BYTES / Math.max(1, totalBytes));
    return low || (usedPercent > 0 && usedPercent >= lowPercent - marginPercent);
  }

  /** Roughly what can be written before the first threshold is reached. */
  public long headroomBytes() {
    return Math.max(
        0, (long) (freeBytes * (lowPercent - usedPercent) / Math.max(1, 100 - usedPercent)));
  }

  /** What may be written in order to free space. That must not make the disk low. */
  public long usableBytes() {
    return low ? freeBytes : headroomBytes();
  }

  /** Whether the second threshold has been reached. */
  public boolean isCritical() {
    return critical;
  }

  public long usedPercent() {
    return Math.round(usedPercent);
  }

  /** The type of the file system, such as ext4. Empty before the first poll. */
  public String fileSystem() {
    return fileSystem;
  }

  public long totalBytes() {
    return totalBytes;
  }

  public long freeBytes() {
    return freeBytes;
  }
}
