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
 * write to a range that it has not passed makes it visit that range first ({@link #maybeVisit}), so
 * every range is visited once, in its state at the start of the walk. The visitor may therefore see
 * ranges out of order and must not depend on the order (a snapshot's chunks name their slot;
 * digests are sums).
 *
 * <p>A value too large for one step is captured when its range is visited, which is almost free and
 * preserves its state. Later steps emit captured values in chunks, one value after another ({@link
 * LargeValue}). A step therefore takes a few hundred KB at most, regardless of value sizes. {@link
 * DatabasesWalk} limits the memory of old values.
 *
 * <p>To track progress, walks are numbered, and each range records the last walk that visited it
 * for each walk index. A range is visited just before it is split or merged, and its successors
 * inherit that. A table created after the walk started counts as visited. A table that is dropped
 * (its slot flushed) is kept alive, unchanged, by the walk's own copy of the slot array, until the
 * walk has passed it.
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

  private final OpenWalks openWalks;
  private @Nullable SlotTable[] tables;
  private final Visitor visitor;
  final CapturedValues captured = new CapturedValues();
  private final BitSet droppedSlots = new BitSet();
  private long droppedBytes;
  private boolean[] isLarge = new boolean[KeyRange.MAX_KEYS + 1];
  private int slot;
  private @Nullable KeyRange range;
  private boolean done;

  KeyspaceWalk(
      OpenWalks openWalks,
      int walkIndex,
      int number,
      int database,
      @Nullable SlotTable[] tables,
      Visitor visitor) {
    this.openWalks = openWalks;
    this.walkIndex = walkIndex;
    this.number = number;
    this.database = database;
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

  /** Called when the keyspace drops a table, which never changes afterward. */
  void dropped(SlotTable table) {
    if (tables[table.slot] == table) {
      droppedSlots.set(table.slot);
      droppedBytes += KeyspaceBytes.of(table);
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

  /** Visits a range that is about to change, if the walk covers it and has not visited it yet. */
  void maybeVisit(SlotTable table, KeyRange keyRange) {
    if (tables[table.slot] == table) {
      maybeVisitRange(table.slot, keyRange);
    }
  }

  private long maybeVisitRange(int slotNumber, KeyRange keyRange) {
    if (done || keyRange.visitedBy(this)) {
      return 0;
    }
    keyRange.visit(this);
    visitor.database(database);
    int large = markLarge(keyRange);
    if (keyRange.size > large) {
      visitor.range(slotNumber, keyRange.size - large);
    }
    long spent = 0;
    for (int i = 0; i < keyRange.size; i++) {
      KeyEntry entry = keyRange.at(i);
      if (!isLarge[i]) {
        spent +=
            KEY_COST
                + visitor.key(
                    entry.key, entry.peekValue(), entry.keyExpiresAtMillis(), entry.version);
      }
    }
    for (int i = 0; large > 0; i++) {
      if (isLarge[i]) {
        KeyEntry entry = keyRange.at(i);
        captured.add(
            entry,
            visitor.large(
                slotNumber, entry.key, entry.value(), entry.keyExpiresAtMillis(), entry.version));
        spent += KEY_COST;
        large--;
      }
    }
    return spent;
  }

  /** Marks the values of a range that must be captured, and returns their number. */
  private int markLarge(KeyRange keyRange) {
    if (isLarge.length < keyRange.size) {
      isLarge = new boolean[keyRange.size];
    }
    int large = 0;
    long left = RANGE_BYTES;
    for (int i = 0; i < keyRange.size; i++) {
      long bytes = keyRange.at(i).peekValue().bytesUpTo(LARGE_BYTES);
      isLarge[i] = bytes > Math.min(LARGE_BYTES, left);
      if (isLarge[i]) {
        large++;
      } else {
        left -= bytes;
      }
    }
    return large;
  }

  private void nextSlot() {
    if (slot >= 0) {
      if (droppedSlots.get(slot)) {
        droppedBytes -= KeyspaceBytes.of(tableAt(slot));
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
