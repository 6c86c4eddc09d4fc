package io.flotilla.node.forwarding;

import io.flotilla.node.resp.RequestMemoryLimit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the memory of the runs that a leader holds for all origins together, itself included.
 * Resent runs count like first attempts: rejecting an attempt says nothing about earlier ones.
 *
 * <p>The runs of other nodes count toward the {@link RequestMemoryLimit}, but this node's clients
 * cannot displace them. Otherwise two nodes that are full of requests for each other's shards would
 * admit none. Large and small runs have separate limits, so that neither kind starves the other.
 *
 * <p>Confined to the home loop.
 */
public final class RunMemory {
  /** The small runs that each origin may have, however much the others hold. */
  private static final long GUARANTEED_BYTES = 1 << 20;

  /** Covers what a run has beyond its request, such as its user's ACL rules. */
  private static final long ENVELOPE_BYTES = 1 << 20;

  /** As at the cluster port, a larger request must fit in the free heap. */
  private static final long HEAP_CHECK_BYTES = 16 << 20;

  private final RequestMemoryLimit requests;
  private final LongSupplier freeHeapBytes;
  private long smallBytes;
  private long largeBytes;

  /**
   * Creates the limit.
   *
   * @param freeHeapBytes how much more data fits in the heaps of this node and its followers
   */
  public RunMemory(RequestMemoryLimit requests, LongSupplier freeHeapBytes) {
    this.requests = requests;
    this.freeHeapBytes = freeHeapBytes;
  }

  /**
   * Opens the account of an origin.
   *
   * @param isLocal whether it is this node, whose connections already count their requests
   */
  Account open(boolean isLocal) {
    return new Account(isLocal);
  }

  private static boolean isLarge(long bytes) {
    return bytes > FrameLink.MAX_SMALL_BYTES;
  }

  /** The runs of one origin. */
  final class Account {
    private final boolean isLocal;
    private long ownSmallBytes;

    private Account(boolean isLocal) {
      this.isLocal = isLocal;
    }

    /** Counts a run until {@link #release} and returns null, or returns why it does not fit. */
    @Nullable MemoryRejection reserve(long bytes) {
      MemoryRejection rejection =
          isLarge(bytes) ? rejectionOfLarge(bytes) : rejectionOfSmall(bytes);
      if (rejection == null) {
        add(bytes, 1);
      }
      return rejection;
    }

    void release(long bytes) {
      add(bytes, -1);
    }

    private @Nullable MemoryRejection rejectionOfSmall(long bytes) {
      return ownSmallBytes + bytes > GUARANTEED_BYTES
              && smallBytes + bytes > requests.maxBytes() / 2
          ? MemoryRejection.OVERLOADED
          : null;
    }

    private @Nullable MemoryRejection rejectionOfLarge(long bytes) {
      long maxBytes = requests.maxBytes() + ENVELOPE_BYTES;
      if (bytes > maxBytes) {
        return MemoryRejection.TOO_LARGE;
      }
      if (largeBytes + bytes > maxBytes) {
        return MemoryRejection.OVERLOADED;
      }
      // The state machine decodes a second copy of a request before the heap's guard sees either.
      long heldBytes = requests.heldBytes() + (isLocal ? 0 : bytes);
      return bytes > HEAP_CHECK_BYTES && 2 * heldBytes > freeHeapBytes.getAsLong()
          ? MemoryRejection.OUT_OF_MEMORY
          : null;
    }

    private void add(long bytes, int sign) {
      if (isLarge(bytes)) {
        largeBytes += sign * bytes;
      } else {
        smallBytes += sign * bytes;
        ownSmallBytes += sign * bytes;
      }
      if (!isLocal) {
        requests.add(sign * bytes);
      }
    }
  }
}
