package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import org.apache.ratis.util.IOUtils;

/**
 * Preallocates the open log segment: with zeros while entries are small, and with a sparse hole
 * while they are large. Both read the same, even after a crash.
 *
 * <p>Fsyncing an entry onto blocks that are already written saves a metadata write, but every byte
 * then reaches the disk twice. That pays off only for small entries.
 *
 * <p>Entries that are fsynced together count as one.
 */
final class LogPreallocation {
  /**
   * Without zeros, throughput drops by a third for 50 KB entries and not at all for 200 KB entries.
   */
  static final long LARGE_ENTRY_BYTES = 128 << 10;

  /** The newest sample has a weight of one over this in the moving average. */
  private static final int SMOOTHING_DIVISOR = 8;

  /** Each log has its own writer thread. */
  private static final ThreadLocal<LogPreallocation> OF_THREAD =
      ThreadLocal.withInitial(LogPreallocation::new);

  private long entryBytes;

  static LogPreallocation ofThisThread() {
    return OF_THREAD.get();
  }

  /** Records the size of one fsync. */
  void recordFsync(long bytes) {
    entryBytes += (bytes - entryBytes) / SMOOTHING_DIVISOR;
  }

  /** Extends the file by this many bytes without changing its position. */
  long grow(FileChannel file, long bytes, ByteBuffer zeros) throws IOException {
    if (entryBytes < LARGE_ENTRY_BYTES) {
      return IOUtils.preallocate(file, bytes, zeros);
    }
    long size = file.size();
    ByteBuffer last = zeros.slice(0, 1);
    while (last.hasRemaining()) {
      file.write(last, size + bytes - 1);
    }
    return bytes;
  }
}
