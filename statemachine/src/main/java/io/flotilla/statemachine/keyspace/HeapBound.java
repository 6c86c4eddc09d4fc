package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.RegionPadding;

/**
 * An upper bound on the heap that a shard's keys and values take, now and once they are loaded from
 * a snapshot, where nothing is shared. It differs a little between replicas.
 *
 * @param unpaddedBytes their objects and arrays, with spare capacity
 */
public record HeapBound(long unpaddedBytes, RegionPadding padding) {
  /** The bound of a replica without a state. */
  public static final HeapBound ZERO = new HeapBound(0, RegionPadding.NONE);

  /** The bound in a heap with regions of this size, which is 0 if its collector has none. */
  public long bytes(long regionBytes) {
    return unpaddedBytes + padding.bytes(regionBytes);
  }
}
