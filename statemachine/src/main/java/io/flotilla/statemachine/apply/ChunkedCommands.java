package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.snapshot.Parcel;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Reassembles data that spans several log entries: large commands, and large records of slots being
 * imported. Chunks are held until the entry that consumes them.
 *
 * <p>Only the leader that started a chunked command is connected to its client, so incomplete
 * commands are discarded when the term ends, or after {@link #ABANDONED_MILLIS} of replicated time
 * without a new chunk.
 */
final class ChunkedCommands implements SnapshotHeaderSection {
  /** ID reserved for slot migration data, which survives term changes. */
  static final long MIGRATION_ID = 0;

  private static final long ABANDONED_MILLIS = 60_000;

  /** Far below half a G1 region, above which an array takes whole regions. */
  private static final int PIECE_BYTES = 64 << 10;

  private final NavigableMap<Long, Buffer> buffers = new TreeMap<>();
  private final Queue<Buffer> pendingRestore = new ArrayDeque<>();

  private static final class Buffer {
    final List<ByteString> chunks = new ArrayList<>();
    final CRC32C checksum = new CRC32C();
    final long id;
    long bytes;
    long touchedMillis;

    Buffer(long id) {
      this.id = id;
    }

    void add(ByteString chunk) {
      chunks.add(id == MIGRATION_ID ? inPieces(chunk) : chunk);
      bytes += chunk.size();
      chunk.asReadOnlyByteBufferList().forEach(checksum::update);
    }
  }

  /** A moved value is admitted by its size, so its record must not take twice that. */
  private static ByteString inPieces(ByteString chunk) {
    List<ByteString> pieces = new ArrayList<>();
    for (int at = 0; at < chunk.size(); at += PIECE_BYTES) {
      ByteString piece = chunk.substring(at, Math.min(chunk.size(), at + PIECE_BYTES));
      pieces.add(UnsafeByteOperations.unsafeWrap(piece.toByteArray()));
    }
    return ByteString.copyFrom(pieces);
  }

  /** Appends the chunk if it is the next in sequence; otherwise discards the whole command. */
  void add(long chunkedId, int chunkIndex, ByteString chunk, long nowMillis) {
    Buffer existing = buffers.get(chunkedId);
    if (chunkIndex == (existing == null ? 0 : existing.chunks.size())) {
      add(chunkedId, chunk, nowMillis);
    } else {
      buffers.remove(chunkedId);
    }
  }

  void add(long chunkedId, ByteString chunk, long nowMillis) {
    Buffer buffer = buffers.computeIfAbsent(chunkedId, Buffer::new);
    buffer.add(chunk);
    buffer.touchedMillis = nowMillis;
  }

  boolean has(long chunkedId) {
    return buffers.containsKey(chunkedId);
  }

  /** Removes and returns the data with this ID; empty if there is none. */
  ByteString take(long chunkedId) {
    ByteString data = peek(chunkedId);
    remove(chunkedId);
    return data;
  }

  /** Returns the data with this ID; empty if there is none. */
  ByteString peek(long chunkedId) {
    Buffer buffer = buffers.get(chunkedId);
    return buffer == null ? ByteString.EMPTY : ByteString.copyFrom(buffer.chunks);
  }

  void remove(long chunkedId) {
    buffers.remove(chunkedId);
  }

  void endTerm() {
    buffers.tailMap(MIGRATION_ID, false).clear();
  }

  void dropAbandoned(long nowMillis) {
    if (!buffers.isEmpty()) {
      buffers
          .tailMap(MIGRATION_ID, false)
          .values()
          .removeIf(buffer -> nowMillis - buffer.touchedMillis > ABANDONED_MILLIS);
    }
  }

  /** The size of all chunks. */
  long bytes() {
    return buffers.isEmpty() ? 0 : buffers.values().stream().mapToLong(each -> each.bytes).sum();
  }

  /** Returns all chunks in snapshot order. */
  List<ByteString> chunks() {
    return buffers.values().stream().flatMap(buffer -> buffer.chunks.stream()).toList();
  }

  @Override
  public void save(ShardHead.Builder header) {
    buffers.forEach((chunkedId, buffer) ->
        header.addParcels(
            Parcel.newBuilder()
                .setNumber(chunkedId)
                .setPieces(buffer.chunks.size())
                .setChecksum((int) buffer.checksum.getValue())
                .setTouchedMillis(buffer.touchedMillis)));
  }

  @Override
  public void restore(ShardHead header) {
    for (Parcel saved : header.getParcelsList()) {
      Buffer buffer = new Buffer(saved.getNumber());
      buffer.touchedMillis = saved.getTouchedMillis();
      buffers.put(saved.getNumber(), buffer);
      pendingRestore.addAll(Collections.nCopies(saved.getPieces(), buffer));
    }
  }

  /** Restores the next chunk from a snapshot. */
  void restoreChunk(byte[] chunk) {
    Buffer buffer = pendingRestore.poll();
    if (buffer == null) {
      throw new CorruptException("snapshot contains a chunk that belongs to no chunked command");
    }
    buffer.add(UnsafeByteOperations.unsafeWrap(chunk));
  }
}
