package io.flotilla.node.backup;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.apply.CommitReplay;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.ImportKeys;
import io.flotilla.statemachine.rdb.RdbSink;
import io.flotilla.statemachine.snapshot.ChunkReader;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys to back up from a shard's snapshot, one at a time.
 *
 * <p>Skips data that clients cannot see: keys and fields already expired at the snapshot time (a
 * restore that drops TTLs would revive them), keys in slots that the shard does not own, and
 * partial values of an unfinished import. A database other than 0 belongs to its anchor slot.
 *
 * <p>Keys that a committed transaction still locks are held in memory, and delivered last with its
 * effects applied.
 */
final class SnapshotKeyReader implements ChunkReader.KeyConsumer {
  /** Values are only passed through, so any hash key works. */
  static final SipHash ANY_HASH = new SipHash(0, 0);

  /** A few milliseconds of work. */
  private static final int PROGRESS_BYTES = 1 << 20;

  /** A longer string is not held in memory, unless effects must be replayed on it. */
  static final int MAX_WHOLE_STRING_BYTES = 4 << 20;

  private static final int PART_BYTES = 64 * 1024;

  static final RdbSink DISCARD = (bytes, from, length) -> {};

  /** Receives the long strings. Other keys can arrive between the parts of one. */
  interface LongStringConsumer {
    /** Returns the output for the string's content. */
    RdbSink begin(int database, byte[] key, int length, long expiresAtMillis);
  }

  /** Receives the other keys. */
  interface KeyConsumer {
    void key(int database, byte[] key, Value value, long expiresAtMillis);
  }

  private final BitSet requestedSlots;
  private final boolean keepsExpired;
  private final CommittedEffects effects;
  private final KeyConsumer consumer;
  private final LongStringConsumer longStrings;
  private final BackupMemory.Lease memory;
  private final BitSet owned = new BitSet(HashSlot.COUNT);
  private @Nullable CommitReplay replay;
  private Runnable onProgress = () -> {};
  private long expiredByMillis;
  private long skippedParts;
  private long readBytes;

  private SnapshotKeyReader(
      KeySelection selection,
      CommittedEffects effects,
      BackupMemory memory,
      KeyConsumer consumer,
      LongStringConsumer longStrings) {
    this.requestedSlots = slots(selection.slots());
    this.keepsExpired = selection.keepsExpired();
    this.effects = effects;
    this.memory = memory.new Lease();
    this.consumer = consumer;
    this.longStrings = longStrings;
  }

  /** Creates a reader for the selected keys. */
  static SnapshotKeyReader of(
      KeySelection selection,
      CommittedEffects effects,
      BackupMemory memory,
      KeyConsumer consumer,
      LongStringConsumer longStrings) {
    return new SnapshotKeyReader(selection, effects, memory, consumer, longStrings);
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
   * @throws IOException if the snapshot is unreadable or corrupt, or a value does not fit in memory
   */
  void read(InputStream snapshot, Runnable onProgress) throws IOException {
    this.onProgress = onProgress;
    try (memory;
        InputStream in = new CountingStream(snapshot, onProgress)) {
      new ChunkReader(in).readKeys(this::readHeader);
      if (replay != null) {
        replay.finish(this::deliver);
      }
    } catch (CorruptException e) {
      throw new IOException("backup snapshot is corrupt: " + e.getMessage(), e);
    }
  }

  /** Returns the consumer for the keys that follow this header. */
  ChunkReader.KeyConsumer readHeader(byte[] bytes) {
    ShardHead header;
    try {
      header = ShardHead.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("cannot parse header: " + e.getMessage());
    }
    expiredByMillis = keepsExpired ? Long.MIN_VALUE : header.getMachineTimeMillis();
    header.getOwnedList().forEach(range -> owned.set(range.getFirst(), range.getLast() + 1));
    replay = CommitReplay.of(header, effects::of, () -> new CommandTable(CommandGroups.ALL));
    return this;
  }

  @Override
  public SipHash hash() {
    return replay == null ? ANY_HASH : replay.hash();
  }

  @Override
  public void key(int database, byte[] key, Value value, long expiresAtMillis, long version) {
    if (replay != null && replay.holds(database, key)) {
      replay.add(database, key, value, expiresAtMillis, version);
    } else if (!isFlushed(database)) {
      deliver(database, key, value, expiresAtMillis);
    }
  }

  @Override
  public void growing(long bytes) {
    memory.grow(bytes, onProgress);
  }

  @Override
  public void largeKey(int database, byte[] key, Value value, long expiresAtMillis, long version) {
    key(database, key, value, expiresAtMillis, version);
    memory.endValue(replay != null && replay.holds(database, key));
  }

  private boolean isFlushed(int database) {
    return replay != null && replay.flushes(database);
  }

  private void deliver(int database, byte[] key, Value value, long expiresAtMillis) {
    if (!admit(database, key, expiresAtMillis)) {
      return;
    }
    if (value instanceof HashValue hash && hash.expiringFields() > 0) {
      hash.removeExpired(expiredByMillis, Long.MAX_VALUE);
    }
    if (!value.isEmpty()) {
      consumer.key(database, key, value, expiresAtMillis);
    }
  }

  @Override
  public boolean readString(
      int database, byte[] key, long expiresAtMillis, int length, ByteSource content) {
    if (length <= MAX_WHOLE_STRING_BYTES || (replay != null && replay.holds(database, key))) {
      return false;
    }
    RdbSink output =
        !isFlushed(database) && admit(database, key, expiresAtMillis)
            ? longStrings.begin(database, key, length, expiresAtMillis)
            : DISCARD;
    copy(content, length, output);
    return true;
  }

  /** Copies a string in parts. */
  static void copy(ByteSource content, int length, RdbSink output) {
    for (int left = length; left > 0; left -= PART_BYTES) {
      byte[] part = content.raw(Math.min(left, PART_BYTES));
      output.write(part, 0, part.length);
    }
  }

  /** Returns whether the key belongs in the backup, and counts it if it is a partial value. */
  private boolean admit(int database, byte[] key, long expiresAtMillis) {
    int slot = Databases.owningSlot(database, key);
    if (!owned.get(slot) || !requestedSlots.get(slot) || isExpired(expiresAtMillis)) {
      return false;
    }
    if (ImportKeys.isTemporary(key)) {
      skippedParts++;
      return false;
    }
    return true;
  }

  private boolean isExpired(long expiresAtMillis) {
    return expiresAtMillis != Expirable.NEVER && expiresAtMillis <= expiredByMillis;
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
