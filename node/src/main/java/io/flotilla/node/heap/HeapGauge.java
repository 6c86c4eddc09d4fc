package io.flotilla.node.heap;

/** Measures how much further the replicas of a node may grow. Thread-safe; no method blocks. */
public interface HeapGauge {
  /** A heap that is never full. */
  HeapGauge UNLIMITED =
      new HeapGauge() {
        @Override
        public long heapBytes() {
          return Long.MAX_VALUE;
        }

        @Override
        public long freeBytes() {
          return Long.MAX_VALUE;
        }

        @Override
        public long estimatedFreeBytes() {
          return Long.MAX_VALUE;
        }

        @Override
        public void collect() {}

        @Override
        public long collections() {
          return 0;
        }
      };

  /** The maximum size of the heap. */
  long heapBytes();

  /** The memory that is neither reserved nor in use, even by garbage. Cheap. */
  long freeBytes();

  /** The same with the probable garbage. It misses the keys of a snapshot that is loading. */
  long estimatedFreeBytes();

  /** Keeps collections of the whole heap running for a moment. */
  void collect();

  /** The number of such collections that have ended. */
  long collections();
}
