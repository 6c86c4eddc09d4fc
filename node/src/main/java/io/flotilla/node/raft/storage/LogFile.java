package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * An open log segment that caches its size and reports the bytes per fsync to {@link
 * LogPreallocation}.
 *
 * <p>Ratis queries the size before each entry. Since Linux 6.13, a file that has been stat'ed gets
 * a new timestamp on its next write instead of once per tick. A file system without a journal then
 * writes the inode on every fdatasync, which takes 50% longer.
 *
 * <p>Not thread-safe, and nothing else may modify the file.
 */
final class LogFile extends FileChannel {
  private static final long UNKNOWN = -1;

  private final FileChannel file;
  private long size = UNKNOWN;
  private long unsyncedBytes;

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
    unsyncedBytes += written;
    return written;
  }

  @Override
  public void force(boolean metadata) throws IOException {
    file.force(metadata);
    LogPreallocation.ofThisThread().recordFsync(unsyncedBytes);
    unsyncedBytes = 0;
  }

  // ------------------------------------------------------------ may change the size

  private FileChannel invalidateSize() {
    size = UNKNOWN;
    return file;
  }

  @Override
  public int write(ByteBuffer from, long position) throws IOException {
    return invalidateSize().write(from, position);
  }

  @Override
  public long write(ByteBuffer[] from, int offset, int length) throws IOException {
    return invalidateSize().write(from, offset, length);
  }

  @Override
  public FileChannel truncate(long bytes) throws IOException {
    invalidateSize().truncate(bytes);
    return this;
  }

  @Override
  public long transferFrom(ReadableByteChannel from, long position, long count) throws IOException {
    return invalidateSize().transferFrom(from, position, count);
  }

  @Override
  public MappedByteBuffer map(MapMode mode, long position, long bytes) throws IOException {
    return invalidateSize().map(mode, position, bytes);
  }

  // ------------------------------------------------------------ never change the size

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
