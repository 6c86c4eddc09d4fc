package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one of a shard's {@link Databases}: one table per hash slot, holding each key's
 * value, expiration time and the version that WATCH compares.
 *
 * <p><b>Time.</b> The keyspace has no clock; the caller sets the time ({@link #beginWrite}, {@link
 * #beginRead}). An expired key is absent to all commands. A write that encounters it removes it
 * first; a read leaves it for the sweep. A read's <i>now</i> may be ahead of the replicated clock.
 * If the read encounters an expiration time between the two, it must not reply yet, since a slower
 * clock could bring the key back: {@link #needsClockAdvance} reports this, and the node commits a
 * time entry and retries (docs/architecture.md#determinism). Hash fields with TTLs work the same
 * way: a write to a hash removes its expired fields, a read gets the hash without them, and a hash
 * with no fields left is absent.
 *
 * <p><b>Versions.</b> Each write has a version, which grows with its position in the log. A key has
 * the version of its last modification, and an absent key that of the last deletion in its slot. No
 * version is below that at which the database was last replaced as a whole. See {@link
 * WatchTokens}.
 *
 * <p><b>Walks.</b> A walk sees every key as it was when the walk started: before a key is changed,
 * all walks that have not passed it visit it ({@link #beforeWrite}).
 *
 * <p><b>Values.</b> Small values are packed into pages, and a command gets a copy of them. It must
 * therefore store a value after its last modification, and not keep one beyond its own end.
 *
 * <p><b>Hidden slots</b> are being migrated from or to another shard ({@link #hide}). Their keys
 * use memory and are included in walks, but are not counted, listed, expired, evicted or changed.
 *
 * <p>Invariants: {@code keys} is the sum of the visible tables' sizes, and {@code bytes} covers
 * exactly their entries and the hidden slots; a table is never empty; {@code onlyRanges} has the
 * range of each table that never split; every key in a slot's table hashes to that slot.
 *
 * <p>Confined to the shard loop.
 */
public final class Keyspace {
  /** Enough samples for a mean on a dashboard; takes a few microseconds. */
  private static final int TTL_SAMPLE_SIZE = 128;

  /**
   * Maximum number of fields of one hash that a sweep removes, which takes a few milliseconds. The
   * next sweep continues.
   */
  private static final int MAX_SWEPT_FIELDS = 10_000;

  /** A longer key leaves the caches of lookups when its request ends, since nothing counts it. */
  private static final int MAX_RETAINED_KEY_BYTES = 256;

  // Stand-ins for the per-slot arrays, which take 256 KB, until the first write. Never modified.
  private static final @Nullable SlotTable[] NO_TABLES = new SlotTable[HashSlot.COUNT];
  private static final @Nullable KeyRange[] NO_RANGES = new KeyRange[HashSlot.COUNT];
  private static final long[] ZEROS = new long[HashSlot.COUNT];

  private final SipHash hash;
  private final SharedKeyspaceState shared;
  private final UnpagedKeys unpaged = new UnpagedKeys();
  private final AccessStats accessStats;
  private boolean allocated;
  private @Nullable SlotTable[] tables = NO_TABLES;

  /**
   * The only range of each slot that never split, which is most slots. Lookups hit cold memory, and
   * this skips two indirections: the table and its directory.
   */
  private @Nullable KeyRange[] onlyRanges = NO_RANGES;

  /** One bit per slot that has a table, so that empty slots can be skipped quickly. */
  private final long[] occupied = new long[HashSlot.COUNT / Long.SIZE];

  /** The slots that the running operation has emptied, which the listener receives in one call. */
  private final BitSet vacated = new BitSet(0);

  private long[] lastDeletions = ZEROS;
  private final SlotExpiryIndex expiryIndex = new SlotExpiryIndex();
  private final KeyspaceBytes bytes;
  private final KeyspaceStats stats;
  final SizeCounts sizes = new SizeCounts();
  private final OpenWalks walks = new OpenWalks();
  private int database;
  private long lastReplacement;
  private long expiredSkipped;
  private long keys;
  private SlotSet hidden = SlotSet.NONE;
  long largestHiddenStringBytes;
  private int keysWithTtl;
  private boolean hasHadFieldTtls;

  // cached location of the last key looked up: a command looks up the same array several times
  private byte[] locatedKey = new byte[0];
  private int locatedSlot;
  private long locatedHash;
  private KeyPrefetcher prefetcher = new KeyPrefetcher(0);

  /**
   * Creates an empty keyspace that uses this hash function. All replicas of a shard use the same
   * hash key.
   */
  public Keyspace(SipHash hash) {
    this(hash, new SharedKeyspaceState(), Databases.FIRST);
  }

  Keyspace(SipHash hash, SharedKeyspaceState shared, int database) {
    this.hash = hash;
    this.shared = shared;
    this.accessStats = shared.accessStats;
    this.stats = shared.stats;
    this.bytes = new KeyspaceBytes(expiryIndex, shared);
    this.database = database;
    cacheLocation(locatedKey, HashSlot.of(locatedKey), hash.hash(locatedKey));
  }

  /** The number of the database whose keys these currently are. */
  public int database() {
    return database;
  }

  /** Makes these the keys of this database, in place of others, as of the current write. */
  void replaceDatabase(int number) {
    database = number;
    lastReplacement = shared.version;
  }

  // ---------------------------------------------------------------- time and position

  /** Starts a write at this replicated time, in Unix milliseconds. Changes get this version. */
  public void beginWrite(long replicatedTimeMillis, long version) {
    shared.beginWrite(replicatedTimeMillis, version);
  }

  /** Starts a read at {@code nowMillis}, which must not be before the replicated time. */
  public void beginRead(long nowMillis, long replicatedTimeMillis) {
    shared.beginRead(nowMillis, replicatedTimeMillis);
  }

  /** The time of the current command, in Unix milliseconds. */
  public long nowMillis() {
    shared.clockReads++;
    return shared.now;
  }

  /**
   * Whether the current read encountered an expiration time between the replicated clock and its
   * own time, so that it must not reply yet.
   */
  public boolean needsClockAdvance() {
    return shared.needsClockAdvance;
  }

  /** Emits a keyspace event. */
  public void notifyEvent(NotificationClass eventClass, String event, byte[] key) {
    stats.countEvent(eventClass);
    shared.events.onEvent(database, eventClass, event, key);
  }

  /** Emits a keyspace event that concerns these hash fields, if there are any. */
  public void notifyEvent(
      NotificationClass eventClass, String event, byte[] key, List<byte[]> fields) {
    notifyEvent(eventClass, event, key);
    if (!fields.isEmpty()) {
      shared.events.onFieldEvent(database, event, key, fields);
      if (shared.writeListener != null) {
        shared.writeListener.fieldsChanged(fields);
      }
    }
  }

  /** This replica's counters of changes, expirations, evictions, hits and misses. */
  public KeyspaceStats stats() {
    return stats;
  }

  /** Sets the listener for the keyspace events of all databases. */
  public void events(KeyspaceEventListener listener) {
    shared.events = listener;
  }

  /** Reports a key to the change listener, which wakes blocked clients. */
  public void touched(byte[] key) {
    if (shared.changeListener != null) {
      shared.changeListener.touched(database, key);
    }
  }

  /**
   * Prefetches the keys that upcoming commands will look up with these same arrays, so that their
   * cache misses overlap. Does not affect any result.
   *
   * @param upcomingKeys holds the keys in its first {@code count} elements; the caller may reuse
   *     the array
   */
  public void prefetch(byte[][] upcomingKeys, int count) {
    KeyPrefetcher next = new KeyPrefetcher(count);
    for (int i = 0; i < count; i++) {
      next.add(upcomingKeys[i]);
      shared.holdsLongKeys |= upcomingKeys[i].length > MAX_RETAINED_KEY_BYTES;
    }
    next.prefetch(this, hash);
    prefetcher = next;
  }

  /** Drops the keys of earlier lookups. */
  void forgetLookups() {
    prefetcher = new KeyPrefetcher(0);
    locate(new byte[0]);
    stats.forgetLookup();
  }

  // ---------------------------------------------------------------- reading

  /**
   * Returns the value of a key, which must not be modified, or null if it does not exist.
   *
   * @throws WrongTypeException if it has another type
   */
  public <T extends Value> @Nullable T read(byte[] key, DataType<T> type) {
    KeyEntry entry = access(key);
    return entry == null ? null : typed(entry, type);
  }

  /**
   * Returns the value of a key of any type, which must not be modified, or null if it does not
   * exist.
   */
  public @Nullable Value readAny(byte[] key) {
    KeyEntry entry = access(key);
    return entry == null ? null : visible(entry);
  }

  /** Like {@link #readAny}, but does not count as an access to the key. */
  public @Nullable Value inspect(byte[] key) {
    KeyEntry entry = lookUp(key);
    return entry == null ? null : visible(entry);
  }

  /**
   * Reports a hit or a miss for a key, and changes no replicated state. Without this call, only
   * read-only commands report them, and only once for consecutive lookups of an argument.
   */
  public void countLookup(byte[] key) {
    KeyEntry entry = find(key);
    reportLookup(key, entry != null && isLive(entry));
  }

  /** Returns a key as it is stored, or null. Unlike a lookup, this has no effect at all. */
  public @Nullable StoredKey stored(byte[] key) {
    KeyEntry entry = find(key);
    return entry == null ? null : new StoredKey(entry.value(hash), entry.keyExpiresAtMillis());
  }

  /** Whether the key exists. */
  public boolean exists(byte[] key) {
    return lookUp(key) != null;
  }

  /**
   * The expiration time of a key in Unix milliseconds, or {@link Expirable#NEVER} if it has none or
   * does not exist.
   */
  public long expiresAtMillis(byte[] key) {
    KeyEntry entry = lookUp(key);
    return entry == null ? Expirable.NEVER : entry.keyExpiresAtMillis();
  }

  /**
   * The version of the key's last modification or, if it is absent, of the last deletion in its
   * slot; but at least that of the last replacement.
   */
  public long versionOf(byte[] key) {
    KeyEntry entry = live(key);
    return Math.max(lastReplacement, entry == null ? lastDeletions[slotOf(key)] : entry.version());
  }

  /**
   * A version after which the key has not changed; -1 if it is not stored. Unlike {@link
   * #versionOf}, it removes nothing, and covers the consumer groups of a stream.
   */
  public long lastPossibleChange(byte[] key) {
    KeyEntry entry = find(key);
    if (entry == null) {
      return -1;
    }
    return entry.type().equals(DataType.STREAM) ? shared.version : versionOf(entry);
  }

  long versionOf(KeyEntry entry) {
    return Math.max(lastReplacement, entry.version());
  }

  /** The type of a key, or null if it does not exist. Counts as neither an access nor a lookup. */
  public @Nullable DataType<?> typeOf(byte[] key) {
    KeyEntry entry = live(key);
    return entry == null ? null : entry.type();
  }

  /** Whether the key, or one of its fields, has expired and is still stored. */
  public boolean isRemovalDue(byte[] key) {
    KeyEntry entry = find(key);
    return entry != null && isDue(entry);
  }

  /** When a stored key or the first of its fields expires; {@link Long#MAX_VALUE} if never. */
  public long dueMillis(byte[] key) {
    KeyEntry entry = find(key);
    return entry == null || entry.dueMillis() == Expirable.NEVER
        ? Long.MAX_VALUE
        : entry.dueMillis();
  }

  /** During a write, removes the key if it has expired, or otherwise all of its expired fields. */
  public void removeIfDue(byte[] key) {
    var unused = live(key);
  }

  /**
   * A number that grows when the key changes without a new version, and when some other keys do.
   * Differs between replicas.
   */
  public long lastUnversionedChange(byte[] key) {
    return shared.unversionedChanges[unversionedBucket(key)];
  }

  private int unversionedBucket(byte[] key) {
    return Math.floorMod(hashOf(key), shared.unversionedChanges.length);
  }

  /** The number of keys, including expired keys that have not been removed yet (as in Redis). */
  public long size() {
    return keys;
  }

  /** The number of keys in a slot. */
  public int sizeOfSlot(int slot) {
    SlotTable table = tables[slot];
    return table == null || hidden.has(slot) ? 0 : table.size;
  }

  /** The distribution of the keys that {@link #size} counts. */
  public KeySizes sizes() {
    return sizes.current();
  }

  /** The number of keys with a TTL. */
  public int sizeWithTtl() {
    return keysWithTtl;
  }

  /**
   * The mean expiration time of a sample of the keys with a TTL; 0 if there are none. Differs
   * between replicas, so use it only for statistics.
   */
  public long meanExpiresAtMillis() {
    DoubleSummaryStatistics sample = new DoubleSummaryStatistics();
    int stride = Math.max(1, expiryIndex.size() / TTL_SAMPLE_SIZE);
    expiryIndex.visit(
        LongStream.iterate(stride / 2, rank -> rank + stride).iterator()::nextLong,
        entry -> {
          if (entry.keyExpiresAtMillis() != Expirable.NEVER) {
            sample.accept((double) entry.keyExpiresAtMillis());
          }
        });
    return (long) sample.getAverage();
  }

  /** The keyed hash that orders keys and the members of large collections. */
  public SipHash hash() {
    return hash;
  }

  /** The hash that orders a key within its slot. */
  public long hashOf(byte[] key) {
    locate(key);
    return locatedHash;
  }

  /** The slot of a key; cached for the last key looked up. */
  public int slotOf(byte[] key) {
    locate(key);
    return locatedSlot;
  }

  /**
   * The first slot from {@code slot} on that holds keys, or {@link HashSlot#COUNT} if there is
   * none.
   */
  public int nextSlotWithKeys(int slot) {
    if (slot >= HashSlot.COUNT) {
      return HashSlot.COUNT;
    }
    int word = slot >>> 6;
    long bits = occupied[word] & (-1L << slot);
    while (bits == 0) {
      if (++word == occupied.length) {
        return HashSlot.COUNT;
      }
      bits = occupied[word];
    }
    return (word << 6) + Long.numberOfTrailingZeros(bits);
  }

  /**
   * Visits the live keys of a slot in unsigned hash order, from the first hash that is at least
   * {@code fromHash}, until the visitor returns false or the slot ends. Keys with equal hashes are
   * visited in byte order.
   */
  public void visitSlot(int slot, long fromHash, KeyVisitor visitor) {
    SlotTable table = tables[slot];
    if (table == null || hidden.has(slot)) {
      return;
    }
    KeyRange range = table.rangeOf(fromHash);
    int index = range.firstAtLeast(fromHash, new byte[0], hash);
    while (range != null) {
      for (; index < range.size; index++) {
        KeyEntry entry = range.at(index);
        if (!isLive(entry)) {
          expiredSkipped++;
        } else if (!visitor.visit(entry.key(), entry.type(), entry.keyExpiresAtMillis())) {
          return;
        }
      }
      range = table.after(range);
      index = 0;
    }
  }

  /**
   * The number of expired keys that {@link #visitSlot} has skipped on this replica, plus the
   * expired fields hidden from reads. The difference across a logged command is the same on all
   * replicas.
   */
  public long expiredSkipped() {
    return expiredSkipped;
  }

  // ---------------------------------------------------------------- writing

  /**
   * Returns the value of a key for in-place modification, or null if it does not exist. Call {@link
   * #changed} afterward.
   *
   * @throws WrongTypeException if it has another type
   */
  public <T extends Value> @Nullable T modify(byte[] key, DataType<T> type) {
    KeyEntry entry = live(key);
    if (entry == null) {
      return null;
    }
    T value = typed(entry, type);
    accessStats.maybeRecordAccess(entry, key);
    beforeModifying(key, entry);
    // An unpacked value of this size must be counted like a packed one. A string that was never
    // modified in place is always a copy, and nothing of it takes effect unless it is stored.
    if ((entry.isPacked() || entry.savedBytes() > 0)
        && !(value instanceof StringValue string && !string.isChangedInPlace())) {
      shared.copies.modifying(this, key, value);
    }
    if (shared.writeListener != null) {
      shared.writeListener.modifying(this, key, value);
    }
    return value;
  }

  /**
   * Stores a value modified after {@link #modify}, or a new value, and keeps the TTL. A collection
   * that has become empty is deleted, with an additional {@code del} event.
   */
  public void changed(byte[] key, Value value, NotificationClass eventClass, String event) {
    changed(key, value, eventClass, event, List.of());
  }

  /** The same, for a change to these hash fields. */
  public void changed(
      byte[] key, Value value, NotificationClass eventClass, String event, List<byte[]> fields) {
    KeyEntry entry = live(key);
    if (value.isEmpty()) {
      notifyEvent(eventClass, event, key, fields);
      if (entry != null) {
        reportChanged(key);
        delete(key, entry, NotificationClass.GENERIC, "del");
      }
      return;
    }
    store(key, entry, value);
    notifyEvent(eventClass, event, key, fields);
    touched(key);
  }

  /**
   * Stores a non-empty value without an event. For changes that do not abort a WATCH in Redis, such
   * as those of consumer groups.
   */
  public void changed(byte[] key, Value value) {
    KeyEntry entry = live(key);
    if (entry != null && shared.exactWatch) {
      shared.unversionedChanges[unversionedBucket(key)] = shared.version;
      overwrite(key, entry, value, entry.keyExpiresAtMillis(), entry.version());
    } else {
      store(key, entry, value);
    }
  }

  /** Stores the value of an existing key in another encoding, without changing its version. */
  public void reencoded(byte[] key, Value value) {
    KeyEntry entry = existing(key);
    rewrite(key, entry, value, entry.keyExpiresAtMillis(), entry.version());
  }

  /** Stores a copy from {@link #modify} as if it had been modified in place and not reported. */
  void writeBack(byte[] key, Value value) {
    KeyEntry entry = find(key);
    if (entry != null) {
      replaceValue(key, entry, value, entry.words(), entry.version());
    }
  }

  /** See {@link UnpagedKeys}. */
  void moveStringsToPages() {
    unpaged.moveToPages(this::find);
  }

  private void store(byte[] key, @Nullable KeyEntry entry, Value value) {
    if (entry == null) {
      insert(key, value, Expirable.NEVER);
    } else {
      overwrite(key, entry, value, entry.keyExpiresAtMillis(), shared.version);
    }
  }

  private void overwrite(
      byte[] key, KeyEntry entry, Value value, long expiresAtMillis, long version) {
    beforeWrite(key, entry);
    reportChanged(key);
    if (walks.anyRunning() && !entry.holds(value)) {
      walks.removed(entry);
    }
    rewrite(key, entry, value, expiresAtMillis, version);
    accessStats.recordModification(entry, key);
  }

  private void rewrite(
      byte[] key, KeyEntry entry, Value value, long expiresAtMillis, long version) {
    shared.copies.superseded(this, key);
    long oldExpiresAt = entry.keyExpiresAtMillis();
    replaceValue(key, entry, value, KeyspaceBytes.words(key, value), version);
    schedule(key, entry, oldExpiresAt, expiresAtMillis);
    walks.modified(entry);
    shared.limitWalkMemory();
  }

  private void replaceValue(byte[] key, KeyEntry entry, Value value, int words, long version) {
    long oldBytes = entry.bytes();
    long oldSaved = entry.savedBytes();
    int oldClass = entry.sizeClass();
    int accessBits = entry.accessBits();
    boolean replaces = shared.undo.isRecording() && !entry.holds(value);
    reportStored(key, entry); // for its old type
    entry.store(key, value, words, 0, shared.pagePool);
    shared.hasUnpagedKeys |= unpaged.stored(key, value);
    entry.accessBits(accessBits);
    entry.version(version);
    long grown = entry.bytes() - oldBytes;
    shared.undo.dropped(replaces ? oldBytes : Math.max(0, -grown));
    long saved = entry.savedBytes() - oldSaved;
    if (grown != 0 || saved != 0) { // accessing the table is a likely cache miss
      bytes.add(table(slotOf(key)), grown, saved);
    }
    if (entry.sizeClass() != oldClass) {
      sizes.add(table(slotOf(key)), oldClass, -1);
      sizes.add(table(slotOf(key)), entry.sizeClass(), 1);
    }
  }

  /** Replaces any existing value of a key and clears its TTL. */
  public void put(byte[] key, Value value, NotificationClass eventClass, String event) {
    put(key, value, Expirable.NEVER, eventClass, event);
  }

  /**
   * Replaces any existing value of a key with a non-empty one, and sets this expiration time in
   * Unix milliseconds, or none ({@link Expirable#NEVER}). Emits the event after those of {@link
   * #notifyReplaced}.
   */
  public void put(
      byte[] key, Value value, long expiresAtMillis, NotificationClass eventClass, String event) {
    notifyReplaced(key, putSilently(key, value, expiresAtMillis), value);
    notifyEvent(eventClass, event, key);
  }

  /**
   * Like {@link #put}, but emits no event except {@code new}. Returns the type of the value that
   * was replaced, or null if there was none.
   */
  public @Nullable DataType<?> putSilently(byte[] key, Value value, long expiresAtMillis) {
    KeyEntry entry = live(key);
    DataType<?> replaced = entry == null ? null : entry.type();
    if (entry == null) {
      insert(key, value, expiresAtMillis);
    } else {
      overwrite(key, entry, value, expiresAtMillis, shared.version);
      touched(key);
    }
    return replaced;
  }

  /** Emits the events for replacing a value of this type, if not null, with the new value. */
  public void notifyReplaced(byte[] key, @Nullable DataType<?> replaced, Value value) {
    if (replaced != null) {
      notifyEvent(NotificationClass.OVERWRITTEN, "overwritten", key);
      if (!replaced.holds(value)) {
        notifyEvent(NotificationClass.TYPE_CHANGED, "type_changed", key);
      }
    }
  }

  /** Removes a key and returns whether it existed. */
  public boolean remove(byte[] key, NotificationClass eventClass, String event) {
    KeyEntry entry = live(key);
    if (entry == null) {
      return false;
    }
    reportChanged(key);
    delete(key, entry, eventClass, event);
    return true;
  }

  /**
   * Removes a key without an event, as RENAME does, and returns its value, or null if it does not
   * exist.
   */
  public @Nullable Value take(byte[] key) {
    KeyEntry entry = live(key);
    if (entry == null) {
      return null;
    }
    Value value = entry.value(hash);
    beforeModifying(key, entry);
    reportChanged(key);
    shared.undo.dropped(-entry.bytes());
    unlink(key, entry);
    return value;
  }

  /**
   * Sets a key's expiration time in Unix milliseconds, or clears it ({@link Expirable#NEVER}).
   * Returns whether the key exists.
   */
  public boolean setExpiresAt(byte[] key, long expiresAtMillis, String event) {
    KeyEntry entry = live(key);
    if (entry == null) {
      return false;
    }
    beforeWrite(key, entry);
    accessStats.recordModification(entry, key);
    schedule(key, entry, entry.keyExpiresAtMillis(), expiresAtMillis);
    entry.version(shared.version);
    reportChanged(key);
    notifyEvent(NotificationClass.GENERIC, event, key);
    return true;
  }

  /**
   * Removes all keys in the slots that match the predicate. Running walks retain what they need.
   */
  public void clear(java.util.function.IntPredicate slots) {
    shared.undo.beforeReplacing(database == Databases.FIRST);
    WriteListener listener = shared.writeListener;
    boolean listsKeys = listener != null && listener.flushing(this);
    boolean addsTombstones = shared.exactWatch && keys <= Tombstones.MAX_FLUSHED_KEYS;
    if (shared.exactWatch && !addsTombstones) {
      shared.tombstones.markIncomplete(database, shared.version);
    }
    for (int slot = nextSlotWithKeys(0); slot < HashSlot.COUNT; slot = nextSlotWithKeys(slot + 1)) {
      if (slots.test(slot)) {
        if (addsTombstones) {
          forEachEntry(
              table(slot),
              entry -> shared.tombstones.add(database, hash.hash(entry.key()), versionOf(entry)));
        }
        if (listener != null && listsKeys) {
          forEachEntry(table(slot), entry -> listener.removed(this, entry.key()));
        }
        clearSlot(slot);
      }
    }
    reportVacated();
    shared.events.cleared();
  }

  /** Releases all keys, hidden or not, without events. The keyspace must not be used afterwards. */
  public void discard() {
    dropHidden();
    for (int slot = nextSlotWithKeys(0); slot < HashSlot.COUNT; slot = nextSlotWithKeys(slot + 1)) {
      count(table(slot), false);
      vacate(slot);
    }
    reportVacated();
  }

  static void forEachEntry(SlotTable table, Consumer<KeyEntry> action) {
    for (KeyRange range = table.first(); range != null; range = table.after(range)) {
      for (int index = 0; index < range.size; index++) {
        action.accept(range.at(index));
      }
    }
  }

  private void clearSlot(int slot) {
    shared.undo.beforeFlushing(this, table(slot));
    count(table(slot), false);
    vacate(slot); // a walk that needs the table still references it, and it is no longer modified
    markDeletion(slot);
    if (shared.changeListener != null) {
      shared.changeListener.cleared(database, slot);
    }
  }

  /**
   * Sweeps one key at the entry's replicated time: removes the key if it has expired, or otherwise
   * a limited number of its expired hash fields.
   */
  public boolean expire(byte[] key) {
    KeyEntry entry = find(key);
    if (entry == null || !isDue(entry) || hidden.has(locatedSlot)) {
      return false;
    }
    if (isKeyDue(entry)) {
      delete(key, entry, NotificationClass.EXPIRED, "expired");
      stats.countSweptKey();
    } else {
      stats.countSweptFields(removeDueFields(key, entry, MAX_SWEPT_FIELDS));
    }
    return true;
  }

  /**
   * Visits up to {@code limit} keys that expire, or have a field that expires, at or before this
   * time, in no particular order. For the leader's sweep.
   */
  public void due(long nowMillis, int limit, Consumer<byte[]> visitor) {
    expiryIndex.due(nowMillis, limit).forEach(visitor);
  }

  /** Whether a lookup at this time may have to copy a hash to hide its expired fields. */
  public boolean mayHideFields(long nowMillis) {
    long first = firstExpiresAtMillis();
    return hasHadFieldTtls && first != Expirable.NEVER && first <= nowMillis;
  }

  /** The earliest expiration time, or {@link Expirable#NEVER}. */
  public long firstExpiresAtMillis() {
    return expiryIndex.firstMillis();
  }

  // ---------------------------------------------------------------- whole slots

  /** Sets the hidden slots. The cost depends on the number of slots, not on their contents. */
  public void hide(SlotSet slots) {
    tablesOf(hidden).forEach(table -> count(table, true));
    hidden = slots;
    tablesOf(hidden).forEach(table -> count(table, false));
    recountHidden();
  }

  void recountHidden() {
    bytes.setHidden(bytesOfSlots(hidden));
    largestHiddenStringBytes = largestMutableStringBytes(hidden);
  }

  long largestMutableStringBytes(SlotSet slots) {
    return tablesOf(slots).stream()
        .mapToLong(SizeCounts::largestMutableStringBytes)
        .max()
        .orElse(0);
  }

  /** Drops the keys of the hidden slots without events, and unhides the slots. */
  public void dropHidden() {
    tablesOf(hidden).forEach(table -> vacate(table.slot));
    reportVacated();
    hide(SlotSet.NONE);
  }

  /** Removes all expired keys and fields in these slots, which must not be hidden. */
  public void expireAll(SlotSet slots) {
    List<byte[]> due = new ArrayList<>();
    for (SlotTable table : tablesOf(slots)) {
      if (table.expiry != null) {
        table.expiry.due(shared.now, Integer.MAX_VALUE, due);
      }
    }
    due.forEach(this::live);
  }

  /** The number of keys in these slots, hidden or not. */
  public long sizeOfSlots(SlotSet slots) {
    return tablesOf(slots).stream().mapToLong(table -> table.size).sum();
  }

  /** The contribution of these slots to {@link #bytes}. */
  public long bytesOfSlots(SlotSet slots) {
    return slots.stream().mapToLong(this::bytesOfSlot).sum();
  }

  /** The contribution of one slot to {@link #bytes}. */
  public long bytesOfSlot(int slot) {
    SlotTable table = tables[slot];
    return table == null ? 0 : bytes.of(table);
  }

  void tallyHeapOfSlot(int slot, HeapTally tally) {
    SlotTable table = tables[slot];
    if (table != null) {
      table.heap.addTo(tally);
    }
  }

  private List<SlotTable> tablesOf(SlotSet slots) {
    if (!allocated) {
      return List.of();
    }
    return slots.stream().filter(slot -> tables[slot] != null).mapToObj(this::table).toList();
  }

  /** Adds a table to all totals and indexes, or removes it from them. */
  private void count(SlotTable table, boolean in) {
    int sign = in ? 1 : -1;
    keys += (long) sign * table.size;
    bytes.count(table, sign);
    sizes.count(table, sign);
    keysWithTtl += sign * table.keysWithTtl;
    if (in) {
      occupied[table.slot >>> 6] |= 1L << table.slot;
      expiryIndex.attach(table);
    } else {
      occupied[table.slot >>> 6] &= ~(1L << table.slot);
      expiryIndex.detach(table);
    }
  }

  // ---------------------------------------------------------------- memory

  /** The approximate heap size of the keys and values; the same on all replicas. */
  public long bytes() {
    return bytes.total();
  }

  /** Like {@link #bytes}, without the fixed size of an empty keyspace. */
  long bytesOfAllSlots() {
    return bytes.total() - KeyspaceBytes.EMPTY_BYTES;
  }

  long bytesOfEntries() {
    return bytes.visible();
  }

  long bytesOf(SlotTable table) {
    return bytes.of(table);
  }

  long bytesOf(KeyEntry entry) {
    return bytes.of(entry);
  }

  SlotExpiryIndex expiryIndex() {
    return expiryIndex;
  }

  /** Whether the settings allow evicting any key. */
  public boolean canEvict() {
    MemorySettings settings = accessStats.settings();
    return settings.evicts() && (settings.policy().evictsAnyKey() ? keys : keysWithTtl) > 0;
  }

  /**
   * Evicts a key, unless it has changed since it was selected or the settings no longer allow
   * evicting it.
   */
  public void evict(byte[] key, long chosenVersion) {
    KeyEntry entry = live(key);
    MemorySettings settings = accessStats.settings();
    if (entry != null
        && entry.version() == chosenVersion
        && !hidden.has(slotOf(key))
        && settings.evicts()
        && (settings.policy().evictsAnyKey() || entry.keyExpiresAtMillis() != Expirable.NEVER)) {
      delete(key, entry, NotificationClass.EVICTED, "evicted");
    }
  }

  /** The tracker of key accesses. */
  public AccessStats accessStats() {
    return accessStats;
  }

  /** Records an access to a key, even for a NO-TOUCH client, and returns whether it exists. */
  public boolean touch(byte[] key) {
    KeyEntry entry = lookUp(key);
    if (entry != null) {
      accessStats.recordAccess(entry, key);
    }
    return entry != null;
  }

  /** The idle time of an existing key. Differs between replicas: see {@link AccessStats}. */
  public int idleSeconds(byte[] key) {
    return accessStats.idleSeconds(existing(key));
  }

  /** The LFU counter of an existing key, 0 to 255. Differs between replicas. */
  public int frequency(byte[] key) {
    return accessStats.frequency(existing(key));
  }

  /**
   * Sets the access statistics of an existing key to those from another server. Negative values
   * mean unknown.
   */
  public void setAccessStats(byte[] key, long idleSeconds, int frequency) {
    accessStats.set(existing(key), idleSeconds, frequency);
  }

  // ---------------------------------------------------------------- walks, snapshots

  /**
   * Starts a walk over all keys as they are now. Returns null if the maximum number of walks is
   * running.
   */
  public @Nullable KeyspaceWalk beginWalk(KeyspaceWalk.Visitor visitor) {
    return walks.begin(this, Arrays.copyOf(tables, tables.length), visitor);
  }

  /** Starts a walk over these slots only. */
  public @Nullable KeyspaceWalk beginWalk(SlotSet slots, KeyspaceWalk.Visitor visitor) {
    @Nullable SlotTable[] some = new SlotTable[HashSlot.COUNT];
    tablesOf(slots).forEach(table -> some[table.slot] = table);
    return walks.begin(this, some, visitor);
  }

  /** Restores a key from a snapshot. */
  public void restore(byte[] key, Value value, long expiresAtMillis, long keyVersion) {
    shared.version = keyVersion;
    insert(key, value, expiresAtMillis);
  }

  /**
   * Returns the range for hashes with the first {@code depth} bits of this one, after splitting any
   * wider one. The caller must restore a key into the slot.
   */
  KeyRange rangeForRestore(int slot, long hashOfKey, int depth) {
    SlotTable table = tableForInsert(slot);
    while (table.rangeOf(hashOfKey).depth < depth) {
      split(table, table.rangeOf(hashOfKey));
    }
    return table.rangeOf(hashOfKey);
  }

  /**
   * Restores a key into its new entry in a range that need not split. Emits no events.
   *
   * @param upcomingBytes the length of the records that will follow in this range
   */
  void restore(
      int slot, long hashOfKey, KeyEntry entry, KeyspaceLoader.Key key, int upcomingBytes) {
    cacheLocation(key.name(), slot, hashOfKey);
    shared.version = key.version();
    link(table(slot), entry, key.name(), key.value(), key.expiresAtMillis(), upcomingBytes);
  }

  /** Removes a key, expired or not, for an undo. */
  void erase(byte[] key) {
    KeyEntry current = find(key);
    if (current != null) {
      beforeWrite(key, current);
      unlink(key, current);
    }
  }

  /** Stores a key's saved state for an undo, unless an earlier state has been stored. */
  void reinsert(SavedKey saved) {
    if (find(saved.key()) == null) {
      insert(saved.key(), saved.value(), saved.expiresAtMillis());
      KeyEntry restored = existing(saved.key());
      restored.version(saved.version());
      restored.accessBits(saved.accessBits());
    }
  }

  /** Replaces the keys of a slot with a table that a flush has dropped, or with none. */
  void reattach(int slot, @Nullable SlotTable table) {
    if (tables[slot] != null) {
      count(table(slot), false);
      vacate(slot);
      vacated.clear(); // The caller reports that all keys were replaced.
    }
    if (table != null) {
      tables[slot] = table;
      shared.tables++;
      table.heap.setAttached(true);
      onlyRanges[slot] = table.first().depth == 0 ? table.first() : null;
      count(table, true);
      walks.reattached(table);
    }
  }

  /** The version of the last deletion in a slot. */
  public long lastDeletion(int slot) {
    return lastDeletions[slot];
  }

  /** Restores the version of the last deletion in a slot. */
  public void lastDeletion(int slot, long index) {
    allocate();
    lastDeletions[slot] = index;
  }

  /** Whether a key may ever have been stored or deleted. Differs between replicas. */
  public boolean isAllocated() {
    return allocated;
  }

  /** The version at which the database was last swapped or arrived from another shard, or 0. */
  public long lastReplacement() {
    return lastReplacement;
  }

  /** Restores the version of the last replacement. */
  public void lastReplacement(long index) {
    lastReplacement = index;
  }

  // ---------------------------------------------------------------- internals

  private <T extends Value> T typed(KeyEntry entry, DataType<T> type) {
    Value value = visible(entry);
    if (!type.holds(value)) {
      throw new WrongTypeException();
    }
    return type.cast(value);
  }

  /**
   * Returns the value as of now. A read gets a copy of a hash without its expired fields. This is
   * rare, because it only happens until the sweep removes them, and the copy shares all unchanged
   * data.
   */
  private Value visible(KeyEntry entry) {
    if (entry.isPacked() && !shared.copies.mayCopy(entry.valueBytesUpTo(Long.MAX_VALUE))) {
      entry.unpack(hash, shared.pagePool);
    }
    Value value = entry.value(hash);
    if (!shared.writing && isDue(entry) && value instanceof HashValue hash) {
      HashValue left = hash.copy();
      left.removeExpired(shared.now, Long.MAX_VALUE);
      // Each field that is removed, and the leaves that the copy shares.
      expiredSkipped += hash.size() - left.size() + hash.size() / 1024;
      return left;
    }
    return value;
  }

  @Nullable KeyEntry find(byte[] key) {
    locate(key);
    KeyRange range = maybeRange(locatedSlot, locatedHash);
    if (range == null) {
      return null;
    }
    int index = range.find(locatedHash, key);
    return index < 0 ? null : range.at(index);
  }

  /** Returns the range for a key with this slot and hash, or null if the slot has no keys. */
  @Nullable KeyRange maybeRange(int slot, long hashOfKey) {
    KeyRange range = onlyRanges[slot];
    if (range == null) {
      SlotTable table = tables[slot];
      return table == null ? null : table.rangeOf(hashOfKey);
    }
    return range;
  }

  private KeyEntry existing(byte[] key) {
    KeyEntry entry = find(key);
    if (entry == null) {
      throw new AssertionError("key that was just stored is missing from slot " + locatedSlot);
    }
    return entry;
  }

  /** Returns the live entry of a key, and counts a hit or miss for a read. */
  private @Nullable KeyEntry lookUp(byte[] key) {
    KeyEntry entry = live(key);
    if (stats.isNewReadOf(key)) {
      reportLookup(key, entry != null);
    }
    return entry;
  }

  private void reportLookup(byte[] key, boolean found) {
    stats.countLookup(key, found, shared.writing);
    if (!found) {
      shared.events.missed(database, key);
    }
  }

  private @Nullable KeyEntry access(byte[] key) {
    KeyEntry entry = lookUp(key);
    if (entry != null) {
      accessStats.maybeRecordAccess(entry, key);
    }
    return entry;
  }

  @Nullable KeyEntry live(byte[] key) {
    KeyEntry entry = find(key);
    if (entry == null || !isDue(entry)) {
      return entry;
    }
    if (!shared.writing || hidden.has(locatedSlot)) {
      return isLive(entry) ? entry : null;
    }
    if (isKeyDue(entry)) {
      delete(key, entry, NotificationClass.EXPIRED, "expired");
      return null;
    }
    removeDueFields(key, entry, Long.MAX_VALUE);
    return find(key);
  }

  private boolean isLive(KeyEntry entry) {
    if (!isDue(entry)) {
      return true;
    }
    if (isKeyDue(entry)) {
      shared.needsClockAdvance |= entry.keyExpiresAtMillis() > shared.replicatedTime;
      return false;
    }
    HashValue hash = (HashValue) entry.value(this.hash);
    long due = hash.expiredCount(shared.now);
    shared.needsClockAdvance |= due > hash.expiredCount(shared.replicatedTime);
    return due < hash.size();
  }

  private boolean isDue(KeyEntry entry) {
    long due = entry.dueMillis();
    return due != Expirable.NEVER && due <= shared.now;
  }

  private boolean isKeyDue(KeyEntry entry) {
    long expiresAt = entry.keyExpiresAtMillis();
    return expiresAt != Expirable.NEVER && expiresAt <= shared.now;
  }

  private int removeDueFields(byte[] key, KeyEntry entry, long limit) {
    beforeModifying(key, entry);
    HashValue hash = (HashValue) entry.value(this.hash);
    shared.undo.beforeExpiringFields(hash, shared.now);
    List<byte[]> removed = hash.removeExpired(shared.now, limit);
    stats.countExpiredFields(removed.size());
    if (shared.writeListener != null) {
      shared.writeListener.fieldsExpired(this, key, removed);
    }
    notifyEvent(NotificationClass.HASH, "hexpired", key, removed);
    if (hash.isEmpty()) {
      delete(key, entry, NotificationClass.GENERIC, "del");
    } else {
      rewrite(key, entry, hash, entry.keyExpiresAtMillis(), shared.version);
    }
    return removed.size();
  }

  private void allocate() {
    if (!allocated) {
      allocated = true;
      tables = new SlotTable[HashSlot.COUNT];
      onlyRanges = new KeyRange[HashSlot.COUNT];
      lastDeletions = new long[HashSlot.COUNT];
      shared.addAllocated(this);
    }
  }

  private void insert(byte[] key, Value value, long expiresAtMillis) {
    shared.undo.beforeWrite(this, key, null);
    locate(key);
    SlotTable table = tableForInsert(locatedSlot);
    KeyRange range = table.rangeOf(locatedHash);
    int position = range.firstAtLeast(locatedHash, key, hash);
    if (range.isCandidate(position, locatedHash) && range.find(locatedHash, key) >= 0) {
      throw new AssertionError("inserted key already exists in slot " + locatedSlot);
    }
    link(table, range.insert(position, locatedHash), key, value, expiresAtMillis, 0);
    if (SlotTable.needsSplit(range)) {
      split(table, range);
    }
    shared.limitWalkMemory();
    reportChanged(key);
    notifyEvent(NotificationClass.NEW, "new", key);
    touched(key);
  }

  private SlotTable tableForInsert(int slot) {
    SlotTable table = tables[slot];
    if (table == null) {
      allocate();
      // created after every running walk started
      table = new SlotTable(slot, walks.lastNumber(), shared.heap);
      tables[slot] = table;
      shared.tables++;
      onlyRanges[slot] = table.first();
      occupied[slot >>> 6] |= 1L << slot;
    }
    return table;
  }

  /** Stores a key in its new entry, and adds it to all totals and indexes. */
  private void link(
      SlotTable table,
      KeyEntry entry,
      byte[] key,
      Value value,
      long expiresAtMillis,
      int upcomingBytes) {
    entry.store(key, value, KeyspaceBytes.words(key, value), upcomingBytes, shared.pagePool);
    shared.hasUnpagedKeys |= unpaged.stored(key, value);
    entry.version(shared.version);
    accessStats.created(entry, key);
    schedule(key, entry, Expirable.NEVER, expiresAtMillis);
    walks.inserted(entry);
    bytes.add(table, entry.bytes(), entry.savedBytes());
    sizes.add(table, entry.sizeClass(), 1);
    table.size++;
    keys++;
  }

  private void split(SlotTable table, KeyRange range) {
    walks.visitRange(table, range);
    table.split(range, walks.lastNumber(), shared.pagePool);
    onlyRanges[table.slot] = null;
  }

  private void delete(byte[] key, KeyEntry entry, NotificationClass eventClass, String event) {
    beforeWrite(key, entry);
    unlink(key, entry);
    if (shared.writeListener != null
        && (eventClass == NotificationClass.EXPIRED || eventClass == NotificationClass.EVICTED)) {
      shared.writeListener.removed(this, key);
    }
    notifyEvent(eventClass, event, key);
  }

  private void unlink(byte[] key, KeyEntry entry) {
    locate(key);
    SlotTable table = table(locatedSlot);
    KeyRange range = entry.range;
    reportStored(key, entry);
    if (shared.exactWatch) {
      shared.tombstones.add(database, locatedHash, versionOf(entry));
    }
    shared.copies.superseded(this, key);
    unpaged.removed(key);
    walks.removed(entry);
    shared.undo.dropped(entry.bytes());
    bytes.add(table, -entry.bytes(), -entry.savedBytes());
    sizes.add(table, entry.sizeClass(), -1);
    countTtl(table, entry.keyExpiresAtMillis(), Expirable.NEVER);
    expiryIndex.schedule(table, entry, Expirable.NEVER);
    range.delete(entry.position, shared.pagePool);
    touched(key);
    keys--;
    markDeletion(locatedSlot);
    if (--table.size == 0) {
      vacate(locatedSlot);
      return;
    }
    KeyRange buddy = table.maybeBuddy(range);
    if (buddy != range) {
      walks.visitRange(table, range);
      walks.visitRange(table, buddy);
      table.join(range, buddy, walks.lastNumber(), shared.pagePool);
    }
  }

  private void markDeletion(int slot) {
    if (lastDeletions[slot] != shared.version) {
      shared.undo.beforeDeleting(this, slot);
      lastDeletions[slot] = shared.version;
    }
  }

  /** Changes a key's expiration time, and indexes the earliest of that and its field TTLs. */
  private void schedule(byte[] key, KeyEntry entry, long oldExpiresAt, long expiresAt) {
    reportStored(key, entry); // Every new value and TTL gets here.
    long due = expiresAt;
    long fieldExpiresAt = entry.fieldExpiresAtMillis();
    if (fieldExpiresAt != Expirable.NEVER) {
      hasHadFieldTtls = true;
      due = expiresAt == Expirable.NEVER ? fieldExpiresAt : Math.min(expiresAt, fieldExpiresAt);
    }
    if (due != entry.dueMillis() || expiresAt != oldExpiresAt) {
      SlotTable table = table(slotOf(key));
      countTtl(table, oldExpiresAt, expiresAt);
      entry.keyExpiresAtMillis(expiresAt);
      expiryIndex.schedule(table, entry, due);
    }
  }

  private void countTtl(SlotTable table, long oldExpiresAt, long expiresAt) {
    int more = (expiresAt == Expirable.NEVER ? 0 : 1) - (oldExpiresAt == Expirable.NEVER ? 0 : 1);
    keysWithTtl += more;
    table.keysWithTtl += more;
  }

  private void beforeModifying(byte[] key, KeyEntry entry) {
    shared.undo.beforeModifying(this, key, entry);
    visitBeforeWrite(key, entry);
  }

  private void beforeWrite(byte[] key, KeyEntry entry) {
    shared.undo.beforeWrite(this, key, entry);
    visitBeforeWrite(key, entry);
  }

  private void visitBeforeWrite(byte[] key, KeyEntry entry) {
    if (walks.anyRunning()) {
      walks.beforeWrite(slotOf(key), entry);
      shared.limitWalkMemory();
    }
  }

  private void reportChanged(byte[] key) {
    if (shared.writeListener != null) {
      shared.writeListener.changed(this, key);
    }
  }

  private void reportStored(byte[] key, KeyEntry entry) {
    if (shared.storeListener != null && database == Databases.FIRST) {
      shared.storeListener.changed(key, entry.type());
    }
  }

  private void reportVacated() {
    if (shared.storeListener != null && !vacated.isEmpty()) {
      shared.storeListener.cleared(SlotSet.of(vacated.toLongArray()));
    }
    vacated.clear();
  }

  /** If the slot has keys, {@link #reportVacated} must follow. */
  private void vacate(int slot) {
    if (shared.storeListener != null && database == Databases.FIRST && table(slot).size > 0) {
      vacated.set(slot);
    }
    walks.dropped(table(slot));
    table(slot).heap.setAttached(false);
    tables[slot] = null;
    shared.tables--;
    onlyRanges[slot] = null;
    occupied[slot >>> 6] &= ~(1L << slot);
  }

  @Nullable SlotTable maybeTable(int slot) {
    return tables[slot];
  }

  SlotTable table(int slot) {
    SlotTable table = tables[slot];
    if (table == null) {
      throw new AssertionError("slot " + slot + " has no keys");
    }
    return table;
  }

  @SuppressWarnings("ReferenceEquality") // fast path: the same array is the same key
  private void locate(byte[] key) {
    if (key != locatedKey) {
      int known = prefetcher.indexOf(key);
      if (known >= 0) {
        cacheLocation(key, prefetcher.slot(known), prefetcher.hash(known));
      } else {
        cacheLocation(key, HashSlot.of(key), hash.hash(key));
      }
    }
  }

  private void cacheLocation(byte[] key, int slot, long hashOfKey) {
    shared.holdsLongKeys |= key.length > MAX_RETAINED_KEY_BYTES;
    locatedKey = key;
    locatedSlot = slot;
    locatedHash = hashOfKey;
  }
}
