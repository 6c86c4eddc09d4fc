package io.flotilla.node.raft;

import java.io.Closeable;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import org.apache.ratis.util.FileUtils;
import org.apache.ratis.util.IOUtils;
import org.slf4j.Logger;

/**
 * What Ratis' writer and reader of the log call in the place of its {@link IOUtils} and {@link
 * FileUtils}, in the packaged jar (decision 0015). An interface, because theirs are.
 */
public interface LogFileIo {
  /** Makes the file longer by so many bytes, which read as zeros. */
  static long preallocate(FileChannel file, long bytes, ByteBuffer zeros) throws IOException {
    return LogGrowth.ofThisThread().grow(file, bytes, zeros);
  }

  /** Opens the file that entries are written to. */
  static FileChannel newFileChannel(File file, OpenOption... options) throws IOException {
    return new LogFile(FileUtils.newFileChannel(file, options));
  }

  /** As Ratis does. */
  static InputStream newInputStream(File file, OpenOption... options) throws IOException {
    return FileUtils.newInputStream(file, options);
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
