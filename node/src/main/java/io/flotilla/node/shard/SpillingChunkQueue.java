package io.flotilla.node.shard;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.snapshot.ChunkQueue;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A queue that keeps its oldest chunks on the heap and the rest in a temporary file. The shard loop
 * cannot wait for the consumer instead, which may be busy with another shard's snapshot or waiting
 * for another node.
 *
 * <p>The file is unlinked when it is opened and never synced. It holds records of the form {@code
 * length:u32 crc32c:u32 chunk}. Thread-safe.
 */
final class SpillingChunkQueue implements ChunkQueue {
  private static final int HEADER_BYTES = 2 * Integer.BYTES;

  private final Path directory;
  private final MemoryPool pool;
  private final Reservation memory;
  private final Queue<byte[]> onHeap = new ArrayDeque<>();
  private @Nullable FileChannel file;
  private long readPosition;
  private long writePosition;
  private @Nullable IOException failure;

  SpillingChunkQueue(Path directory, MemoryPool pool) {
    this.directory = directory;
    this.pool = pool;
    this.memory = pool.open(MemoryUse.SNAPSHOTS);
  }

  @Override
  public synchronized void add(byte[] chunk) {
    if (failure != null) {
      return;
    }
    // A queue takes at most half of what the others leave, but always one chunk.
    if (writePosition == 0
        && (onHeap.isEmpty() || memory.bytes() < pool.remainingBytes(memory.use()))) {
      memory.add(HeapSize.ofArray(chunk.length));
      onHeap.add(chunk);
      return;
    }
    try {
      OutputStream out = Channels.newOutputStream(file().position(writePosition));
      out.write(
          ByteBuffer.allocate(HEADER_BYTES).putInt(chunk.length).putInt(checksum(chunk)).array());
      out.write(chunk);
      writePosition += HEADER_BYTES + chunk.length;
    } catch (IOException e) {
      fail(e);
    }
  }

  @Override
  public synchronized byte @Nullable [] poll() throws IOException {
    if (failure != null) {
      throw failure;
    }
    byte[] chunk = onHeap.poll();
    if (chunk != null) {
      memory.add(-HeapSize.ofArray(chunk.length));
      return chunk;
    }
    return writePosition == 0 ? null : readChunk();
  }

  private byte[] readChunk() throws IOException {
    DataInputStream in =
        new DataInputStream(Channels.newInputStream(file().position(readPosition)));
    int length = in.readInt();
    int checksum = in.readInt();
    byte[] chunk = new byte[Math.clamp(writePosition - readPosition, 0, Math.max(0, length))];
    in.readFully(chunk);
    if (length <= 0 || checksum != checksum(chunk)) {
      throw new IOException("a temporary file in " + directory + " is corrupt");
    }
    readPosition += HEADER_BYTES + length;
    if (readPosition == writePosition) {
      readPosition = 0;
      writePosition = 0;
    }
    return chunk;
  }

  private FileChannel file() throws IOException {
    if (file == null) {
      file =
          FileChannel.open(
              Files.createTempFile(directory, "spill", ".tmp"),
              StandardOpenOption.READ,
              StandardOpenOption.WRITE,
              StandardOpenOption.DELETE_ON_CLOSE);
    }
    return file;
  }

  private static int checksum(byte[] chunk) {
    CRC32C crc = new CRC32C();
    crc.update(chunk);
    return (int) crc.getValue();
  }

  /** Later polls fail, so that a consumer cannot mistake discarded chunks for the end. */
  @Override
  public synchronized void close() {
    fail(new IOException("the snapshot or export was canceled"));
  }

  private void fail(IOException cause) {
    failure = cause;
    onHeap.clear();
    memory.close();
    try {
      if (file != null) {
        file.close();
      }
    } catch (IOException e) {
      cause.addSuppressed(e);
    }
  }
}
