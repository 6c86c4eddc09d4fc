package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.datatypes.Value;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time iteration over one database's keys while the shard keeps applying writes.
 * Snapshots, digests and slot exports are built on it.
 *
 * <p>The walk visits ranges in slot and hash order, one {@link #step} at a time between batches. A
 * write to a key that it has not passed makes it visit that key first ({@link #maybeVisitKey}), so
 * every key is visited once, in its state at the start of the walk. The visitor may therefore see
 * keys out of order and must not depend on the order (a snapshot's chunks name their slot; digests
 * are sums).
 *
 * <p>A value too large for one step is captured when its key is visited, which is almost free and
 * preserves its state. Later steps emit captured values in chunks, one value after another ({@link
 * LargeValue}). A step therefore takes a few hundred KB at most, regardless of value sizes. {@link
 * DatabasesWalk} limits the memory of old values.
 *
 * <p>To track progress, walks are numbered, and each range records the last walk that visited it
 * for each walk index, and marks the keys that are new or were visited early. A range is visited
 * just before it is split or merged, and its successors inherit that. A table created after the
 * walk started counts as visited. A table that is dropped (its slot flushed) is kept alive,
 * unchanged, by the walk's own copy of the slot array, until the walk has passed it.
 */
public final class KeyspaceWalk {
  /** Maximum number of concurrent walks: a CHECK, a snapshot, and a slot export. */
  public static final int MAX_WALKS = 3;

  /** Larger values are always captured. This size takes about 10 µs to encode. */
  private static final int LARGE_BYTES = 16 * 1024;

  /**
   * Maximum bytes that one range visit encodes. The remaining values are captured, regardless of
   * size.
   */
  private static final int RANGE_BYTES = 256 * 1024;

  /**
   * Fixed cost of a key, mostly cache misses, expressed as the bytes that could be encoded in that
   * time.
   */
  private static final int KEY_COST = 128;

  /** Empty slot array for closed walks, so that they retain no keys. */
  private static final @Nullable SlotTable[] NONE = new SlotTable[HashSlot.COUNT];

  final int walkIndex;

  /** Larger than the number of every earlier walk. */
  final int number;

  /** The number that the database had when the walk started; SWAPDB does not change it. */
  private final int database;

  private final Keyspace keyspace;
  private final OpenWalks openWalks;
  private @Nullable SlotTable[] tables;
  private final Visitor visitor;
  final CapturedValues captured = new CapturedValues();
  private final BitSet droppedSlots = new BitSet();
  private long droppedBytes;
  private int slot;
  private @Nullable KeyRange range;
  private boolean done;

  KeyspaceWalk(
      OpenWalks openWalks,
      int walkIndex,
      int number,
      Keyspace keyspace,
      @Nullable SlotTable[] tables,
      Visitor visitor) {
    this.openWalks = openWalks;
    this.walkIndex = walkIndex;
    this.number = number;
    this.keyspace = keyspace;
    this.database = keyspace.database();
    this.tables = tables;
    this.visitor = visitor;
    this.slot = -1;
  }

  /**
   * Advances until about this many bytes have been emitted or the walk ends, and returns whether
   * work remains. A step exceeds its budget by at most one range or one chunk.
   */
  public boolean step(int byteBudget) {
    long spent = 0;
    while (!done && spent < byteBudget) {
      spent += advance();
    }
    return !done;
  }

  /** Emits at most one chunk or range of an unfinished walk, and returns the cost in bytes. */
  long advance() {
    if (!captured.isEmpty()) {
      return (long) KEY_COST + captured.emitNext();
    }
    if (range == null) {
      nextSlot();
      return 0;
    }
    long spent = KEY_COST + maybeVisitRange(slot, range);
    range = tableAt(slot).after(range);
    return spent;
  }

  /** Estimates the memory that is in use only because of this walk. */
  long retainedBytes() {
    return captured.retainedBytes() + droppedBytes;
  }

  /** Called when the keyspace drops a table, which does not change while it is dropped. */
  void dropped(SlotTable table) {
    if (tables[table.slot] == table) {
      droppedSlots.set(table.slot);
      droppedBytes += keyspace.bytesOf(table);
    }
  }

  /** Called when the keyspace takes back a table that it has dropped in the same item. */
  void reattached(SlotTable table) {
    if (tables[table.slot] == table) {
      droppedSlots.clear(table.slot);
      droppedBytes -= keyspace.bytesOf(table);
    }
  }

  /** Whether everything has been emitted. */
  public boolean isDone() {
    return done;
  }

  /** Ends the walk, finished or not. */
  public void close() {
    done = true;
    captured.close();
    droppedBytes = 0;
    tables = NONE;
    range = null;
    openWalks.end(this);
  }

  /** Visits a range that is about to be replaced, if the walk covers it and has not visited it. */
  void maybeVisit(SlotTable table, KeyRange keyRange) {
    if (tables[table.slot] == table) {
      maybeVisitRange(table.slot, keyRange);
    }
  }

  /** Visits a key that is about to change, if the walk covers it and has not visited it yet. */
  void maybeVisitKey(int slotNumber, KeyEntry entry) {
    if (entry.range.visitedBy(this)
        || entry.range.isMarked(entry.position, this)
        || tables[slotNumber] == null) {
      return;
    }
    entry.range.mark(entry.position, this);
    visitor.database(database);
    if (entry.valueBytesUpTo(LARGE_BYTES) > LARGE_BYTES) {
      capture(slotNumber, entry);
    } else {
      visitor.range(slotNumber, 1);
      emit(entry);
    }
  }

  private long maybeVisitRange(int slotNumber, KeyRange keyRange) {
    if (done || keyRange.visitedBy(this)) {
      return 0;
    }
    visitor.database(database);
    int[] small = new int[keyRange.size];
    int count = 0;
    long left = RANGE_BYTES;
    long spent = (long) KEY_COST * keyRange.size;
    for (int i = 0; i < keyRange.size; i++) {
      if (!keyRange.isMarked(i, this)) {
        KeyEntry entry = keyRange.at(i);
        long bytes = entry.valueBytesUpTo(LARGE_BYTES);
        if (bytes > Math.min(LARGE_BYTES, left)) {
          capture(slotNumber, entry);
        } else {
          left -= bytes;
          small[count++] = i;
        }
      }
    }
    keyRange.visit(this);
    if (count > 0) {
      visitor.range(slotNumber, count);
    }
    for (int i = 0; i < count; i++) {
      spent += emit(keyRange.at(small[i]));
    }
    return spent;
  }

  private int emit(KeyEntry entry) {
    return visitor.key(
        entry.key(), entry.value(keyspace.hash()), entry.keyExpiresAtMillis(), entry.version());
  }

  private void capture(int slotNumber, KeyEntry entry) {
    Value value = entry.value(keyspace.hash());
    captured.add(
        entry,
        visitor.large(slotNumber, entry.key(), value, entry.keyExpiresAtMillis(), entry.version()));
  }

  private void nextSlot() {
    if (slot >= 0) {
      if (droppedSlots.get(slot)) {
        droppedBytes -= keyspace.bytesOf(tableAt(slot));
      }
      tables[slot] = null;
    }
    do {
      slot++;
    } while (slot < HashSlot.COUNT && tables[slot] == null);
    if (slot == HashSlot.COUNT) {
      close();
    } else {
      range = tableAt(slot).first();
    }
  }

  private SlotTable tableAt(int slotNumber) {
    SlotTable table = tables[slotNumber];
    if (table == null) {
      throw new AssertionError("walk is positioned at slot " + slotNumber + ", which had no keys");
    }
    return table;
  }

  /** Receives the keys of a walk. */
  public interface Visitor {
    /** Sets the database of the following calls to {@link #range} and {@link #large}. */
    default void database(int number) {}

    /** Starts a run of keys in one slot. This many calls to {@link #key} follow. */
    void range(int slot, int keys);

    /**
     * Visits a key as it was when the walk started. The value must not be retained or modified.
     * Returns the cost in bytes.
     */
    int key(byte[] key, Value value, long expiresAtMillis, long version);

    /**
     * Visits a key whose value is too large for one step. The visitor captures the value now and
     * processes it in chunks later. Never called between {@link #range} and its keys.
     */
    LargeValue large(int slot, byte[] key, Value value, long expiresAtMillis, long version);
  }

  /** Emits a captured large value in chunks. */
  public interface LargeValue {
    /** Emits the next chunk and returns its cost in bytes. */
    int next();

    /** Whether all chunks have been emitted. */
    boolean isDone();

    /** Estimates the captured bytes that are not shared with the value. */
    long unsharedBytes();

    /** Releases the captured value, emitted or not. */
    void close();
  }
}
