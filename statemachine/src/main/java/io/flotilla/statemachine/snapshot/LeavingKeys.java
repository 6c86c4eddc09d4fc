package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.Chunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Walk;
import java.util.ArrayDeque;
import java.util.Queue;

/** Makes {@link MoveRecords} of what a walk meets, and keeps them until they are asked for. */
public final class LeavingKeys implements Walk.Visitor {
  /** Whole records. Writes add to them at any time, also while a large key is half written. */
  private final Queue<byte[]> ranges = new ArrayDeque<>();

  private final ByteSink range = new ByteSink(1024);
  private final ByteSink piece = new ByteSink(1024);
  private int missing;
  private boolean withinRecord;

  /**
   * Writes some 64 KB more, or nothing if the walk has ended and all is written; whether there may
   * be more.
   */
  public boolean next(Walk walk, ByteSink sink) {
    if (!withinRecord && !ranges.isEmpty()) {
      byte[] records = ranges.remove();
      sink.raw(records, 0, records.length);
      return true;
    }
    boolean more = walk.step(1);
    sink.raw(piece.array(), 0, piece.size());
    piece.clear();
    return more || !ranges.isEmpty();
  }

  /** Whether what was written last ends within a record. */
  public boolean isWithinRecord() {
    return withinRecord;
  }

  @Override
  public void range(int slot, int keys) {
    missing = keys;
  }

  @Override
  public int key(byte[] key, Value value, long deadlineMillis, long version) {
    int before = range.size();
    KeyCodec.encode(key, value, deadlineMillis, 0, range.u8(MoveRecords.KEY));
    int bytes = range.size() - before;
    if (--missing == 0) {
      ranges.add(range.toByteArray());
      range.clear();
    }
    return bytes;
  }

  @Override
  public Walk.Pieces large(int slot, byte[] key, Value value, long deadlineMillis, long version) {
    return ValueCodec.growsByElements(value)
        ? new ByElements(key, value, deadlineMillis)
        : new AsOneRecord(new KeyInPieces(key, value, deadlineMillis, 0));
  }

  private final class AsOneRecord implements Walk.Pieces {
    private final KeyInPieces pieces;

    AsOneRecord(KeyInPieces pieces) {
      this.pieces = pieces;
    }

    @Override
    public int next() {
      if (pieces.isFirst()) {
        piece.u8(MoveRecords.KEY);
      }
      pieces.next(piece);
      withinRecord = !pieces.isDone();
      return piece.size();
    }

    @Override
    public boolean isDone() {
      return pieces.isDone();
    }

    @Override
    public void close() {
      pieces.close();
    }
  }

  private final class ByElements implements Walk.Pieces {
    private final byte[] key;
    private final long deadlineMillis;
    private final int tag;
    private final Chunks chunks;
    private int chunk;

    ByElements(byte[] key, Value value, long deadlineMillis) {
      this.key = key;
      this.deadlineMillis = deadlineMillis;
      this.tag = ValueCodec.tag(value);
      this.chunks = value.capture();
    }

    @Override
    public int next() {
      ByteSink elements = new ByteSink(KeyInPieces.PIECE_BYTES);
      ElementVisitor writer = new ValueCodec.Elements(elements, false);
      while (!isDone() && elements.size() < Math.max(KeyInPieces.PIECE_BYTES / 2, key.length)) {
        chunks.show(chunk++, writer);
      }
      piece
          .u8(MoveRecords.ELEMENTS)
          .block(key)
          .varint(deadlineMillis - Expirable.NEVER)
          .u8(tag)
          .block(elements.array(), 0, elements.size());
      return piece.size();
    }

    @Override
    public boolean isDone() {
      return chunk == chunks.count();
    }

    @Override
    public void close() {
      chunks.close();
    }
  }
}
