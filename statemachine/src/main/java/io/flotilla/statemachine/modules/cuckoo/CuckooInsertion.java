package io.flotilla.statemachine.modules.cuckoo;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.util.Arrays;

/**
 * The insertions of one command into a {@link CuckooFilter}.
 *
 * <p>Evictions and growth cannot be predicted, so they are metered as they occur. Every write is
 * recorded, and {@link #rollBack} restores the filter if the meter rejects the command.
 */
final class CuckooInsertion {
  /** Redis's default for cf-max-expansions. */
  static final int MAX_LAYERS = 32;

  private final CuckooFilter filter;
  private final Meter meter;
  private final int initialLayers;
  private final long initialItems;

  /** For each write: the layer in the high 24 bits, then the offset, then the old byte. */
  private long[] undoLog = new long[4];

  private int writes;

  /** Whether an item was refused because the filter would exceed {@link Sketch#MAX_BYTES}. */
  boolean hasMetSizeLimit;

  CuckooInsertion(CuckooFilter filter, Meter meter) {
    this.filter = filter;
    this.meter = meter;
    this.initialLayers = filter.layers.size();
    this.initialItems = filter.items;
  }

  /** Inserts an item, and returns false, with nothing changed, if the filter is full. */
  boolean insert(long hash) {
    boolean inserted = useFreeSlot(hash) || evict(hash) || (grow() && useFreeSlot(hash));
    if (inserted) {
      filter.items = SketchType.increment(filter.items);
    }
    return inserted;
  }

  /** Undoes all insertions. */
  void rollBack() {
    undoTo(0);
    filter.layers.subList(initialLayers, filter.layers.size()).clear();
    filter.items = initialItems;
  }

  private boolean useFreeSlot(long hash) {
    meter.work(filter.searchSteps());
    int fingerprint = CuckooFilter.fingerprint(hash);
    for (int index = filter.layers.size() - 1; index >= 0; index--) {
      int at = filter.findInPair(filter.layers.get(index), hash, fingerprint, CuckooFilter.FREE);
      if (at != CuckooFilter.NONE) {
        exchange(index, at, fingerprint);
        return true;
      }
    }
    return false;
  }

  /** Makes room in the newest layer by moving a chain of fingerprints to their other buckets. */
  private boolean evict(long hash) {
    int index = filter.layers.size() - 1;
    PagedTable layer = filter.layers.get(index);
    int writesBefore = writes;
    int fingerprint = CuckooFilter.fingerprint(hash);
    long bucket = hash;
    for (int i = 0; i < filter.shape.maxIterations(); i++) {
      meter.work(2 + filter.bucketSteps());
      int victim = filter.offsetOf(layer, bucket) + i % filter.shape.bucketSize();
      fingerprint = exchange(index, victim, fingerprint);
      bucket = CuckooFilter.alternate(bucket, fingerprint);
      int free = filter.find(layer, bucket, CuckooFilter.FREE);
      if (free != CuckooFilter.NONE) {
        exchange(index, free, fingerprint);
        return true;
      }
    }
    undoTo(writesBefore);
    return false;
  }

  private boolean grow() {
    long bytes = (long) filter.layers.getLast().length() * filter.shape.expansion();
    if (bytes == 0 || filter.layers.size() >= MAX_LAYERS) {
      return false;
    }
    if (filter.tableBytes() + bytes > Sketch.MAX_BYTES) {
      hasMetSizeLimit = true;
      return false;
    }
    meter.store(Sketch.layerFootprint(bytes));
    meter.worked(bytes / Meter.BYTES_PER_STEP); // a rollback would otherwise make this free
    filter.layers.add(new PagedTable((int) bytes));
    return true;
  }

  /** Writes a slot, and returns its old content. */
  private int exchange(int index, int at, int fingerprint) {
    if (writes == undoLog.length) {
      meter.scratch(2L * writes * Long.BYTES);
      undoLog = Arrays.copyOf(undoLog, 2 * writes);
    }
    PagedTable layer = filter.layers.get(index);
    int old = layer.getByte(at);
    undoLog[writes++] = ((long) index << 40) | ((long) at << 8) | old;
    layer.setByte(at, fingerprint);
    return old;
  }

  private void undoTo(int count) {
    while (writes > count) {
      long write = undoLog[--writes];
      filter.layers.get((int) (write >>> 40)).setByte((int) (write >>> 8), (int) write & 0xff);
    }
  }
}
