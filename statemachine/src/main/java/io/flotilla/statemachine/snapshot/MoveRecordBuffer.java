package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.DatabasesWalk;
import io.flotilla.statemachine.keyspace.KeyspaceWalk;
import java.io.IOException;
import java.util.function.Supplier;

/**
 * Walk visitor that encodes keys as {@link MoveRecords} and buffers them until they are requested.
 */
public final class MoveRecordBuffer implements KeyspaceWalk.Visitor {
  /**
   * Complete records. Writes may add to them at any time, even while a large key is half written.
   */
  private final ChunkQueue ranges;

  /** Parts of large keys, each followed by a byte that is 1 if its record continues. */
  private final ChunkQueue fragments;

  private final ByteSink range = new ByteSink(1024);
  private final ByteSink fragment = new ByteSink(1024);
  private final boolean splitsStrings;
  private int database;
  private int remainingKeys;
  private boolean withinRecord;
  private long queuedChunks;

  /**
   * Creates a buffer that keeps its records in queues from this factory.
   *
   * @param splitsStrings whether the destination accepts a large string in several records
   */
  public MoveRecordBuffer(Supplier<ChunkQueue> queues, boolean splitsStrings) {
    this.splitsStrings = splitsStrings;
    this.ranges = queues.get();
    this.fragments = queues.get();
  }

  /**
   * Writes about 64 KB more, or nothing if the walk has ended and everything is written. Returns
   * whether there may be more.
   */
  public boolean next(DatabasesWalk walk, ByteSink sink) throws IOException {
    byte[] records = withinRecord ? null : ranges.poll();
    if (records != null) {
      queuedChunks--;
      sink.raw(records, 0, records.length);
      return true;
    }
    if (writeFragment(sink)) {
      return true;
    }
    boolean more = walk.step(1);
    return writeFragment(sink) || more || queuedChunks > 0;
  }

  private boolean writeFragment(ByteSink sink) throws IOException {
    byte[] next = fragments.poll();
    if (next == null) {
      return false;
    }
    queuedChunks--;
    sink.raw(next, 0, next.length - 1);
    withinRecord = next[next.length - 1] == 1;
    return true;
  }

  private int queueFragment(boolean recordContinues) {
    int bytes = fragment.size();
    fragments.add(fragment.u8(recordContinues ? 1 : 0).toByteArray());
    queuedChunks++;
    fragment.clear();
    return bytes;
  }

  /** Discards the buffered records. */
  public void close() {
    ranges.close();
    fragments.close();
  }

  /** Whether the last output ended in the middle of a record. */
  public boolean isWithinRecord() {
    return withinRecord;
  }

  @Override
  public void database(int number) {
    database = number;
  }

  @Override
  public void range(int slot, int keys) {
    remainingKeys = keys;
  }

  @Override
  public int key(byte[] key, Value value, long expiresAtMillis, long version) {
    int before = range.size();
    KeyCodec.encode(
        key, value, expiresAtMillis, 0, MoveRecords.begin(MoveRecords.KEY, database, range));
    int bytes = range.size() - before;
    if (--remainingKeys == 0) {
      ranges.add(range.toByteArray());
      queuedChunks++;
      range.clear();
    }
    return bytes;
  }

  @Override
  public KeyspaceWalk.LargeValue large(
      int slot, byte[] key, Value value, long expiresAtMillis, long version) {
    return ValueCodec.growsByElements(value) || (splitsStrings && value instanceof StringValue)
        ? new ByElements(key, value, expiresAtMillis)
        : asOneRecord(new ChunkedKeyEncoder(key, value, expiresAtMillis, 0));
  }

  private KeyspaceWalk.LargeValue asOneRecord(ChunkedKeyEncoder encoder) {
    int keyDatabase = database;
    return encoder.asLargeValue(() -> {
      if (encoder.isFirst()) {
        MoveRecords.begin(MoveRecords.KEY, keyDatabase, fragment);
      }
      encoder.next(fragment);
      return queueFragment(!encoder.isDone());
    });
  }

  private final class ByElements implements KeyspaceWalk.LargeValue {
    private final int keyDatabase = database;
    private final byte[] key;
    private final long expiresAtMillis;
    private final int tag;
    private final ElementChunks chunks;
    private int chunk;

    /** The length of a string, or −1 for a collection. */
    private final int stringLength;

    private long stringOffset;

    ByElements(byte[] key, Value value, long expiresAtMillis) {
      this.key = key;
      this.expiresAtMillis = expiresAtMillis;
      this.tag = ValueCodec.tag(value);
      this.stringLength = value instanceof StringValue string ? string.length() : -1;
      this.chunks = value.capture();
    }

    @Override
    public int next() {
      ByteSink elements = new ByteSink(ChunkedKeyEncoder.FRAGMENT_BYTES);
      ElementVisitor writer = new ValueCodec.Elements(elements, false);
      while (!isDone()
          && elements.size() < Math.max(ChunkedKeyEncoder.FRAGMENT_BYTES / 2, key.length)) {
        chunks.emit(chunk++, writer);
      }
      MoveRecords.begin(
              stringLength < 0 ? MoveRecords.ELEMENTS : MoveRecords.STRING_PART,
              keyDatabase,
              fragment)
          .block(key)
          .varint(expiresAtMillis - Expirable.NEVER)
          .u8(tag)
          .block(elements.array(), 0, elements.size());
      if (stringLength >= 0) {
        fragment.varint(stringOffset).varint(stringLength);
        stringOffset += elements.size();
      }
      return queueFragment(false);
    }

    @Override
    public boolean isDone() {
      return chunk == chunks.count();
    }

    @Override
    public long unsharedBytes() {
      return chunks.unsharedBytes();
    }

    @Override
    public void close() {
      chunks.close();
    }
  }
}
