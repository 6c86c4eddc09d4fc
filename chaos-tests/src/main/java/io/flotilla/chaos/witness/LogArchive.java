package io.flotilla.chaos.witness;

import io.flotilla.chaos.cluster.Cluster;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Retains every log segment of every node through hard links. Snapshots make nodes purge their logs
 * every few seconds, but a deleted file survives as long as it has a link.
 *
 * <p>A segment is linked while it is still being written, and the link reflects later appends and
 * truncations. So each archived file ends up with the final content that its node wrote.
 */
public final class LogArchive implements Closeable {
  private static final System.Logger logger = System.getLogger(LogArchive.class.getName());

  private static final Duration SCAN_INTERVAL = Duration.ofMillis(200);

  private static final Pattern SEGMENT = Pattern.compile("log_(inprogress_)?\\d.*");

  private static final Pattern GROUP =
      Pattern.compile("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");

  private final Cluster cluster;
  private final Path archive;
  private final Set<Object> known = new HashSet<>();
  private final Thread thread;
  private int files;
  private volatile boolean stopping;

  /**
   * Starts archiving.
   *
   * @param archive a directory on the same file system as the nodes' data
   */
  public LogArchive(Cluster cluster, Path archive) throws IOException {
    this.cluster = cluster;
    this.archive = Files.createDirectories(archive);
    this.thread =
        Thread.ofPlatform()
            .name("log-archive")
            .daemon(true)
            .start(() -> {
              while (!stopping) {
                scan();
                LockSupport.parkNanos(SCAN_INTERVAL.toNanos());
              }
            });
  }

  private synchronized void scan() {
    for (int node = 0; node < cluster.nodes(); node++) {
      Path data = cluster.dataOf(node);
      try (Stream<Path> found = Files.walk(data)) {
        found
            .filter(f -> SEGMENT.matcher(f.getFileName().toString()).matches())
            .forEach(this::link);
      } catch (IOException | UncheckedIOException e) {
        logger.log(System.Logger.Level.DEBUG, "file deleted during the scan, retrying", e);
      }
    }
  }

  private void link(Path file) {
    try {
      Object inode =
          Objects.requireNonNull(
              Files.readAttributes(file, BasicFileAttributes.class).fileKey(),
              "file system has no inode numbers");
      if (known.contains(inode)) {
        return;
      }
      Files.createLink(archive.resolve(groupOf(file) + "@" + files++), file);
      known.add(inode);
    } catch (NoSuchFileException e) {
      logger.log(System.Logger.Level.DEBUG, "file was renamed or deleted concurrently", e);
    } catch (IOException e) {
      throw new AssertionError(file + " cannot be archived", e);
    }
  }

  /**
   * Returns the last group ID in the path. A file may first be found in a pending-deletion
   * directory.
   */
  static String groupOf(Path file) {
    return GROUP.matcher(file.toString()).results().toList().getLast().group();
  }

  /** Returns each group's committed entries in order. Call after all nodes are quiescent. */
  public synchronized Map<String, List<LogRecords.Entry>> committed() throws IOException {
    scan();
    Map<String, WrittenEntries> groups = new TreeMap<>();
    List<Path> archived;
    try (Stream<Path> found = Files.list(archive)) {
      archived = found.sorted().toList();
    }
    for (Path file : archived) {
      String name = file.getFileName().toString();
      WrittenEntries written =
          groups.computeIfAbsent(name.substring(0, name.indexOf('@')), g -> new WrittenEntries());
      LogRecords.read(Files.readAllBytes(file)).forEach(written::add);
    }
    Map<String, List<LogRecords.Entry>> committed = new TreeMap<>();
    groups.forEach((group, written) -> committed.put(group, written.committed()));
    return committed;
  }

  @Override
  public void close() {
    stopping = true;
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
