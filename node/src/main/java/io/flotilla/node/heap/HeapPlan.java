package io.flotilla.node.heap;

/**
 * The sizes of all {@link HeapShare}s for one heap. The wiring passes it to the components, so a
 * test can give a node small limits in a large JVM.
 */
public record HeapPlan(long heapBytes) {
  /** The plan for this JVM's maximum heap. */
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
