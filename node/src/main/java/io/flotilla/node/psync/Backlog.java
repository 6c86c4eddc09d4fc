package io.flotilla.node.psync;

import com.google.protobuf.ByteString;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a stream from one offset to another. Each block of them is on the heap if there was
 * memory when it began and none has been needed since, and otherwise in a circular temporary file,
 * which is unlinked and never synced.
 *
 * <p>Not thread-safe.
 */
final class Backlog implements AutoCloseable {

  static final int BLOCK_BYTES = 64 << 10;

  /** More than a replica that keeps up leaves unacknowledged. */
  private static final long MAX_HEAP_BYTES = 32 << 20;

  private final StreamEnvironment environment;
  private final long limitBytes;
  private final Reservation memory;
  private final NavigableMap<Long, byte[]> heapBlocks = new TreeMap<>();

  /** Not a channel, which an interrupt of any reader would close. */
  private @Nullable RandomAccessFile file;

  /** The block at the start of the file, and the last one that it may hold. */
  private long firstFileBlock;

  private long lastFileBlock;
  private long start;
  private long end;

  Backlog(StreamEnvironment environment, long limitBytes) {
    this.environment = environment;
    this.limitBytes = limitBytes;
    this.memory = environment.pool().open(MemoryUse.REPLICA_BACKLOGS);
  }

  /** The offset of the first byte. */
  long start() {
    return start;
  }

  /** The offset after the last byte. */
  long end() {
    return end;
  }

  /** Appends bytes. After a failure, the backlog must be closed. */
  void append(ByteString bytes) throws IOException {
    if (end - start + bytes.size() > limitBytes) {
      throw new IOException(
          "it is more than " + (limitBytes >> 20) + " MiB behind (psync.backlog-mebibytes)");
    }
    for (int from = 0; from < bytes.size(); ) {
      long number = end / BLOCK_BYTES;
      int at = (int) (end % BLOCK_BYTES);
      if (at == 0) {
        beginBlock(number);
      }
      ByteString part =
          bytes.substring(from, from + Math.min(BLOCK_BYTES - at, bytes.size() - from));
      byte[] block = heapBlocks.get(number);
      if (block == null) {
        seek(end).write(part.toByteArray());
      } else {
        part.copyTo(block, at);
      }
      from += part.size();
      end += part.size();
    }
  }

  private void beginBlock(long number) throws IOException {
    if (memory.bytes() < MAX_HEAP_BYTES
        && environment.pool().remainingBytes(memory.use()) >= BLOCK_BYTES
        && memory.tryAdd(BLOCK_BYTES)) {
      heapBlocks.put(number, new byte[BLOCK_BYTES]);
      return;
    }
    if (!environment.diskHasRoom().getAsBoolean()) {
      throw new IOException("this node has neither memory nor disk space for its backlog");
    }
    beginFileBlock(number);
  }

  /**
   * Moves the blocks from the heap to the file if any reservation waits, because a replica that is
   * away would keep them for minutes. After a failure, the backlog must be closed.
   */
  void yieldMemory() throws IOException {
    if (!environment.pool().hasWaiters() || !environment.diskHasRoom().getAsBoolean()) {
      return;
    }
    // The last block stays, because it receives many small appends.
    while (!heapBlocks.isEmpty() && heapBlocks.firstKey() < end / BLOCK_BYTES) {
      Map.Entry<Long, byte[]> block = heapBlocks.pollFirstEntry();
      beginFileBlock(block.getKey());
      seek(block.getKey() * BLOCK_BYTES).write(block.getValue());
    }
    memory.set((long) heapBlocks.size() * BLOCK_BYTES);
  }

  private void beginFileBlock(long number) throws IOException {
    if (file == null) {
      Path path = Files.createTempFile(environment.directory(), "backlog", ".tmp");
      try {
        file = new RandomAccessFile(path.toFile(), "rw");
      } finally {
        Files.delete(path);
      }
      firstFileBlock = start / BLOCK_BYTES;
    }
    lastFileBlock = Math.max(lastFileBlock, number);
  }

  /** The file has two blocks more than the limit, for the partial ones at both ends. */
  private RandomAccessFile seek(long offset) throws IOException {
    RandomAccessFile open = file;
    if (open == null) {
      throw new EOFException("the backlog has no offset " + offset);
    }
    long fileBlock = (offset / BLOCK_BYTES - firstFileBlock) % (limitBytes / BLOCK_BYTES + 2);
    open.seek(fileBlock * BLOCK_BYTES + offset % BLOCK_BYTES);
    return open;
  }

  /** Returns the bytes from this offset to the end of its block, or of the backlog. */
  byte[] read(long offset) throws IOException {
    assert start <= offset && offset <= end : offset + " is outside " + start + ".." + end;
    int at = (int) (offset % BLOCK_BYTES);
    byte[] bytes = new byte[(int) Math.min(BLOCK_BYTES - at, end - offset)];
    byte[] block = heapBlocks.get(offset / BLOCK_BYTES);
    if (block != null) {
      System.arraycopy(block, at, bytes, 0, bytes.length);
    } else if (bytes.length > 0) {
      seek(offset).readFully(bytes);
    }
    return bytes;
  }

  /** Drops the bytes before this offset. */
  void dropBefore(long offset) {
    start = Math.clamp(offset, start, end);
    heapBlocks.headMap(start / BLOCK_BYTES).clear();
    memory.set((long) heapBlocks.size() * BLOCK_BYTES);
    if (lastFileBlock < start / BLOCK_BYTES) {
      closeFile();
    }
  }

  private void closeFile() {
    RandomAccessFile open = file;
    file = null;
    try {
      if (open != null) {
        open.close();
      }
    } catch (IOException e) {
      return; // Its content is no longer needed.
    }
  }

  @Override
  public void close() {
    start = end;
    heapBlocks.clear();
    memory.close();
    closeFile();
  }
}
