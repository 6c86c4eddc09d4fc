package io.flotilla.statemachine.keyspace;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.datatypes.Checkpoint;
import io.flotilla.statemachine.datatypes.CopyCosts;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The earlier state of everything that one item has changed, from which {@link Databases#undo}
 * restores it (docs/decisions/0052-undo-stopped-requests.md).
 *
 * <p><b>Memory.</b> Half of the allowance is for small values, which are saved as copies. The other
 * half is for large values and flushed tables. They take additional memory only for the parts that
 * writes copy, and for the data that the item stores in place of what it has dropped. When a half
 * is used up, its values move to an {@link UndoSpill}. That differs between replicas, and affects
 * no result.
 *
 * <p>Invariants: a key that has the item's version is recorded, and so is every key of a flushed
 * slot. If a key has several saved states, the first in the spill is the earliest.
 *
 * <p>Confined to the shard loop.
 */
public final class UndoRecord {
  /** The memory of a saved key, beyond its name and value. */
  public static final int KEY_BYTES = 160;

  /** A write to a stream does not report the nodes that it copies for consumers and producers. */
  private static final int STREAM_NODE_BYTES = 256;

  /** Several times the memory of an entry without its value. */
  private static final int COSTLY_BYTES = 512;

  /** A map that has held more keys is replaced, because clearing it visits its whole capacity. */
  private static final int MAX_REUSED_KEYS = 48;

  /**
   * Limits a record at feature levels 5 and 6, where it cannot spill and ends at a flush or a swap.
   * Each method may drop the record, or throw to end the item.
   */
  public interface Limit {
    /** Called when a key has been saved; the value is null if it was absent. */
    void saved(byte[] key, @Nullable Value value);

    /** Called before a command modifies a large value. */
    void beforeCopying();

    /** Called before the expired fields of a saved hash are removed. */
    void beforeExpiringFields(HashValue hash, long nowMillis);
  }

  /** One key before its first change. Equal to any other with the same keyspace and name. */
  private static final class Entry {
    final Keyspace keyspace;
    final byte[] key;
    private final int hash;

    /** Null if the key was absent, or once its state is in the spill. */
    @Nullable SavedKey state;

    /** Whether the value is the object that the keyspace had, and may still have. */
    boolean isOriginal;

    boolean wasAbsent;
    boolean isLarge;
    boolean isSpilled;

    /** Set once the original may be modified in place. */
    @Nullable Checkpoint checkpoint;

    /** Whether saving the key again would cost much more than keeping this entry. */
    boolean isCostly;

    /** The number of the last command that may have modified the saved value in place. */
    long modifiedBy = -1;

    Entry(Keyspace keyspace, byte[] key) {
      this.keyspace = keyspace;
      this.key = key;
      this.hash = Long.hashCode(keyspace.hashOf(key));
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Entry that
          && keyspace.equals(that.keyspace)
          && Arrays.equals(key, that.key);
    }

    @Override
    public int hashCode() {
      return hash;
    }
  }

  private record Slot(Keyspace keyspace, int number) {}

  private final SharedKeyspaceState shared;
  private final LongConsumer onCopy = this::copied;
  private Map<Entry, Entry> entries = new LinkedHashMap<>();

  /** The table that each slot had at its first flush; null once its keys are in the spill. */
  private final Map<Slot, @Nullable SlotTable> flushed = new LinkedHashMap<>();

  /** The actions that restore everything but keys, by their subject. */
  private final Map<Object, Runnable> actions = new LinkedHashMap<>();

  private boolean recording;
  private boolean savesDeletions;
  private boolean hasReplacedFirst;
  private long command;
  private @Nullable Limit limit;

  private @Nullable Supplier<UndoSpill> spills;
  private @Nullable UndoSpill spill;
  private long halfAllowanceBytes;
  private long smallBytes;
  private long largeBytes;
  private long copiedBytes;
  private long storedBytes;
  private long droppedBytes;

  UndoRecord(SharedKeyspaceState shared) {
    this.shared = shared;
  }

  /** Starts recording changes, and keeps about this many bytes of them on the heap. */
  public void begin(long allowanceBytes, Supplier<UndoSpill> newSpills) {
    start();
    savesDeletions = true;
    spills = newSpills;
    halfAllowanceBytes = allowanceBytes / 2;
  }

  /** Starts recording changes within a limit. */
  public void begin(Limit newLimit) {
    start();
    limit = newLimit;
    halfAllowanceBytes = Long.MAX_VALUE;
  }

  private void start() {
    if (recording) {
      throw new AssertionError("the previous item's undo record has not ended");
    }
    recording = true;
    shared.tombstones.checkpoint();
    smallBytes = 0;
    largeBytes = 0;
    copiedBytes = 0;
    storedBytes = 0;
    droppedBytes = 0;
  }

  /** Stops recording, which makes the changes so far permanent. */
  public void drop() {
    for (Entry each : entries.values()) {
      if (each.checkpoint != null) {
        each.checkpoint.release();
      }
    }
    shared.tombstones.release();
    clear();
  }

  private void clear() {
    recording = false;
    savesDeletions = false;
    hasReplacedFirst = false;
    limit = null;
    spills = null;
    if (entries.size() > MAX_REUSED_KEYS || spill != null) {
      entries = new LinkedHashMap<>();
    } else if (!entries.isEmpty()) {
      entries.clear();
    }
    if (!flushed.isEmpty()) {
      flushed.clear();
    }
    if (!actions.isEmpty()) {
      actions.clear();
    }
    if (spill != null) {
      spill.close();
      spill = null;
    }
  }

  /** Whether it has begun and has not been dropped. */
  public boolean isRecording() {
    return recording;
  }

  /**
   * Saves other state of the shard before the item first changes it.
   *
   * @param save returns the action that restores the subject's current state
   */
  public void saveOnce(Object subject, Supplier<Runnable> save) {
    if (recording && limit == null) {
      actions.computeIfAbsent(subject, first -> save.get());
    }
  }

  /** Called before the item stores this many bytes, which may take the place of saved ones. */
  public void beforeStoring(long bytes) {
    if (recording) {
      storedBytes += bytes;
      limitMemory();
    }
  }

  // ---------------------------------------------------------------- for the keyspace

  void endCommand() {
    command++;
  }

  /** Called before a key is inserted, replaced, deleted or given another expiration time. */
  void beforeWrite(Keyspace keyspace, byte[] key, @Nullable KeyEntry stored) {
    if (recording && (stored == null || stored.version() != shared.version)) {
      var unused = save(keyspace, key, stored);
    }
  }

  /** Called instead if the stored value may be modified in place. */
  void beforeModifying(Keyspace keyspace, byte[] key, KeyEntry stored) {
    if (!recording || (stored.isPacked() && stored.version() == shared.version)) {
      return;
    }
    Entry entry =
        stored.version() == shared.version
            ? entries.get(new Entry(keyspace, key))
            : save(keyspace, key, stored);
    // After RENAME, the value can be one that was saved under another key.
    if (limit != null && !stored.isPacked() && CopyCosts.isShared(stored.value(keyspace.hash()))) {
      limit.beforeCopying();
    }
    if (entry == null || !recording || entry.wasAbsent) {
      return;
    }
    entry.modifiedBy = command;
    Value value = entry.state == null ? null : entry.state.value();
    if (value != null && entry.isOriginal && entry.checkpoint == null) {
      entry.checkpoint = value.checkpoint(entry.isLarge ? onCopy : bytes -> {});
      copiedBytes += entry.isLarge ? CopyCosts.rootBytes(value) : 0;
    }
    copiedBytes += entry.isLarge && value instanceof StreamValue ? STREAM_NODE_BYTES : 0;
  }

  /** Returns null for a key of a flushed slot. */
  private @Nullable Entry save(Keyspace keyspace, byte[] key, @Nullable KeyEntry stored) {
    if (isFlushed(keyspace, key)) {
      return null;
    }
    limitMemory(); // It must not see the new entry, whose key has not changed yet.
    Entry entry = new Entry(keyspace, key);
    Entry known = entries.putIfAbsent(entry, entry);
    if (known != null) {
      return known;
    }
    smallBytes += KEY_BYTES + key.length;
    Value value = null;
    entry.wasAbsent = stored == null;
    if (stored != null) {
      entry.isCostly = stored.bytes() >= COSTLY_BYTES;
      entry.state = stateOf(keyspace, key, stored);
      value = entry.state.value();
      entry.isOriginal = !stored.isPacked();
      entry.isLarge = entry.isOriginal && CopyCosts.isShared(value);
      largeBytes += entry.isLarge ? stored.bytes() : 0;
      smallBytes += entry.isLarge ? 0 : stored.bytes();
    }
    if (limit != null) {
      limit.saved(key, value);
    }
    return entry;
  }

  private static SavedKey stateOf(Keyspace keyspace, byte[] key, KeyEntry stored) {
    return new SavedKey(
        key,
        stored.value(keyspace.hash()),
        stored.keyExpiresAtMillis(),
        stored.version(),
        stored.accessBits());
  }

  private boolean isFlushed(Keyspace keyspace, byte[] key) {
    return !flushed.isEmpty() && flushed.containsKey(new Slot(keyspace, keyspace.slotOf(key)));
  }

  /** Called before the expired fields of a saved hash are removed, which takes no steps. */
  void beforeExpiringFields(HashValue hash, long nowMillis) {
    if (limit != null) {
      limit.beforeExpiringFields(hash, nowMillis);
    }
  }

  /** Called before the version of a slot's last deletion changes. */
  void beforeDeleting(Keyspace keyspace, int slot) {
    if (savesDeletions) {
      long version = keyspace.lastDeletion(slot);
      actions.putIfAbsent(new Slot(keyspace, slot), () -> keyspace.lastDeletion(slot, version));
    }
  }

  /** Called when this much data leaves the keyspace, or returns under another name if negative. */
  void dropped(long bytes) {
    droppedBytes += bytes;
  }

  /** Called before a flush or a swap. */
  void beforeReplacing(boolean firstDatabase) {
    if (limit != null) {
      drop();
    }
    hasReplacedFirst |= recording && firstDatabase;
  }

  /** Called before a flush drops a table. */
  void beforeFlushing(Keyspace keyspace, SlotTable table) {
    Slot slot = new Slot(keyspace, table.slot);
    if (recording && !flushed.containsKey(slot)) {
      flushed.put(slot, table);
      largeBytes += keyspace.bytesOf(table);
      droppedBytes += keyspace.bytesOf(table);
    }
  }

  // ---------------------------------------------------------------- spilling

  private void copied(long bytes) {
    copiedBytes += bytes;
    limitMemory();
  }

  /** Runs within writes. It only reads saved values, which the writes do not change. */
  private void limitMemory() {
    if (smallBytes > halfAllowanceBytes) {
      smallBytes = 0;
      spillEntries(false);
    }
    long displacedBytes = Math.min(Math.min(largeBytes, droppedBytes), storedBytes);
    if (copiedBytes + displacedBytes > halfAllowanceBytes) {
      largeBytes = 0;
      copiedBytes = 0;
      storedBytes = 0;
      droppedBytes = 0;
      spillEntries(true);
      spillTables();
    }
  }

  private void spillEntries(boolean large) {
    for (Entry each : entries.values()) {
      if (!each.isSpilled && each.isLarge == large) {
        spill(each);
      }
    }
    entries.values().removeIf(each -> each.isSpilled && !staysAfterSpill(each));
  }

  /**
   * Whether the key could otherwise be saved again in the middle of a change, or repeatedly by
   * writes that keep its version.
   */
  private boolean staysAfterSpill(Entry entry) {
    if (entry.modifiedBy == command) {
      return true;
    }
    KeyEntry stored = entry.isCostly ? entry.keyspace.find(entry.key) : null;
    return stored != null && stored.version() != shared.version;
  }

  private void spill(Entry entry) {
    Keyspace keyspace = entry.keyspace;
    SavedKey state = entry.state;
    Checkpoint checkpoint = entry.checkpoint;
    // A key that was created and deleted again takes no space.
    if (state != null || keyspace.find(entry.key) != null || isFlushed(keyspace, entry.key)) {
      openSpill().addName(keyspace, entry.key);
    }
    if (state != null) {
      openSpill()
          .addState(keyspace, checkpoint == null ? state : state.withValue(checkpoint.earlier()));
    }
    if (checkpoint != null) {
      checkpoint.release();
    }
    entry.checkpoint = null;
    entry.state = null;
    entry.isSpilled = true;
  }

  private void spillTables() {
    for (Map.Entry<Slot, @Nullable SlotTable> each : flushed.entrySet()) {
      Keyspace keyspace = each.getKey().keyspace();
      SlotTable table = each.setValue(null);
      if (table != null) {
        Keyspace.forEachEntry(table, stored -> spillIfUnchanged(keyspace, stored));
      }
    }
  }

  private void spillIfUnchanged(Keyspace keyspace, KeyEntry stored) {
    byte[] key = stored.key();
    if (stored.version() != shared.version && !entries.containsKey(new Entry(keyspace, key))) {
      openSpill().addState(keyspace, stateOf(keyspace, key, stored));
    }
  }

  private UndoSpill openSpill() {
    if (spill == null) {
      spill = requireNonNull(spills).get();
    }
    return spill;
  }

  // ---------------------------------------------------------------- undoing

  /** Restores everything, and stops recording. New values are removed before old ones are read. */
  void restore() {
    recording = false;
    flushed.forEach((slot, table) -> slot.keyspace().reattach(slot.number(), table));
    // Below feature level 7, this order is the one in which blocked clients are retried.
    List<Entry> sorted = new ArrayList<>(entries.values());
    sorted.sort(
        Comparator.<Entry>comparingInt(each -> each.keyspace.database())
            .thenComparing(each -> each.key, Arrays::compare));
    halfAllowanceBytes = Long.MAX_VALUE;
    for (Entry each : sorted) {
      if (each.state != null && each.checkpoint != null) {
        each.state = each.state.withValue(each.checkpoint.rollBack());
      }
      each.keyspace.erase(each.key);
    }
    if (spill != null) {
      spill.takeNames(Keyspace::erase);
      spill.takeStates(Keyspace::reinsert);
    }
    for (Entry each : sorted) {
      if (each.state != null) {
        each.keyspace.reinsert(each.state);
      }
    }
    actions.values().forEach(Runnable::run);
    shared.tombstones.rollBack();
    if (hasReplacedFirst && shared.storeListener != null) {
      shared.storeListener.replaced();
    }
    clear();
  }
}
