package io.flotilla.search.index;

import io.flotilla.search.common.Budget;

/**
 * The memory and the work for indexing one document. Lucene holds all of a document's terms on the
 * heap, so a large one reserves that memory first, and keeps it until its segment is written.
 */
final class DocumentCost implements AutoCloseable {
  /** A document may take this much without a reservation, and a reservation grows by as much. */
  static final long UNRESERVED_BYTES = 4 << 20;

  /** Lucene buffers a stored value in less than 2 GiB. */
  private static final long MAX_VALUE_BYTES = 1 << 30;

  /** A few seconds for paths and filters whose work is out of proportion to the value. */
  private static final long BASE_STEPS = 200_000_000;

  private static final int STEPS_PER_BYTE_AND_FIELD = 32;

  /** Throws {@link DocumentCostException}. */
  final Budget budget;

  private final IndexingHeap.Lease lease;
  private long neededBytes;
  private long reservedBytes;

  DocumentCost(IndexingHeap.Lease lease, long valueBytes, int fields) {
    long maxSteps = BASE_STEPS + STEPS_PER_BYTE_AND_FIELD * valueBytes * fields;
    this.lease = lease;
    this.budget =
        new Budget(
            steps -> {
              if (steps > maxSteps || valueBytes > MAX_VALUE_BYTES) {
                throw new DocumentCostException(DocumentCostException.UNAFFORDABLE);
              }
            },
            this::add);
  }

  private void add(long bytes) {
    neededBytes += bytes;
    if (neededBytes > Math.max(reservedBytes, UNRESERVED_BYTES)) {
      long wantedBytes = neededBytes + UNRESERVED_BYTES;
      if (!lease.tryAdd(wantedBytes - reservedBytes)) {
        throw new DocumentCostException(wantedBytes);
      }
      reservedBytes = wantedBytes;
    }
  }

  boolean isReserved() {
    return reservedBytes > 0;
  }

  @Override
  public void close() {
    lease.close();
  }
}
