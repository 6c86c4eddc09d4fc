package io.flotilla.node.heap;

/**
 * A node's heap: its {@link MemoryPool} and the sizes of all {@link HeapShare}s. The wiring passes
 * it to the components, so a test can give a node small limits in a large JVM.
 */
public record HeapPlan(long heapBytes, MemoryPool pool) {
  /** A node has this many of each share for replicas. More replicas divide them. */
  private static final int REPLICA_SHARES = 3;

  /** Creates a plan with a new pool. */
  public HeapPlan(long heapBytes) {
    this(heapBytes, new MemoryPool(heapBytes));
  }

  /** A plan for this JVM's maximum heap, with a new pool. */
  public static HeapPlan ofProcess() {
    return new HeapPlan(Runtime.getRuntime().maxMemory());
  }

  /** The size of a share. */
  public long bytes(HeapShare share) {
    return Math.clamp(
        heapBytes / share.divisor,
        (long) share.minMebibytes << 20,
        (long) share.maxMebibytes << 20);
  }

  /** The size of a replica's share on a node with this many replicas. */
  public long replicaBytes(HeapShare share, int replicas) {
    return bytes(share) * REPLICA_SHARES / Math.max(REPLICA_SHARES, replicas);
  }

  /**
   * A replica's memory for transactions, given the growth that an entry allows, which is a third of
   * the replica's free heap. On a full heap, all replicas together have one share.
   */
  public long transactionBytes(int replicas, long growthBytes) {
    long maxBytes = replicaBytes(HeapShare.TRANSACTIONS, replicas);
    return Math.clamp(2 * growthBytes, maxBytes / REPLICA_SHARES, maxBytes);
  }
}
