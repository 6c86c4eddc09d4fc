package io.flotilla.node.shard;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.apply.SlotExport;

/** Reserves the writes that a replica's slot export buffers. Confined to the shard loop. */
final class ExportMemory implements SlotExport.Memory {
  /** An export may hold this much even if the pool is full, so that slots can leave the node. */
  private static final long MIN_BYTES = 4 << 20;

  /** Twice this fraction fits in the heap above the limit at which replicas pause. */
  private static final int GROWTH_FRACTION = 50;

  private final HeapPlan heap;
  private final Reservation writes;
  private boolean closed;

  ExportMemory(HeapPlan heap) {
    this.heap = heap;
    this.writes = heap.pool().open(MemoryUse.SNAPSHOTS);
  }

  @Override
  public long maxBytes() {
    return Math.max(MIN_BYTES, writes.bytes() + heap.pool().remainingBytes(MemoryUse.SNAPSHOTS));
  }

  @Override
  public void resize(long bytes) {
    writes.set(closed ? 0 : bytes);
  }

  @Override
  public long maxGrowthBytes() {
    return heap.heapBytes() / GROWTH_FRACTION;
  }

  void close() {
    closed = true;
    resize(0);
  }
}
