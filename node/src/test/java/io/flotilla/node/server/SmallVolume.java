package io.flotilla.node.server;

import io.flotilla.node.guards.Volume;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A volume that holds only one directory, and needs no mount. It fails no write, so a test compares
 * its peak with its size. Thread-safe.
 */
final class SmallVolume implements Volume {
  private final Path directory;
  private final long totalBytes;
  private final AtomicLong peakBytes = new AtomicLong();
  private final AtomicLong measurements = new AtomicLong();

  SmallVolume(Path directory, long totalBytes) {
    this.directory = directory;
    this.totalBytes = totalBytes;
  }

  @Override
  public Space measure() throws IOException {
    long used = usedBytes();
    measurements.incrementAndGet();
    return new Space("test", totalBytes, used, Math.max(0, totalBytes - used));
  }

  /** How often the node has measured the volume. */
  long measurements() {
    return measurements.get();
  }

  /** The largest result of {@link #usedBytes}. */
  long peakBytes() {
    return peakBytes.get();
  }

  /** Adds up the lengths of the files, and counts hard links once. */
  long usedBytes() throws IOException {
    Map<Object, Long> lengths = new HashMap<>();
    Files.walkFileTree(
        directory,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
            lengths.put(attributes.fileKey(), attributes.size());
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path deleted, IOException e) {
            return FileVisitResult.CONTINUE;
          }
        });
    long used = lengths.values().stream().mapToLong(Long::longValue).sum();
    peakBytes.accumulateAndGet(used, Math::max);
    return used;
  }
}
