package io.flotilla.node.raft;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import org.apache.ratis.util.IOUtils;

/**
 * How a log's open file grows: by zeros that are written ahead while its entries are small, by a
 * hole while they are large. Both read the same, also after a crash.
 *
 * <p>To force an entry onto blocks that were written before saves the file system a write of its
 * own, but every byte then reaches the disk twice. That pays for small entries only.
 *
 * <p>Entries that are forced together count as one.
 */
final class LogGrowth {
  /** Entries of 50 KB lose a third of their rate without zeros; those of 200 KB lose nothing. */
  static final long LARGE_ENTRY_BYTES = 128 << 10;

  /** The newest entry has this part in the size that counts. */
  private static final int FADING = 8;

  /** Each log has a thread of its own. */
  private static final ThreadLocal<LogGrowth> OF_THREAD = ThreadLocal.withInitial(LogGrowth::new);

  private long entryBytes;

  static LogGrowth ofThisThread() {
    return OF_THREAD.get();
  }

  /** So many bytes were forced to the disk at once. */
  void forced(long bytes) {
    entryBytes += (bytes - entryBytes) / FADING;
  }

  /** Adds so many bytes behind the file's end, and leaves its position where it is. */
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
