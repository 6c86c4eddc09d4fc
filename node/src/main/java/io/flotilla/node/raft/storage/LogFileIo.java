package io.flotilla.node.raft.storage;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import java.nio.file.StandardOpenOption;
import org.apache.ratis.server.raftlog.segmented.SegmentFileIo;

/**
 * Opens, extends (decision 0015) and truncates the log segments that Ratis writes. Public because
 * Ratis loads it as a service.
 */
public final class LogFileIo implements SegmentFileIo {
  private final FileOpener files;

  public LogFileIo() {
    this(FileOpener.SYSTEM);
  }

  LogFileIo(FileOpener files) {
    this.files = files;
  }

  @Override
  public FileChannel open(File file, OpenOption... options) throws IOException {
    return new LogFile(files.open(file.toPath(), options));
  }

  @Override
  public long preallocate(FileChannel file, long bytes, ByteBuffer zeros) throws IOException {
    return LogPreallocation.ofThisThread().grow(file, bytes, zeros);
  }

  @Override
  public void truncate(File file, long bytes) throws IOException {
    try (FileChannel channel = files.open(file.toPath(), StandardOpenOption.WRITE)) {
      channel.truncate(bytes);
      channel.force(true);
    }
  }

  @Override
  public void syncDirectory(File directory) throws IOException {
    files.syncDirectory(directory.toPath());
  }
}
