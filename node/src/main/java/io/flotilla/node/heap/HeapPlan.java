package io.flotilla.node.heap;

/**
 * A node's heap: its {@link MemoryPool} and the sizes of all {@link HeapShare}s. The wiring passes
 * it to the components, so a test can give a node small limits in a large JVM.
 */
public record HeapPlan(long heapBytes, MemoryPool pool) {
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
}
