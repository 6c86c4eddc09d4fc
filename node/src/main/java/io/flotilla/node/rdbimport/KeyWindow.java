package io.flotilla.node.rdbimport;

import io.flotilla.node.rdbimport.KeyBatchLoader.Item;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.keyspace.Databases;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;

/**
 * The small keys between two positions of a file, which are loaded in the order of their slots.
 *
 * <p>Redis saves keys in random order. Loaded that way, each would change another slot's arrays on
 * every replica, at the price of several cache misses and of work for the garbage collector.
 *
 * <p>The keys share one array, so that the collector need not copy them while they wait. One thread
 * adds them all; afterward, each lane may be read by another.
 */
final class KeyWindow {
  /** A few hundred milliseconds of work for a cluster. */
  static final int MIN_BYTES = 4 << 20;

  /** Enough for tens of small keys per slot. */
  static final int MAX_BYTES = 128 << 20;

  /** Reading a file is about this many times as fast as loading it. */
  private static final int GROWTH = 4;

  /** Limits the work in a window of tiny keys. */
  private static final int MIN_BYTES_PER_KEY = 170;

  private final int targetBytes;
  private final List<String> types = new ArrayList<>();
  private ByteSink records = new ByteSink(0);

  /** For each key, its slot in the upper half and the offset of its record in the lower. */
  private long[] index = new long[16];

  private int count;

  KeyWindow(int targetBytes) {
    this.targetBytes = targetBytes;
  }

  void add(Item item) {
    if (count == 0 && targetBytes > MIN_BYTES) {
      records = new ByteSink(targetBytes + MIN_BYTES); // The last key exceeds the target.
    }
    if (count == index.length) {
      index = Arrays.copyOf(index, 2 * count);
    }
    if (!types.contains(item.type)) {
      types.add(item.type);
    }
    ByteBuffer payload = item.payload;
    int from = payload.arrayOffset() + payload.position();
    index[count++] =
        (long) Databases.owningSlot(item.database, item.key) << Integer.SIZE | records.size();
    records
        .u8(item.database)
        .block(item.key)
        .u8(item.packed ? 1 : 0)
        .signed(item.expiresAtMillis)
        .u8(types.indexOf(item.type))
        .varint(item.elements)
        .block(payload.array(), from, payload.remaining());
  }

  private Item read(int offset) {
    ByteSource record = new ByteSource(ByteBuffer.wrap(records.array()).position(offset));
    int database = record.u8();
    byte[] key = record.block();
    boolean packed = record.u8() != 0;
    long expiresAtMillis = record.signed();
    String type = types.get(record.u8());
    long elements = record.varint();
    int length = record.count(1);
    ByteBuffer payload =
        ByteBuffer.wrap(records.array(), records.array().length - record.remaining(), length);
    return new Item(database, key, payload, packed, expiresAtMillis, type, elements);
  }

  boolean isEmpty() {
    return count == 0;
  }

  boolean isFull() {
    return bytes() >= targetBytes;
  }

  private long bytes() {
    return Math.max(records.size(), (long) count * MIN_BYTES_PER_KEY);
  }

  /**
   * Returns the following window. Sizes grow in steps, so that the cluster has work at once, and an
   * import that is often interrupted still advances.
   */
  KeyWindow next(long maxBytes) {
    return new KeyWindow(Math.clamp(Math.min(GROWTH * bytes(), maxBytes), MIN_BYTES, MAX_BYTES));
  }

  /** Divides the keys into consecutive runs of slots, each a sequence of batches for one RPC. */
  List<Iterator<List<Item>>> lanes() {
    int[] offsets = offsetsBySlot();
    long laneCount =
        Math.min(KeyBatchLoader.MAX_BATCHES, Math.ceilDiv(bytes(), KeyBatchLoader.CALL_BYTES));
    List<Iterator<List<Item>>> lanes = new ArrayList<>();
    for (long i = 0; i < laneCount; i++) {
      lanes.add(
          new Lane(offsets, (int) (i * count / laneCount), (int) ((i + 1) * count / laneCount)));
    }
    return lanes;
  }

  /** A counting sort. */
  private int[] offsetsBySlot() {
    int[] next = new int[HashSlot.COUNT + 1];
    for (int i = 0; i < count; i++) {
      next[(int) (index[i] >>> Integer.SIZE) + 1]++;
    }
    for (int slot = 1; slot < HashSlot.COUNT; slot++) {
      next[slot] += next[slot - 1];
    }
    int[] offsets = new int[count];
    for (int i = 0; i < count; i++) {
      offsets[next[(int) (index[i] >>> Integer.SIZE)]++] = (int) index[i];
    }
    return offsets;
  }

  private final class Lane implements Iterator<List<Item>> {
    private final int[] offsets;
    private final int end;
    private int at;

    Lane(int[] offsets, int from, int end) {
      this.offsets = offsets;
      this.at = from;
      this.end = end;
    }

    @Override
    public boolean hasNext() {
      return at < end;
    }

    @Override
    public List<Item> next() {
      List<Item> batch = new ArrayList<>();
      long bytes = 0;
      while (at < end
          && batch.size() < KeyBatchLoader.CALL_KEYS
          && bytes < KeyBatchLoader.CALL_BYTES) {
        batch.add(read(offsets[at++]));
        bytes += batch.getLast().bytes();
      }
      return batch;
    }
  }
}
