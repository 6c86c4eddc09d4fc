package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.expiry.Expirable;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * A shard's databases: one keyspace for each number that a client may select. All code that runs
 * commands on keys, or moves, saves or counts them, gets its keyspace here.
 *
 * <p>Database 0 is spread over the shards by the slots of its keys. Every other database is stored
 * whole by the owner of its {@linkplain #anchorSlot anchor slot}, and moves and counts with that
 * slot. Inside its keyspace, keys are still arranged by their own slots.
 *
 * <p>A keyspace allocates its per-slot arrays at its first write. A restored replica may have fewer
 * of them than one that replayed the log, so {@link #bytes} counts them exactly once.
 *
 * <p>Confined to the shard loop.
 */
public final class Databases {
  /** The default database, and the only one at the cluster port. */
  public static final int FIRST = 0;

  /** The number of databases. */
  public static final int COUNT = 16;

  private static final int SLOT_BITS = Integer.numberOfTrailingZeros(HashSlot.COUNT);

  /** The per-slot arrays of a keyspace, with their padding. */
  private static final long SLOT_ARRAYS_HEAP_BYTES = KeyspaceBytes.EMPTY_BYTES * 9 / 8;

  /** The most that a slot's table takes beyond the counted size of its first key and TTL. */
  private static final long SLOT_TABLE_BYTES = 512;

  private final SharedKeyspaceState shared = new SharedKeyspaceState();
  private final Keyspace[] keyspaces = new Keyspace[COUNT];
  private final WatchTokens watchTokens = new WatchTokens(this, shared);

  /** Creates empty databases that use this hash function for their keys. */
  public Databases(SipHash hash) {
    Arrays.setAll(keyspaces, number -> new Keyspace(hash, shared, number));
  }

  /**
   * The slot whose owner stores a whole database other than 0: the number with its 14 bits
   * reversed, which spreads the first databases evenly over the shards.
   */
  public static int anchorSlot(int number) {
    return Integer.reverse(number) >>> (Integer.SIZE - SLOT_BITS);
  }

  /** The slot whose owner stores this key. */
  public static int owningSlot(int number, byte[] key) {
    return number == FIRST ? HashSlot.of(key) : anchorSlot(number);
  }

  /** Returns the keyspace of the database with this number. It changes at a {@link #swap}. */
  public Keyspace at(int number) {
    return keyspaces[number];
  }

  /** All keyspaces, by number. */
  public List<Keyspace> all() {
    return Collections.unmodifiableList(Arrays.asList(keyspaces));
  }

  // ---------------------------------------------------------------- common to all databases

  /** See {@link Keyspace#beginWrite}. */
  public void beginWrite(long replicatedTimeMillis, long version) {
    shared.beginWrite(replicatedTimeMillis, version);
  }

  /** See {@link Keyspace#beginRead}. */
  public void beginRead(long nowMillis, long replicatedTimeMillis) {
    shared.beginRead(nowMillis, replicatedTimeMillis);
  }

  /** Sets the version of the current write's further changes. */
  public void version(long version) {
    shared.version = version;
  }

  /** Ends a logged command: the values that it looked up must no longer be modified. */
  public void endCommand() {
    shared.copies.endCommand();
    shared.undo.endCommand();
  }

  /** Ends a log entry: the long strings that it stored move to pages. */
  public void endEntry() {
    if (shared.hasUnpagedKeys) {
      shared.hasUnpagedKeys = false;
      all().forEach(Keyspace::moveStringsToPages);
    }
    releaseLongKeys();
  }

  /** Ends a read or a load: the keyspaces drop the long keys that they have looked up. */
  public void releaseLongKeys() {
    if (shared.holdsLongKeys) {
      shared.holdsLongKeys = false;
      all().forEach(Keyspace::forgetLookups);
    }
  }

  /** Sets whether small keys are counted at their packed size, which needs a feature level. */
  public void countPackedSizes(boolean on) {
    if (on != shared.countsPackedSizes) {
      shared.countsPackedSizes = on;
      all().forEach(Keyspace::recountHidden);
    }
  }

  /**
   * Sets whether only the changes that Redis signals abort a WATCH, which needs a feature level.
   */
  public void exactWatch(boolean on) {
    shared.exactWatch = on;
  }

  /** The tokens that WATCH records and EXEC checks. */
  public WatchTokens watchTokens() {
    return watchTokens;
  }

  /** The deleted keys that WATCH may need. */
  public Tombstones tombstones() {
    return shared.tombstones;
  }

  /** How often commands have asked for the time. Differs between replicas. */
  public long clockReads() {
    return shared.clockReads;
  }

  /** See {@link Keyspace#needsClockAdvance}. */
  public boolean needsClockAdvance() {
    return shared.needsClockAdvance;
  }

  /** This replica's counters of changes, expirations, evictions, hits and misses. */
  public KeyspaceStats stats() {
    return shared.stats;
  }

  /** The tracker of key accesses. */
  public AccessStats accessStats() {
    return shared.accessStats;
  }

  /** Sets the listener for keyspace events. */
  public void events(KeyspaceEventListener listener) {
    shared.events = listener;
  }

  /** Sets the listener for key changes; null for none. */
  public void changeListener(@Nullable KeyChangeListener listener) {
    shared.changeListener = listener;
  }

  /** Sets the listener for the changes that Redis replicas repeat; null for none. */
  public void writeListener(@Nullable WriteListener listener) {
    shared.writeListener = listener;
  }

  /** The listener from {@link #writeListener(WriteListener)}. */
  public @Nullable WriteListener writeListener() {
    return shared.writeListener;
  }

  void storeListener(StoredValues.@Nullable Listener listener) {
    shared.storeListener = listener;
  }

  /**
   * Exchanges the keys of two databases, neither of which may have hidden slots. Blocked clients
   * stay with their number, and running walks with their keys.
   *
   * @return the number of keys whose blocked clients must look again
   */
  public long swap(int one, int other) {
    if (one == other) {
      return 0;
    }
    shared.undo.beforeReplacing(one == FIRST || other == FIRST);
    shared.undo.saveOnce(this, this::saveOrder);
    Collections.swap(Arrays.asList(keyspaces), one, other);
    keyspaces[one].replaceDatabase(one);
    keyspaces[other].replaceDatabase(other);
    shared.events.cleared();
    if (shared.writeListener != null) {
      shared.writeListener.swapped(one, other);
    }
    if (shared.storeListener != null && (one == FIRST || other == FIRST)) {
      shared.storeListener.replaced();
    }
    KeyChangeListener listener = shared.changeListener;
    return listener == null ? 0 : listener.replaced(one) + listener.replaced(other);
  }

  /** Returns the action that undoes all later swaps. */
  private Runnable saveOrder() {
    Keyspace[] order = keyspaces.clone();
    long[] replacements = Arrays.stream(order).mapToLong(Keyspace::lastReplacement).toArray();
    return () -> {
      for (int number = 0; number < COUNT; number++) {
        keyspaces[number] = order[number];
        order[number].replaceDatabase(number);
        order[number].lastReplacement(replacements[number]);
      }
    };
  }

  /** The record for {@link #undo}. */
  public UndoRecord undoRecord() {
    return shared.undo;
  }

  /**
   * Reverts the recorded changes without events, and without aborting a WATCH.
   *
   * @throws UncheckedIOException if the saved keys that left the heap are lost
   */
  public void undo() {
    KeyspaceEventListener events = shared.events;
    WriteListener writeListener = shared.writeListener;
    boolean exactWatch = shared.exactWatch;
    endCommand();
    shared.events = KeyspaceEventListener.NO_OP;
    shared.writeListener = null;
    shared.exactWatch = false; // no tombstones
    shared.undo.restore();
    shared.events = events;
    shared.writeListener = writeListener;
    shared.exactWatch = exactWatch;
  }

  /** Releases all keys without events. The databases must not be used afterwards. */
  public void discard() {
    Arrays.stream(shared.allocated).forEach(Keyspace::discard);
  }

  // ---------------------------------------------------------------- totals

  /** The number of keys; see {@link Keyspace#size}. */
  public long size() {
    long size = 0;
    for (Keyspace keyspace : shared.allocated) {
      size += keyspace.size();
    }
    return size;
  }

  /**
   * The capacity of the longest string that changes in place, or half the size of the largest
   * filter or sketch if that is more; 0 if it is below 1 MiB.
   */
  public long largestMutableStringBytes() {
    long largest = 0;
    for (Keyspace keyspace : shared.allocated) {
      largest = Math.max(largest, keyspace.sizes.largestMutableStringBytes());
    }
    return largest;
  }

  /** The same among the keys that move with these slots. */
  public long largestMutableStringBytes(SlotSet slots) {
    LongStream.Builder sizes = LongStream.builder();
    forEachPart(slots, (keyspace, part) -> sizes.add(keyspace.largestMutableStringBytes(part)));
    return sizes.build().max().orElse(0);
  }

  /** The same among the hidden keys. */
  public long largestHiddenStringBytes() {
    long largest = 0;
    for (Keyspace keyspace : shared.allocated) {
      largest = Math.max(largest, keyspace.largestHiddenStringBytes);
    }
    return largest;
  }

  /**
   * The heap that the keys and values can take. It is at least their counted size, which covers the
   * layout that a load gives them, and that of most other replicas.
   */
  public HeapBound heapBound() {
    return new HeapBound(Math.max(bytes(), layoutBytes()), shared.heap.padding());
  }

  /** The heap that they take in this replica's layout, without padding. */
  public long layoutBytes() {
    return shared.heap.bytes() + fixedBytes() + shared.tombstones.heapBytes();
  }

  /** The part of {@link #layoutBytes} for the per-slot arrays and the spare pages. */
  public long fixedBytes() {
    return SLOT_ARRAYS_HEAP_BYTES * shared.allocated.length + shared.pagePool.heapBytes();
  }

  /** The counted size of the keys and values; the same on all replicas. */
  public long bytes() {
    long bytes = KeyspaceBytes.EMPTY_BYTES;
    for (Keyspace keyspace : shared.allocated) {
      bytes += keyspace.bytesOfAllSlots();
    }
    return bytes;
  }

  /** The heap for the slots with keys, which {@link #bytes} omits; the same on all replicas. */
  public long slotTableBytes() {
    return SLOT_TABLE_BYTES * shared.tables;
  }

  /** Whether the settings allow evicting any key. */
  public boolean canEvict() {
    for (Keyspace keyspace : shared.allocated) {
      if (keyspace.canEvict()) {
        return true;
      }
    }
    return false;
  }

  /** See {@link Keyspace#mayHideFields}. */
  public boolean mayHideFields(long nowMillis) {
    for (Keyspace keyspace : shared.allocated) {
      if (keyspace.mayHideFields(nowMillis)) {
        return true;
      }
    }
    return false;
  }

  /** The earliest expiration time, or {@link Expirable#NEVER}. */
  public long firstExpiresAtMillis() {
    long first = Expirable.NEVER;
    for (Keyspace keyspace : shared.allocated) {
      long own = keyspace.firstExpiresAtMillis();
      if (own != Expirable.NEVER && (first == Expirable.NEVER || own < first)) {
        first = own;
      }
    }
    return first;
  }

  // ---------------------------------------------------------------- whole slots

  /** Hides the keys that move with these slots, and no others; see {@link Keyspace#hide}. */
  public void hide(SlotSet slots) {
    forEachPart(slots, Keyspace::hide);
  }

  /** See {@link Keyspace#dropHidden}. */
  public void dropHidden() {
    all().forEach(Keyspace::dropHidden);
  }

  /** Removes the expired keys and fields among those that move with these slots. */
  public void expireAll(SlotSet slots) {
    forEachPart(slots, Keyspace::expireAll);
  }

  /**
   * Records that these slots have arrived from another shard at this version. A WATCH on a key that
   * was absent before they moved away must see it as changed.
   */
  public void arrived(SlotSet slots, long version) {
    slots.stream().forEach(slot -> at(FIRST).lastDeletion(slot, version));
    for (int number = FIRST + 1; number < COUNT; number++) {
      if (slots.has(anchorSlot(number))) {
        at(number).lastReplacement(version);
      }
    }
    for (Keyspace keyspace : keyspaces) {
      if (shared.exactWatch && !partOf(keyspace, slots).isEmpty()) {
        shared.tombstones.markIncomplete(keyspace.database(), version);
      }
    }
  }

  /** The number of keys that move with these slots, hidden or not. */
  public long sizeOfSlots(SlotSet slots) {
    return all().stream().mapToLong(each -> each.sizeOfSlots(partOf(each, slots))).sum();
  }

  /** The contribution of these slots to {@link #bytes}. */
  public long bytesOfSlots(SlotSet slots) {
    return slots.stream().mapToLong(this::bytesOfSlot).sum();
  }

  /** The contribution of one slot to {@link #bytes}, with the database whose anchor it is. */
  public long bytesOfSlot(int slot) {
    int anchored = anchoredAt(slot);
    return at(FIRST).bytesOfSlot(slot) + (anchored == FIRST ? 0 : at(anchored).bytesOfAllSlots());
  }

  /** The part of {@link #heapBound} that moves with these slots. */
  public HeapBound heapBoundOfSlots(int... slots) {
    HeapTally layout = new HeapTally();
    long countedBytes = 0;
    for (int slot : slots) {
      countedBytes += bytesOfSlot(slot);
      at(FIRST).tallyHeapOfSlot(slot, layout);
      int anchored = anchoredAt(slot);
      for (int each = 0; anchored != FIRST && each < HashSlot.COUNT; each++) {
        at(anchored).tallyHeapOfSlot(each, layout);
      }
    }
    return new HeapBound(Math.max(countedBytes, layout.bytes()), layout.padding());
  }

  /** The number of keys in one slot, with those of the database whose anchor it is. */
  public long sizeOfSlot(int slot) {
    int anchored = anchoredAt(slot);
    return at(FIRST).sizeOfSlot(slot) + (anchored == FIRST ? 0 : at(anchored).size());
  }

  /** The database whose anchor is this slot, or {@link #FIRST} if there is none. */
  private static int anchoredAt(int slot) {
    int number = anchorSlot(slot); // reversing the bits is its own inverse
    return number < COUNT ? number : FIRST;
  }

  /**
   * Starts a walk over the keys that move with these slots, as they are now.
   *
   * @throws IllegalStateException if {@link KeyspaceWalk#MAX_WALKS} are running
   */
  public DatabasesWalk beginWalk(SlotSet slots, KeyspaceWalk.Visitor visitor) {
    List<KeyspaceWalk> walks = new ArrayList<>();
    for (Keyspace keyspace : keyspaces) {
      SlotSet part = partOf(keyspace, slots);
      if (!part.isEmpty() && keyspace.bytesOfAllSlots() > 0) {
        KeyspaceWalk walk =
            part.equals(SlotSet.ALL)
                ? keyspace.beginWalk(visitor)
                : keyspace.beginWalk(part, visitor);
        if (walk == null) {
          throw new IllegalStateException(
              "too many walks: only one check, one snapshot and one export may run at a time");
        }
        walks.add(walk);
      }
    }
    DatabasesWalk started = new DatabasesWalk(walks, shared);
    shared.walks.add(started);
    return started;
  }

  private void forEachPart(SlotSet slots, BiConsumer<Keyspace, SlotSet> action) {
    for (Keyspace keyspace : keyspaces) {
      action.accept(keyspace, partOf(keyspace, slots));
    }
  }

  /** The slots of a keyspace whose keys move with these slots of the cluster. */
  private static SlotSet partOf(Keyspace keyspace, SlotSet slots) {
    if (keyspace.database() == FIRST) {
      return slots;
    }
    return slots.has(anchorSlot(keyspace.database())) ? SlotSet.ALL : SlotSet.NONE;
  }
}
