package io.flotilla.node.raft;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import org.apache.ratis.util.IOUtils;
import org.slf4j.Logger;

/**
 * What Ratis' writer and reader of the log call in the place of its {@link IOUtils}, in the
 * packaged jar (decision 0015). Only how a file grows is ours. An interface, because theirs is one.
 */
public interface LogFileIo {
  /** Makes the file longer by so many bytes, which read as zeros. */
  static long preallocate(FileChannel file, long bytes, ByteBuffer zeros) throws IOException {
    return LogGrowth.ofThisThread().grow(file, bytes, zeros);
  }

  /** As Ratis does. */
  static void readFully(InputStream in, byte[] into, int from, int length) throws IOException {
    IOUtils.readFully(in, into, from, length);
  }

  /** As Ratis does. */
  static void skipFully(InputStream in, long bytes) throws IOException {
    IOUtils.skipFully(in, bytes);
  }

  /** As Ratis does. */
  static void cleanup(Logger log, Closeable... open) {
    IOUtils.cleanup(log, open);
  }
}
