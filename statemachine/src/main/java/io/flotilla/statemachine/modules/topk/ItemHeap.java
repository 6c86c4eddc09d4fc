package io.flotilla.statemachine.modules.topk;

import static io.flotilla.statemachine.modules.sketch.SketchType.require;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.RegionPadding;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * The top items of a {@link TopK}: a binary min-heap by count, with a fixed number of entries. An
 * unused entry has the count 0.
 *
 * <p>Entries are immutable. A copy or capture shares their array, which the next change then
 * clones.
 */
final class ItemHeap {
  /** An entry's object, and the header of its item's array. */
  static final int ENTRY_OVERHEAD_BYTES = 56;

  /** The result of a search for an item that is not in the heap. */
  static final int ABSENT = -1;

  private static final int ENTRIES_PER_CHUNK = 256;
  private static final int ENTRIES_PER_STEP = 4;

  /** An item with its fingerprint and estimated count. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Entry(long fingerprint, long count, byte[] item) {
    static final Entry UNUSED = new Entry(0, 0, new byte[0]);
  }

  private Entry[] entries;
  private boolean shared;
  private long itemBytes;
  private RegionPadding itemPadding = RegionPadding.NONE;

  /** The bytes of all entries that were replaced, which a capture may still refer to. */
  private long replacedBytes;

  /** Creates a heap from entries in any order. One that is already a heap keeps its order. */
  ItemHeap(Entry[] entries) {
    this(entries, Arrays.stream(entries).mapToLong(entry -> entry.item.length).sum());
    for (int i = entries.length / 2; i >= 0; i--) {
      siftDown(i);
    }
    for (Entry entry : entries) {
      itemPadding = itemPadding.plusArray(entry.item.length, 1);
    }
  }

  private ItemHeap(Entry[] entries, long itemBytes) {
    this.entries = entries;
    this.itemBytes = itemBytes;
  }

  static ItemHeap empty(int size) {
    Entry[] entries = new Entry[size];
    Arrays.fill(entries, Entry.UNUSED);
    return new ItemHeap(entries, 0);
  }

  ItemHeap copy() {
    ItemHeap copy = new ItemHeap(entries, itemBytes);
    copy.itemPadding = itemPadding;
    copy.shared = true;
    shared = true;
    return copy;
  }

  int size() {
    return entries.length;
  }

  Entry get(int index) {
    return entries[index];
  }

  long itemBytes() {
    return itemBytes;
  }

  RegionPadding itemPadding() {
    return itemPadding;
  }

  /** The heap size without the items. */
  static long emptyFootprint(long size) {
    return size * (Integer.BYTES + ENTRY_OVERHEAD_BYTES);
  }

  int longestItem() {
    int longest = 0;
    for (Entry entry : entries) {
      longest = Math.max(longest, entry.item.length);
    }
    return longest;
  }

  /**
   * The most steps that {@link #indexOf} takes, even if all fingerprints are equal.
   *
   * @param addedBytes the length of the items that may be added before the search
   */
  long searchSteps(int itemLength, long addedBytes) {
    long compared = Math.min(itemBytes + addedBytes, (long) entries.length * itemLength);
    return entries.length / ENTRIES_PER_STEP + compared / Meter.BYTES_PER_STEP;
  }

  int indexOf(long fingerprint, byte[] item) {
    for (int i = 0; i < entries.length; i++) {
      Entry entry = entries[i];
      if (entry.fingerprint == fingerprint && entry.count > 0 && Arrays.equals(entry.item, item)) {
        return i;
      }
    }
    return ABSENT;
  }

  void replace(int index, Entry entry) {
    if (shared) {
      entries = entries.clone();
      shared = false;
    }
    itemBytes += entry.item.length - entries[index].item.length;
    itemPadding =
        itemPadding.plusArray(entry.item.length, 1).plusArray(entries[index].item.length, -1);
    replacedBytes += ENTRY_OVERHEAD_BYTES + entries[index].item.length;
    int at = index;
    while (at > 0 && entries[(at - 1) / 2].count > entry.count) {
      entries[at] = entries[(at - 1) / 2];
      at = (at - 1) / 2;
    }
    entries[at] = entry;
    siftDown(at);
  }

  private void siftDown(int index) {
    Entry entry = entries[index];
    int at = index;
    while (2 * at + 1 < entries.length) {
      int child = 2 * at + 1;
      if (child + 1 < entries.length && entries[child + 1].count < entries[child].count) {
        child++;
      }
      if (entries[child].count >= entry.count) {
        break;
      }
      entries[at] = entries[child];
      at = child;
    }
    entries[at] = entry;
  }

  /** The used entries, by descending count and then by item. */
  List<Entry> ranked() {
    return Arrays.stream(entries)
        .filter(entry -> entry.count > 0)
        .sorted(
            Comparator.comparingLong(Entry::count)
                .reversed()
                .thenComparing(Entry::item, Arrays::compareUnsigned))
        .toList();
  }

  /** Reads what {@link #emit} wrote. */
  static ItemHeap decode(ByteSource source, int size) {
    Entry[] entries = new Entry[size];
    for (int i = 0; i < size; i++) {
      byte[] numbers = source.block();
      require(numbers.length == 2 * Integer.BYTES, "heap entry");
      ByteBuffer in = SketchType.fields(numbers);
      long fingerprint = Integer.toUnsignedLong(in.getInt());
      entries[i] = new Entry(fingerprint, Integer.toUnsignedLong(in.getInt()), source.block());
    }
    return new ItemHeap(entries);
  }

  /** Emits two elements for each entry: its fingerprint and count, and its item. */
  void emit(ElementVisitor visitor) {
    emit(entries, 0, entries.length, visitor);
  }

  private static void emit(Entry[] entries, int from, int to, ElementVisitor visitor) {
    for (int i = from; i < to; i++) {
      Entry entry = entries[i];
      byte[] numbers = new byte[2 * Integer.BYTES];
      SketchType.fields(numbers).putInt((int) entry.fingerprint).putInt((int) entry.count);
      visitor.element(numbers, 0, numbers.length);
      visitor.element(entry.item, 0, entry.item.length);
    }
  }

  ElementChunks capture() {
    shared = true;
    return new Capture();
  }

  private final class Capture implements ElementChunks {
    private final Entry[] captured = entries;
    private final long capturedBytes = emptyFootprint(entries.length) + itemBytes;
    private final long replacedBefore = replacedBytes;

    /** The index of each chunk's first entry, and then the number of entries. */
    private final List<Integer> starts = new ArrayList<>();

    Capture() {
      long bytes = 0;
      for (int i = 0; i < captured.length; i++) {
        bytes += captured[i].item.length;
        if (i % ENTRIES_PER_CHUNK == 0 || bytes > PagedTable.PAGE_BYTES) {
          starts.add(i);
          bytes = captured[i].item.length;
        }
      }
      starts.add(captured.length);
    }

    @Override
    public int count() {
      return starts.size() - 1;
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      ItemHeap.emit(captured, starts.get(chunk), starts.get(chunk + 1), visitor);
    }

    @Override
    public long unsharedBytes() {
      return Math.min(capturedBytes, replacedBytes - replacedBefore);
    }

    @Override
    public void close() {
      // the heap clones a shared array by itself; nothing to release
    }
  }
}
