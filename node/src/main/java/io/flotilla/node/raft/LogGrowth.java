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
 * <p>Ratis does not tell an entry's size. It lets the file grow when an entry does not fit, so the
 * room that is left then is less than that entry, and anything from nothing to all of it. The most
 * that was left of late stands for the size.
 */
final class LogGrowth {
  /** Entries of 50 KB lose a third of their rate without zeros; those of 200 KB lose nothing. */
  static final long LARGE_ENTRY_BYTES = 128 << 10;

  /** What was seen fades by this part with each growth, which is a megabyte. */
  private static final int FADING = 16;

  /** Each log has a thread of its own. */
  private static final ThreadLocal<LogGrowth> OF_THREAD = ThreadLocal.withInitial(LogGrowth::new);

  private long entryBytes;

  static LogGrowth ofThisThread() {
    return OF_THREAD.get();
  }

  /** Adds so many bytes behind the file's end, and leaves its position where it is. */
  long grow(FileChannel file, long bytes, ByteBuffer zeros) throws IOException {
    long size = file.size();
    entryBytes = Math.max(size - file.position(), entryBytes - entryBytes / FADING);
    if (entryBytes < LARGE_ENTRY_BYTES) {
      return IOUtils.preallocate(file, bytes, zeros);
    }
    ByteBuffer last = zeros.slice(0, 1);
    while (last.hasRemaining()) {
      file.write(last, size + bytes - 1);
    }
    return bytes;
  }
}
