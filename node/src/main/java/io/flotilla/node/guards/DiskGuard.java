package io.flotilla.node.guards;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Monitors the usage of the data directory's disk (docs/architecture.md#resource-limits). Above the
 * first threshold writes are rejected; above the second, leaderships are transferred.
 *
 * <p>Usage must fall a few percent below a threshold to clear it, which prevents flapping. One
 * thread polls; any thread may read the state.
 */
public final class DiskGuard {
  private static final Logger log = LoggerFactory.getLogger(DiskGuard.class);

  /** How far below a threshold the usage must fall to clear it. */
  private static final int HYSTERESIS_PERCENT = 2;

  private final Path directory;
  private final int rejectPercent;
  private final int criticalPercent;
  private volatile boolean full;
  private volatile boolean critical;
  private volatile long totalBytes;
  private volatile long freeBytes;

  public DiskGuard(Path directory, int rejectPercent, int criticalPercent) {
    this.directory = directory;
    this.rejectPercent = rejectPercent;
    this.criticalPercent = criticalPercent;
  }

  /** Measures the current disk usage. */
  public void poll() throws IOException {
    FileStore store = Files.getFileStore(directory);
    update(store.getTotalSpace(), store.getUsableSpace());
  }

  void update(long total, long free) {
    totalBytes = total;
    freeBytes = free;
    if (total <= 0) {
      return;
    }
    double used = 100.0 * (total - free) / total;
    boolean nowFull = used >= rejectPercent || (full && used >= rejectPercent - HYSTERESIS_PERCENT);
    boolean nowCritical =
        used >= criticalPercent || (critical && used >= criticalPercent - HYSTERESIS_PERCENT);
    if (nowFull != full || nowCritical != critical) {
      log.warn(
          "disk usage crossed a threshold: directory={} used={}% writes={} leaderships={}{}",
          directory,
          Math.round(used),
          nowFull ? "rejected" : "accepted",
          nowCritical ? "transferred" : "kept",
          nowFull || nowCritical
              ? ". Free disk space or enlarge the volume; never delete files from the data directory"
              : "");
    }
    full = nowFull;
    critical = nowCritical;
  }

  /** Whether writes must be rejected. */
  public boolean isFull() {
    return full;
  }

  /** Whether leaderships must be transferred away. */
  public boolean isCritical() {
    return critical;
  }

  public long totalBytes() {
    return totalBytes;
  }

  public long freeBytes() {
    return freeBytes;
  }
}
