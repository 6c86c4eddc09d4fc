package io.flotilla.node.raft;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * The open file of a log, which asks the kernel for its size only where that may have changed, and
 * tells {@link LogGrowth} how much is forced at a time.
 *
 * <p>Ratis asks for the size before each entry. From 6.13 on, Linux gives a file that was asked
 * about a new time with its next write, not one a tick; and a file system without a journal then
 * writes the inode with each fdatasync, which takes half as long again.
 *
 * <p>One thread at a time, and nobody else changes the file.
 */
final class LogFile extends FileChannel {
  private static final long UNKNOWN = -1;

  private final FileChannel file;
  private long size = UNKNOWN;
  private long unforcedBytes;

  LogFile(FileChannel file) {
    this.file = file;
  }

  @Override
  public long size() throws IOException {
    if (size == UNKNOWN) {
      size = file.size();
    }
    return size;
  }

  @Override
  public int write(ByteBuffer from) throws IOException {
    long before = size;
    size = UNKNOWN;
    int written = file.write(from);
    if (file.position() <= before) {
      size = before;
    }
    unforcedBytes += written;
    return written;
  }

  @Override
  public void force(boolean metadata) throws IOException {
    file.force(metadata);
    LogGrowth.ofThisThread().forced(unforcedBytes);
    unforcedBytes = 0;
  }

  // ------------------------------------------------------------------- what may change the size

  private FileChannel changing() {
    size = UNKNOWN;
    return file;
  }

  @Override
  public int write(ByteBuffer from, long position) throws IOException {
    return changing().write(from, position);
  }

  @Override
  public long write(ByteBuffer[] from, int offset, int length) throws IOException {
    return changing().write(from, offset, length);
  }

  @Override
  public FileChannel truncate(long bytes) throws IOException {
    changing().truncate(bytes);
    return this;
  }

  @Override
  public long transferFrom(ReadableByteChannel from, long position, long count) throws IOException {
    return changing().transferFrom(from, position, count);
  }

  @Override
  public MappedByteBuffer map(MapMode mode, long position, long bytes) throws IOException {
    return changing().map(mode, position, bytes);
  }

  // ------------------------------------------------------------------- what does not

  @Override
  public int read(ByteBuffer into) throws IOException {
    return file.read(into);
  }

  @Override
  public int read(ByteBuffer into, long position) throws IOException {
    return file.read(into, position);
  }

  @Override
  public long read(ByteBuffer[] into, int offset, int length) throws IOException {
    return file.read(into, offset, length);
  }

  @Override
  public long position() throws IOException {
    return file.position();
  }

  @Override
  public FileChannel position(long position) throws IOException {
    file.position(position);
    return this;
  }

  @Override
  public long transferTo(long position, long count, WritableByteChannel to) throws IOException {
    return file.transferTo(position, count, to);
  }

  @Override
  public FileLock lock(long position, long bytes, boolean shared) throws IOException {
    return file.lock(position, bytes, shared);
  }

  @Override
  public @Nullable FileLock tryLock(long position, long bytes, boolean shared) throws IOException {
    return file.tryLock(position, bytes, shared);
  }

  @Override
  protected void implCloseChannel() throws IOException {
    file.close();
  }
}
