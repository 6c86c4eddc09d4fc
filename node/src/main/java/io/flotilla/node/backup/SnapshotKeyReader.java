package io.flotilla.node.backup;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.rdbimport.RdbImport;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.snapshot.ChunkReader;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.BitSet;
import java.util.List;

/**
 * Reads the keys to back up from a shard's snapshot, one at a time.
 *
 * <p>Skips data that clients cannot see: keys and fields already expired at the snapshot time (a
 * restore that drops TTLs would revive them), keys in slots that the shard does not own, and
 * partial values of an unfinished import. A database other than 0 belongs to its anchor slot.
 */
final class SnapshotKeyReader implements ChunkReader.KeyConsumer {
  /** Values are only passed through, so any hash key works. */
  private static final SipHash ANY_HASH = new SipHash(0, 0);

  /** A few milliseconds of work. */
  private static final int PROGRESS_BYTES = 1 << 20;

  /** Receives the keys. */
  interface KeyConsumer {
    void key(int database, byte[] key, Value value, long expiresAtMillis);
  }

  private final BitSet requestedSlots;
  private final KeyConsumer consumer;
  private final BitSet owned = new BitSet(HashSlot.COUNT);
  private long snapshotMillis;
  private long skippedParts;
  private long readBytes;

  private SnapshotKeyReader(List<SlotRange> slots, KeyConsumer consumer) {
    this.requestedSlots = slots(slots);
    this.consumer = consumer;
  }

  /** Creates a reader for the given slots. */
  static SnapshotKeyReader of(List<SlotRange> slots, KeyConsumer consumer) {
    return new SnapshotKeyReader(slots, consumer);
  }

  private static BitSet slots(List<SlotRange> ranges) {
    BitSet slots = new BitSet(HashSlot.COUNT);
    if (ranges.isEmpty()) {
      slots.set(0, HashSlot.COUNT);
    }
    ranges.forEach(range -> slots.set(range.getFirst(), range.getLast() + 1));
    return slots;
  }

  /**
   * Reads and closes the snapshot. Call only once.
   *
   * @param onProgress runs regularly, also within a large key and while keys are skipped
   * @throws IOException if the snapshot is unreadable or corrupt
   */
  void read(InputStream snapshot, Runnable onProgress) throws IOException {
    try (InputStream in = new CountingStream(snapshot, onProgress)) {
      new ChunkReader(in).readKeys(this::readHeader);
    } catch (CorruptException e) {
      throw new IOException("backup snapshot is corrupt: " + e.getMessage(), e);
    }
  }

  private ChunkReader.KeyConsumer readHeader(byte[] bytes) {
    ShardHead header;
    try {
      header = ShardHead.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("cannot parse header: " + e.getMessage());
    }
    snapshotMillis = header.getMachineTimeMillis();
    header.getOwnedList().forEach(range -> owned.set(range.getFirst(), range.getLast() + 1));
    return this;
  }

  @Override
  public SipHash hash() {
    return ANY_HASH;
  }

  @Override
  public void key(int database, byte[] key, Value value, long expiresAtMillis, long version) {
    int slot = Databases.owningSlot(database, key);
    if (!owned.get(slot) || !requestedSlots.get(slot) || isExpired(expiresAtMillis)) {
      return;
    }
    if (RdbImport.isTempKey(key)) {
      skippedParts++;
      return;
    }
    if (value instanceof HashValue hash && hash.expiringFields() > 0) {
      hash.removeExpired(snapshotMillis, Long.MAX_VALUE);
    }
    if (!value.isEmpty()) {
      consumer.key(database, key, value, expiresAtMillis);
    }
  }

  private boolean isExpired(long expiresAtMillis) {
    return expiresAtMillis != Expirable.NEVER && expiresAtMillis <= snapshotMillis;
  }

  /** The slots that the shard owned. */
  BitSet owned() {
    return owned;
  }

  /** Returns the number of partial values skipped. */
  long skippedParts() {
    return skippedParts;
  }

  /** Returns the number of snapshot bytes read so far. */
  long readBytes() {
    return readBytes;
  }

  private final class CountingStream extends FilterInputStream {
    private final Runnable onProgress;
    private long reportedBytes;

    CountingStream(InputStream in, Runnable onProgress) {
      super(in);
      this.onProgress = onProgress;
    }

    @Override
    public int read() throws IOException {
      int read = in.read();
      readBytes += read < 0 ? 0 : 1;
      return read;
    }

    @Override
    @SuppressWarnings("ThreadPriorityCheck") // Virtual threads are not preempted.
    public int read(byte[] into, int offset, int length) throws IOException {
      int read = in.read(into, offset, length);
      readBytes += Math.max(0, read);
      if (readBytes - reportedBytes >= PROGRESS_BYTES) {
        reportedBytes = readBytes;
        onProgress.run();
        Thread.yield(); // Otherwise one reader per CPU would block all admin calls.
      }
      return read;
    }
  }
}
