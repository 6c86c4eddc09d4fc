package io.flotilla.statemachine.snapshot;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.KeyspaceWalk;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * Walk visitor that writes a snapshot chunk by chunk.
 *
 * <pre>
 *   snapshot := "FLOTILLA" version:u32 chunk(header) chunk(keys)* chunk(end)
 *   chunk    := length:u32 crc32c:u32 payload
 *   payload  := 0x01 ShardHead (protobuf) | part* | 0x03 keys:varint chunks:varint
 *   part     := 0x02 slot:varint count:varint key*
 *             | 0x04 slot:varint flags:u8 length:varint byte*       flags: 1 first + 2 last fragment of its key
 *             | 0x05 database:varint                                database of the keys that start after it; at first 0
 *             | 0x06 length:varint byte*                            next chunk of the header's commit records and chunked commands
 * </pre>
 *
 * <p>A key too large for one step is split at arbitrary offsets into fragments, which are parts of
 * kind 4. Only one such key is in progress at a time, but keys of kind 2 may appear between its
 * fragments. The chunk size is therefore bounded regardless of value sizes: {@link #CHUNK_BYTES}
 * plus what one step adds.
 *
 * <p>The end record counts the keys and chunks before it, so that a snapshot truncated at a chunk
 * boundary is not mistaken for a complete one.
 */
public final class ChunkWriter implements KeyspaceWalk.Visitor {
  static final byte[] MAGIC = {'F', 'L', 'O', 'T', 'I', 'L', 'L', 'A'};
  static final int VERSION = 1;
  static final int HEADER = 1;
  static final int KEYS = 2;
  static final int END = 3;
  static final int FRAGMENT = 4;
  static final int DATABASE = 5;
  static final int COMMAND_CHUNK = 6;

  /** Flag for the first fragment of a large key. */
  static final int FIRST = 1;

  /** Flag for the last fragment of a large key. */
  static final int LAST = 2;

  /**
   * A chunk is emitted once it reaches this size, which avoids many tiny chunks for small ranges.
   */
  private static final int CHUNK_BYTES = 64 * 1024;

  private final Consumer<byte[]> chunks;
  private ByteSink payload = new ByteSink(CHUNK_BYTES * 2);
  private final ByteSink fragment = new ByteSink(ChunkedKeyEncoder.FRAGMENT_BYTES * 2);
  private int visitedDatabase;
  private int writtenDatabase;
  private int pending;
  private long keys;
  private long written;

  /**
   * Creates a writer that passes finished chunks, in order, to this consumer, which must not block.
   */
  public ChunkWriter(Consumer<byte[]> chunks) {
    this.chunks = chunks;
  }

  /** Writes the header: all state other than keys. */
  public void header(byte[] header) {
    ByteSink start = new ByteSink(16);
    start.raw(MAGIC, 0, MAGIC.length).u32(VERSION);
    chunks.accept(start.toByteArray());
    payload.clear();
    payload.u8(HEADER).raw(header, 0, header.length);
    flush();
    if (header.length > CHUNK_BYTES) { // Cached scripts can make it megabytes long.
      payload = new ByteSink(CHUNK_BYTES * 2);
    }
  }

  @Override
  public void database(int number) {
    visitedDatabase = number;
  }

  private void switchTo(int database) {
    if (database != writtenDatabase) {
      writtenDatabase = database;
      payload.u8(DATABASE).varint(database);
    }
  }

  @Override
  public void range(int slot, int size) {
    switchTo(visitedDatabase);
    payload.u8(KEYS).varint(slot).varint(size);
    pending = size;
    keys += size;
  }

  @Override
  public int key(byte[] key, Value value, long expiresAtMillis, long version) {
    int before = payload.size();
    KeyCodec.encode(key, value, expiresAtMillis, version, payload);
    int bytes = payload.size() - before;
    pending--;
    maybeFlush();
    return bytes;
  }

  @Override
  public KeyspaceWalk.LargeValue large(
      int slot, byte[] key, Value value, long expiresAtMillis, long version) {
    keys++;
    int database = visitedDatabase;
    ChunkedKeyEncoder encoder = new ChunkedKeyEncoder(key, value, expiresAtMillis, version);
    return encoder.asLargeValue(() -> {
      int flags = encoder.isFirst() ? FIRST : 0;
      if (encoder.isFirst()) {
        switchTo(database);
      }
      fragment.clear();
      encoder.next(fragment);
      payload
          .u8(FRAGMENT)
          .varint(slot)
          .u8(encoder.isDone() ? flags | LAST : flags)
          .block(fragment.array(), 0, fragment.size());
      maybeFlush();
      return fragment.size();
    });
  }

  /** Writes the next chunk of the commit records and chunked commands listed in the header. */
  public void commandChunk(ByteString content) {
    payload.u8(COMMAND_CHUNK).block(content.toByteArray());
    maybeFlush();
  }

  private void maybeFlush() {
    if (pending == 0 && payload.size() >= CHUNK_BYTES) {
      flush();
    }
  }

  /** Writes the end record, after the walk is done. */
  public void end() {
    if (payload.size() > 0) {
      flush();
    }
    payload.u8(END).varint(keys).varint(written);
    flush();
  }

  private void flush() {
    CRC32C crc = new CRC32C();
    crc.update(payload.array(), 0, payload.size());
    byte[] chunk = new byte[payload.size() + 2 * Integer.BYTES];
    ByteBuffer.wrap(chunk)
        .putInt(payload.size())
        .putInt((int) crc.getValue())
        .put(payload.array(), 0, payload.size());
    chunks.accept(chunk);
    payload.clear();
    written++;
  }
}
