package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Arrays;
import java.util.Collection;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Redis stream: field-value entries in ID order, and their consumer groups.
 *
 * <pre>
 *   blocks    [ 1000-0 … 1042-7 | 1042-8 … 1100-0 | … ]     up to 100 entries or 4 KiB each
 *                  │
 *                  └ field names once, then ID deltas and values: {@link StreamBlock}
 *
 *   groups    name → read position, consumers, pending entries: {@link StreamGroup}
 * </pre>
 *
 * <p>Blocks are the leaves of a {@link LeafSequence} and are found by ID with two binary searches,
 * where Redis uses a radix tree. Seeking in a million entries takes about twenty steps and one
 * block scan, and trimming drops whole blocks from the head.
 *
 * <p><b>Blocks are observable.</b> XADD and XTRIM with {@code ~} remove only whole blocks, so block
 * boundaries match those of Redis's nodes ({@link StreamBlock#isFull}). Blocks are replicated
 * state: snapshots store them verbatim, and every replica builds them in log order.
 *
 * <p><b>Metadata about removed entries.</b> A stream tracks the last ID ever assigned, which new
 * IDs must exceed; the total number of entries ever added; and the highest ID deleted by XDEL. The
 * last two give a group's lag ({@link #lagOf}) unless a deletion makes it indeterminate.
 *
 * <p>A stream that uses idempotent XADD also has {@link StreamProducers}.
 *
 * <p>A stream with no entries still exists.
 */
public final class StreamValue implements Value {
  /** This object, its IDs, its map of groups and their totals. */
  private static final int OBJECT_BYTES = 240;

  /** Index nodes of an empty stream: only the root. */
  private static final int ROOT = 1;

  final LeafSequence blocks;
  final TreeMap<byte[], StreamGroup> groups = new TreeMap<>(Arrays::compareUnsigned);
  private final ConsumerGroupTotals groupTotals = new ConsumerGroupTotals();
  private @Nullable StreamProducers producers;
  private StreamId lastId = StreamId.MIN;
  private StreamId maxDeletedId = StreamId.MIN;
  private long entriesAdded;

  /** Cached ID of the last existing entry; null if it must be recomputed. Not replicated state. */
  private @Nullable StreamId newest;

  private StreamValue(LeafSequence blocks) {
    this.blocks = blocks;
  }

  /** Creates a stream that has never had an entry. */
  public static StreamValue empty() {
    return new StreamValue(new LeafSequence());
  }

  /**
   * Reads a stream written by {@link #emit}, preceded by its block count.
   *
   * @throws ByteSource.CorruptException if the bytes are not a valid stream
   */
  public static StreamValue read(ByteSource source) {
    return StreamChunkEncoder.read(source);
  }

  /** Writes what {@link #read} reads. */
  public void write(ByteSink sink) {
    StreamChunkEncoder.write(this, sink);
  }

  /** Receives an entry's alternating fields and values, which may be retained and never change. */
  @FunctionalInterface
  public interface Visitor {
    /** Receives an entry. Returns whether to continue. */
    boolean visit(StreamId id, byte[][] fieldsAndValues);
  }

  // ---------------------------------------------------------------- reading

  /** The number of entries. */
  public long size() {
    return blocks.records();
  }

  /** The last ID assigned to an entry or set by XSETID. */
  public StreamId lastId() {
    return lastId;
  }

  /** The greatest id that was deleted; 0-0 if none was. */
  public StreamId maxDeletedId() {
    return maxDeletedId;
  }

  /** The number of entries ever added, unless overridden by XSETID. */
  public long entriesAdded() {
    return entriesAdded;
  }

  /** The number of blocks. */
  public int blockCount() {
    return blocks.leaves();
  }

  /**
   * The number of blocks plus index nodes.
   *
   * @param packed whether to count the index as if it were full; otherwise a restore can change the
   *     result
   */
  public int nodeCount(boolean packed) {
    int branches =
        packed ? Math.ceilDiv(blocks.leaves(), LeafSequence.BRANCH_LEAVES) : blocks.branches();
    return ROOT + blocks.leaves() + (branches > 1 ? branches : 0);
  }

  /** The id of the first entry; 0-0 if there is none. */
  public StreamId firstEntryId() {
    return idFrom(StreamId.MIN);
  }

  /** The ID of the first entry at or after this ID; 0-0 if there is none. */
  public StreamId idFrom(StreamId from) {
    int start = blocks.isEmpty() ? LeafSequence.NONE : floor(from);
    for (int position = start; position != LeafSequence.NONE; position = blocks.next(position)) {
      Leaf block = blocks.leaf(position);
      if (StreamBlock.deletedCount(block) == 0 && !from.isAfter(StreamBlock.id(block))) {
        return StreamBlock.id(block);
      }
      StreamBlock.Cursor cursor = seek(block, from);
      if (cursor != null) {
        return cursor.id();
      }
    }
    return StreamId.MIN;
  }

  /** The id of the last entry; 0-0 if there is none. */
  public StreamId lastEntryId() {
    StreamId cached = newest;
    if (cached == null) {
      cached = blocks.isEmpty() ? StreamId.MIN : lastEntryId(blocks.leaf(blocks.last()));
      newest = cached;
    }
    return cached;
  }

  /** The ID of the last entry that is still in the block. */
  static StreamId lastEntryId(Leaf block) {
    if (StreamBlock.deletedCount(block) == 0) {
      return StreamBlock.newest(block);
    }
    StreamBlock.Cursor cursor = new StreamBlock.Cursor(block);
    for (int i = 0; i < block.count; i++) {
      cursor.next();
    }
    return cursor.id();
  }

  /** Whether an entry has this id. */
  public boolean contains(StreamId id) {
    return !blocks.isEmpty() && !id.isAfter(lastEntryId()) && idFrom(id).equals(id);
  }

  /** A cursor at the block's first entry at or after this ID; null if there is none. */
  private static StreamBlock.@Nullable Cursor seek(Leaf block, StreamId from) {
    if (from.isAfter(StreamBlock.newest(block))) {
      return null;
    }
    StreamBlock.Cursor cursor = new StreamBlock.Cursor(block);
    while (cursor.next()) {
      if (cursor.compareTo(from) >= 0) {
        return cursor;
      }
    }
    return null;
  }

  /** Visits copies of the entries between two IDs until the visitor returns false. */
  public void range(StreamId from, StreamId to, Visitor visitor) {
    visit(from, to, false, entry -> visitor.visit(entry.id(), entry.fieldsAndValues()));
  }

  /** Visits the entries between two IDs, inclusive, until the visitor returns false. */
  public void visit(StreamId from, StreamId to, boolean backwards, Predicate<StreamEntry> visitor) {
    if (blocks.isEmpty() || from.isAfter(to)) {
      return;
    }
    if (backwards) {
      descend(from, to, visitor);
    } else {
      ascend(from, to, visitor);
    }
  }

  private void ascend(StreamId from, StreamId to, Predicate<StreamEntry> visitor) {
    for (int position = floor(from);
        position != LeafSequence.NONE;
        position = blocks.next(position)) {
      Leaf block = blocks.leaf(position);
      if (StreamBlock.id(block).isAfter(to)) {
        return;
      }
      StreamBlock.Cursor cursor = seek(block, from);
      if (cursor != null) {
        do {
          if (cursor.compareTo(to) > 0 || !visitor.test(cursor)) {
            return;
          }
        } while (cursor.next());
      }
    }
  }

  private void descend(StreamId from, StreamId to, Predicate<StreamEntry> visitor) {
    for (int position = floor(to);
        position != LeafSequence.NONE;
        position = blocks.previous(position)) {
      Leaf block = blocks.leaf(position);
      if (StreamBlock.id(block).isAfter(to) || from.isAfter(StreamBlock.newest(block))) {
        return;
      }
      int[] offsets = StreamBlock.Cursor.offsets(block);
      StreamBlock.Cursor cursor = new StreamBlock.Cursor(block);
      for (int i = offsets.length - 1; i >= 0; i--) {
        cursor.seek(offsets[i]);
        if (cursor.compareTo(to) <= 0 && (cursor.compareTo(from) < 0 || !visitor.test(cursor))) {
          return;
        }
      }
    }
  }

  private static long key(StreamId id) {
    return id.ms() ^ Long.MIN_VALUE; // unsigned order
  }

  /** The last block whose ID is at most this one, or else the first. There must be a block. */
  int floor(StreamId id) {
    return blocks.floor(key(id), block -> id.compareTo(StreamBlock.id(block)));
  }

  // ---------------------------------------------------------------- adding and removing entries

  /** Adds an entry. Its ID must be greater than {@link #lastId}. */
  public void add(StreamId id, byte[][] fieldsAndValues, EncodingLimits limits) {
    byte[][] packed = StreamBlock.pack(fieldsAndValues);
    int last = blocks.last();
    if (last != LeafSequence.NONE) {
      long bytes = 0;
      for (byte[] element : packed) {
        bytes += PackedElement.unpackedLength(element, 0);
      }
      if (StreamBlock.isFull(blocks.leaf(last), id, bytes, limits)) {
        blocks.trim(last);
        addBlock(last, id, packed);
      } else {
        Leaf block = blocks.writable(last);
        StreamBlock.append(block, id, packed);
        blocks.changed(last, blocks.key(last));
      }
    } else {
      addBlock(last, id, packed);
    }
    lastId = id;
    newest = id;
    entriesAdded++;
    if (groupTotals.listener != null) {
      groupTotals.listener.added(id, fieldsAndValues);
    }
  }

  /**
   * Takes over the blocks of a stream that is not used afterward. It must have entries and no
   * deleted ones, and its first ID must be greater than {@link #lastId}.
   */
  public void addAll(StreamValue other) {
    if (!blocks.isEmpty()) {
      blocks.trim(blocks.last());
    }
    for (Leaf block : other.blocks.all()) {
      restore(block);
    }
    lastId = other.lastEntryId();
    newest = lastId;
    entriesAdded += other.size();
  }

  private void addBlock(int after, StreamId id, byte[][] packed) {
    blocks.insertAfter(after, StreamBlock.create(id, packed), key(id));
  }

  /** Deletes the entry with this ID. Returns whether it existed. */
  public boolean delete(StreamId id) {
    if (blocks.isEmpty()) {
      return false;
    }
    int position = floor(id);
    Leaf leaf = blocks.leaf(position);
    StreamBlock.Cursor found = StreamBlock.id(leaf).isAfter(id) ? null : seek(leaf, id);
    if (found == null || found.compareTo(id) != 0) {
      return false;
    }
    remove(position, found.at - leaf.start, found.end() - found.at, 1);
    if (id.isAfter(maxDeletedId)) {
      maxDeletedId = id;
    }
    if (groupTotals.listener != null) {
      groupTotals.listener.deleted(id);
    }
    return true;
  }

  /** Sets the listener for changes, or none. A copy has none. */
  public void listener(@Nullable StreamListener listener) {
    groupTotals.listener = listener;
  }

  /** The listener for changes. */
  public @Nullable StreamListener listener() {
    return groupTotals.listener;
  }

  /** Removes entries from a block, and the block itself if it becomes empty. */
  void remove(int position, int offset, int length, int count) {
    newest = null;
    if (blocks.leaf(position).count == count) {
      blocks.remove(position);
      return;
    }
    Leaf block = blocks.writable(position);
    StreamBlock.remove(block, offset, length, count);
    blocks.changed(position, blocks.key(position));
  }

  /**
   * Removes entries from the head until at most {@code length} remain. Returns the number removed.
   *
   * @param wholeBlocks whether only whole blocks may be removed
   * @param limit the maximum entries to remove in whole blocks; 0 for no limit
   */
  public long trimToLength(long length, boolean wholeBlocks, long limit) {
    long before = size();
    while (size() > length && !blocks.isEmpty()) {
      Leaf block = blocks.leaf(blocks.first());
      if (limit > 0 && before - size() + block.count > limit) {
        break;
      }
      if (size() - block.count >= length) {
        removeFirstBlock();
        continue;
      }
      if (!wholeBlocks) {
        trimFirstBlock((int) (size() - length), StreamId.MAX);
      }
      break;
    }
    return before - size();
  }

  /**
   * Removes the entries before this ID; otherwise like {@link #trimToLength}.
   *
   * @param checksNextBlock whether the trim continues past a block that once held a greater ID than
   *     this one if the next block does not start after it, which XSETID makes possible
   */
  public long trimBefore(StreamId id, boolean wholeBlocks, long limit, boolean checksNextBlock) {
    long before = size();
    while (!blocks.isEmpty()) {
      Leaf block = blocks.leaf(blocks.first());
      if (limit > 0 && before - size() + block.count > limit) {
        break;
      }
      if (id.isAfter(StreamBlock.newest(block))
          || (checksNextBlock && floor(id) != blocks.first())) {
        removeFirstBlock();
        continue;
      }
      if (!wholeBlocks && id.isAfter(StreamBlock.id(block))) {
        trimFirstBlock(Integer.MAX_VALUE, id);
      }
      break;
    }
    return before - size();
  }

  private void removeFirstBlock() {
    newest = null;
    blocks.remove(blocks.first());
  }

  /** Removes up to {@code max} entries before the given ID from the first block. */
  private void trimFirstBlock(int max, StreamId before) {
    int position = blocks.first();
    Leaf block = blocks.leaf(position);
    StreamBlock.Cursor cursor = new StreamBlock.Cursor(block);
    int end = cursor.entriesAt;
    int count = 0;
    while (count < max && cursor.next() && cursor.compareTo(before) < 0) {
      end = cursor.end();
      count++;
    }
    if (count > 0) {
      remove(position, cursor.entriesAt - block.start, end - cursor.entriesAt, count);
    }
  }

  /** Sets the metadata that XSETID controls: last ID, entries added and highest deleted ID. */
  public void setMetadata(StreamId last, long added, StreamId maxDeleted) {
    lastId = last;
    entriesAdded = added;
    maxDeletedId = maxDeleted;
  }

  /** Appends a block from a snapshot. */
  void restore(Leaf block) {
    blocks.insertAfter(blocks.last(), block, key(StreamBlock.id(block)));
  }

  // ---------------------------------------------------------------- groups

  /** The groups, ordered by name. */
  public Collection<StreamGroup> groups() {
    return groups.values();
  }

  /** The group of this name, or null. */
  public @Nullable StreamGroup group(byte[] name) {
    return groups.get(name);
  }

  /** Adds a group with the given read position. The name must not be in use. */
  public StreamGroup addGroup(byte[] name, StreamId last, long entriesRead) {
    StreamGroup group = new StreamGroup(name, last, entriesRead, groupTotals);
    groups.put(name, group);
    return group;
  }

  /** Removes a group with its consumers and pending entries. */
  public void remove(StreamGroup group) {
    groups.remove(group.name());
    group.addToTotals(-1);
  }

  /**
   * Records the delivery of an entry to a group, advancing its read position if the ID is new.
   *
   * @param isRedis8 whether the counter also allows for entries removed before the group read them
   */
  public void recordDelivery(StreamGroup group, StreamId id, boolean isRedis8) {
    if (!id.isAfter(group.lastId())) {
      return;
    }
    long entriesRead = group.entriesRead();
    boolean isNext =
        isRedis8
            ? !firstEntryId().isAfter(group.lastId()) && !hasTombstoneFrom(group.lastId())
            : !hasTombstoneFrom(id);
    if (entriesRead != StreamGroup.UNKNOWN && isNext) {
      entriesRead++;
    } else if (entriesAdded != 0) {
      entriesRead = countUpTo(id);
    }
    group.setReadPosition(id, entriesRead);
  }

  /**
   * Returns the number of entries that the group has yet to read, if known. Negative if XGROUP
   * SETID set entries-read above the number of entries added.
   *
   * @param isRedis8 whether entries that were trimmed before the group read them are left out
   */
  public OptionalLong lagOf(StreamGroup group, boolean isRedis8) {
    if (entriesAdded == 0 || (isRedis8 && size() == 0)) {
      return OptionalLong.of(0);
    }
    StreamId first = firstEntryId();
    if (isRedis8 && first.isAfter(group.lastId()) && first.isAfter(maxDeletedId)) {
      return OptionalLong.of(size());
    }
    long entriesRead =
        group.entriesRead() != StreamGroup.UNKNOWN && !hasTombstoneFrom(group.lastId())
            ? group.entriesRead()
            : countUpTo(group.lastId());
    return entriesRead == StreamGroup.UNKNOWN
        ? OptionalLong.empty()
        : OptionalLong.of(entriesAdded - entriesRead);
  }

  /**
   * Whether an entry at or after this ID may have been deleted, which makes counting unreliable.
   */
  private boolean hasTombstoneFrom(StreamId id) {
    return size() > 0
        && !maxDeletedId.isZero()
        && !firstEntryId().isAfter(maxDeletedId)
        && !id.isAfter(maxDeletedId);
  }

  /**
   * Returns the number of entries ever added up to this ID, or {@link StreamGroup#UNKNOWN} if the
   * metadata does not determine it.
   */
  public long countUpTo(StreamId id) {
    if (entriesAdded == 0) {
      return 0;
    }
    int toLast = id.compareTo(lastId);
    if (toLast == 0 || (toLast < 0 && size() == 0)) {
      return entriesAdded;
    }
    StreamId first = firstEntryId();
    if (toLast < 0 && (maxDeletedId.isZero() || first.isAfter(maxDeletedId))) {
      int toFirst = id.compareTo(first);
      if (toFirst <= 0) {
        return entriesAdded - size() + (toFirst == 0 ? 1 : 0);
      }
    }
    return StreamGroup.UNKNOWN;
  }

  // ---------------------------------------------------------------- state of Redis 8

  /** The state of idempotent XADD; null if the stream has never used or configured it. */
  public @Nullable StreamProducers producers() {
    return producers;
  }

  /** Sets the state of idempotent XADD. */
  public void setProducers(StreamProducers state) {
    producers = state;
  }

  /** Whether it has producers or released entries, which the RDB types of Redis 7 cannot hold. */
  public boolean hasRedis8State() {
    return producers != null || groupTotals.released > 0;
  }

  /** Forgets the producers and gives released entries an owner, so that they stay pending. */
  public void dropRedis8State() {
    producers = null;
    for (StreamGroup group : groups.values()) {
      for (PendingEntry entry : group.released()) {
        group.putPending(entry.id(), 0, entry.deliveries(), group.fallbackOwner());
      }
    }
  }

  // ---------------------------------------------------------------- Value methods

  @Override
  public ElementChunks capture() {
    return new StreamChunkEncoder(this, LeafSequence::capture);
  }

  @Override
  public void emit(ElementVisitor visitor) {
    new StreamChunkEncoder(this, LeafSequence::all).emitAll(visitor);
  }

  @Override
  public long footprint() {
    return blocks.footprint()
        + groupTotals.footprint
        + (producers == null ? 0 : producers.footprint());
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES + groupTotals.heap.bytes(), groupTotals.heap.padding());
    blocks.tallyHeap(tally);
    if (producers != null) {
      producers.tallyHeap(tally);
    }
  }

  @Override
  public long bytesUpTo(long limit) {
    return blocks.bytesUpTo(limit)
        + groupTotals.bytes
        + (producers == null ? 0 : producers.bytes());
  }

  @Override
  public DataType<StreamValue> type() {
    return DataType.STREAM;
  }

  @Override
  public boolean isEmpty() {
    return false;
  }

  @Override
  public StreamValue copy() {
    StreamValue copy = new StreamValue(blocks.copy());
    copy.setMetadata(lastId, entriesAdded, maxDeletedId);
    groups.forEach((name, group) -> copy.groups.put(name, group.copy(copy.groupTotals)));
    copy.producers = producers == null ? null : producers.copy();
    return copy;
  }

  /** The pending entries of a group stand for those of its consumers too. */
  @Override
  public void reportCopies(@Nullable LongConsumer listener) {
    blocks.reportCopies(listener);
    LongConsumer twice = listener == null ? null : bytes -> listener.accept(2 * bytes);
    groups.values().forEach(group -> group.records().leaves().reportCopies(twice));
  }

  @Override
  public String encoding() {
    return "stream";
  }

  @Override
  public long weight() {
    return size() + groupTotals.weight + (producers == null ? 0 : producers.weight());
  }

  /** Bytes of the blocks' arrays. */
  long capacity() {
    return blocks.capacity();
  }

  /** Checks the invariants; for tests. */
  void validate() {
    blocks.validate();
    StreamId last = null;
    for (Leaf block : blocks.all()) {
      StreamBlock.validate(block);
      StreamId id = StreamBlock.id(block);
      LeafSequence.check(last == null || id.isAfter(last), "blocks are not in ascending order");
      last = lastEntryId(block);
    }
    LeafSequence.check(
        last == null || !last.isAfter(lastId), "entry ID is greater than the last ID");
    groups.values().forEach(StreamGroup::validate);
  }
}
