package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Hard-links log segments and snapshots that Ratis is about to delete, so that their space is freed
 * neither on the log's thread nor under Ratis's lock.
 *
 * <p>Ratis deletes all segments that a snapshot made obsolete at once, on the log writer thread,
 * and all replicas of a group do so at about the same entry. Measured under heavy load, 13 files of
 * 20 MB at 10 to 27 ms each stalled all of the group's writes for 250 to 370 ms every ten seconds.
 * The slow part is freeing blocks and cached pages, which happens when a file's last link is
 * removed. So each file gets an extra hard link, which another thread deletes later, one file at a
 * time with pauses in between.
 *
 * <p>Only the extra links are deleted: a segment that Ratis retains after all is unaffected. On
 * file systems without hard links, Ratis deletes the files directly.
 *
 * <p>One thread at a time, except for {@link #linkAll}.
 */
public final class DeferredFileDeleter {
  private static final Pattern CLOSED = Pattern.compile("log_(\\d+)-(\\d+)");

  /** Poll interval while waiting for Ratis to delete the originals. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  /** A pause after each small segment would free them more slowly than a shard writes them. */
  static final int BYTES_PER_PAUSE = 8 << 20;

  private final Path log;
  private final Path linkDirectory;

  /** Pauses the calling thread. */
  @FunctionalInterface
  public interface Sleeper {
    void sleep(Duration duration) throws InterruptedException;
  }

  /**
   * @param log the directory of Ratis's segments
   * @param linkDirectory the directory for the hard links, on the same file system
   */
  DeferredFileDeleter(Path log, Path linkDirectory) {
    this.log = log;
    this.linkDirectory = linkDirectory;
  }

  /**
   * Hard-links each closed segment that ends at or before this index.
   *
   * @throws IOException on failure; some segments may have been linked
   */
  public synchronized void linkUpTo(long index) throws IOException {
    DurableFiles.createDirectory(linkDirectory);
    for (Path segment : DurableFiles.list(log)) {
      Matcher name = CLOSED.matcher(segment.getFileName().toString());
      if (name.matches()
          && Long.parseLong(name.group(2)) <= index
          && !tryLink(segment, linkDirectory.resolve(segment.getFileName()))) {
        return;
      }
    }
  }

  /**
   * Hard-links each file of a directory that Ratis is about to replace. Takes no lock; if a link is
   * deleted too early, Ratis merely bears the cost of freeing the file.
   */
  public void linkAll(Path directory) throws IOException {
    DurableFiles.createDirectory(linkDirectory);
    for (Path file : DurableFiles.list(directory)) {
      if (!tryLink(file, linkDirectory.resolve(file.getFileName()))) {
        return;
      }
    }
  }

  /** Creates a hard link; false if the file system does not support them. */
  private static boolean tryLink(Path segment, Path name) throws IOException {
    try {
      if (!Files.exists(name)) { // it may be left from an abandoned deletion
        Files.createLink(name, segment);
      }
      return true;
    } catch (NoSuchFileException e) {
      return true; // deleted in the meantime
    } catch (UnsupportedOperationException e) {
      return false;
    }
  }

  /**
   * Deletes each hard link once its original is gone or the timeout has expired.
   *
   * @param timeout the total time to wait for Ratis to delete the originals
   * @param pause the pause after each {@link #BYTES_PER_PAUSE}
   * @param canceled whether to stop; the remaining links are deleted when the group is next opened
   */
  public synchronized void deleteLinks(
      Duration timeout, Duration pause, BooleanSupplier canceled, Sleeper sleeper)
      throws IOException, InterruptedException {
    Duration left = timeout;
    long bytesSincePause = 0;
    for (Path name : DurableFiles.list(linkDirectory)) {
      while (Files.exists(log.resolve(name.getFileName())) && left.isPositive()) {
        if (canceled.getAsBoolean()) {
          return;
        }
        sleeper.sleep(POLL_INTERVAL);
        left = left.minus(POLL_INTERVAL);
      }
      if (canceled.getAsBoolean()) {
        return;
      }
      bytesSincePause += sizeOf(name);
      SnapshotDeletion.delete(name);
      if (bytesSincePause >= BYTES_PER_PAUSE) {
        bytesSincePause = 0;
        sleeper.sleep(pause);
      }
    }
  }

  private static long sizeOf(Path file) throws IOException {
    try {
      return Files.size(file);
    } catch (NoSuchFileException e) {
      return 0; // deleted with its group
    }
  }

  /** Deletes the links left by an earlier process. Call before the log is opened. */
  synchronized void clear() throws IOException {
    for (Path name : DurableFiles.list(linkDirectory)) {
      Files.deleteIfExists(name);
    }
  }
}
