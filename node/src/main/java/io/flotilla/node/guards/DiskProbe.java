package io.flotilla.node.guards;

import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metrics.LogThrottle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes and fsyncs one block of a scratch file every second. Unlike the log's writes, this work is
 * the same on all nodes, so their latencies are comparable, and it continues on an idle node.
 *
 * <p>The file stays linked, because ZFS and Btrfs may skip the fsync of an unlinked one. It holds
 * no data, so a failure does not halt the node. Thread-safe; the I/O runs on a dedicated thread.
 */
public final class DiskProbe implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DiskProbe.class);

  private static final Duration PERIOD = Duration.ofSeconds(1);
  private static final int BLOCK_BYTES = 4096;

  /** The lower and the upper quartile of the recent latencies. */
  public record Latency(int lowMillis, int highMillis) {}

  private final Path file;
  private final FsyncLatencies latencies = new FsyncLatencies();
  private volatile Latency latency = new Latency(0, 0);
  private volatile @Nullable Long pendingWrite;
  private volatile boolean measured;
  private volatile boolean closed;

  private DiskProbe(Path directory) {
    file = directory.resolve(DataDirectory.PROBE);
  }

  /** Starts probing the disk that holds the directory. */
  public static DiskProbe start(Path directory, String node) {
    DiskProbe probe = new DiskProbe(directory);
    Thread.ofPlatform().daemon().name("flotilla-disk-probe-" + node).start(probe::run);
    return probe;
  }

  public Latency latency() {
    return latency;
  }

  /**
   * Returns the upper quartile, or the age of a write that has stalled. Empty during the first
   * seconds, and while the probe fails.
   */
  public OptionalInt recentMillis() {
    Long startNanos = pendingWrite;
    long pendingMillis =
        startNanos == null ? 0 : TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
    if (pendingMillis > PERIOD.toMillis()) {
      return OptionalInt.of(Math.clamp(pendingMillis, 0, Integer.MAX_VALUE));
    }
    return measured ? OptionalInt.of(latency.highMillis) : OptionalInt.empty();
  }

  /** Identifies the write in progress; null between writes. */
  public @Nullable Long pendingWrite() {
    return pendingWrite;
  }

  private void run() {
    LogThrottle warnings = new LogThrottle(Duration.ofMinutes(10));
    while (!closed) {
      try (FileChannel channel =
          FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
        probe(channel);
      } catch (IOException e) {
        pendingWrite = null;
        measured = false;
        latency = new Latency(0, latency.highMillis);
        if (!closed && warnings.isDue(System.nanoTime())) {
          log.warn(
              "cannot measure the disk's latency, retrying: file={} cause={}", file, e.toString());
        }
        LockSupport.parkNanos(PERIOD.toNanos());
      }
    }
  }

  private void probe(FileChannel channel) throws IOException {
    ByteBuffer block = ByteBuffer.allocateDirect(BLOCK_BYTES);
    long dueNanos = System.nanoTime();
    while (!closed) {
      long startNanos = System.nanoTime();
      pendingWrite = startNanos;
      channel.write(block.clear().putLong(0, startNanos), 0);
      channel.force(false);
      pendingWrite = null;
      long endNanos = System.nanoTime();
      // A thread that waited for a CPU after its sleep probably did so after the fsync too.
      long schedulingNanos = Math.max(0, startNanos - dueNanos);
      long millis = TimeUnit.NANOSECONDS.toMillis(endNanos - startNanos - schedulingNanos);
      latency = latencies.add(Math.clamp(millis, 0, Integer.MAX_VALUE), endNanos);
      measured = latencies.hasEnoughSamples();
      dueNanos = endNanos + PERIOD.toNanos();
      LockSupport.parkNanos(PERIOD.toNanos());
    }
  }

  /** Does not wait for the thread, and does not interrupt it: both would block on a hung disk. */
  @Override
  public void close() {
    closed = true;
  }
}
