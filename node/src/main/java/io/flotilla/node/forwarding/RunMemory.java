package io.flotilla.node.forwarding;

import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the memory of the runs that a leader holds for all origins together, itself included.
 * Resent runs count like first attempts: rejecting an attempt says nothing about earlier ones.
 *
 * <p>The runs of other nodes count toward the {@link RequestMemoryLimit}, but this node's clients
 * cannot displace them. Otherwise two nodes that are full of requests for each other's shards would
 * admit none. Large and small runs have separate limits, so that neither kind starves the other. So
 * do the large steps that end a transaction, because the other large runs may wait for its locks.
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
  private final LargeRunQueue largeRuns;
  private final LargeRunQueue largeUrgentSteps;
  private final AtomicLong unsentResultBytes = new AtomicLong();
  private long smallBytes;

  /**
   * Creates the limit.
   *
   * @param freeHeapBytes how much more data fits in the heaps of this node and its followers
   * @param maxWait how long a large run waits for memory
   */
  public RunMemory(
      RequestMemoryLimit requests,
      LongSupplier freeHeapBytes,
      ConnectionLoop home,
      Duration maxWait) {
    this.largeRuns = new LargeRunQueue(requests.maxBytes() + ENVELOPE_BYTES, home, maxWait);
    this.largeUrgentSteps = new LargeRunQueue(requests.maxBytes() / 2, home, maxWait);
    this.requests = requests;
    this.freeHeapBytes = freeHeapBytes;
  }

  /**
   * Opens the account of an origin.
   *
   * @param isLocal whether it is this node, whose connections already count their requests
   */
  Account open(boolean isLocal) {
    return new Account(isLocal, /* isUrgent= */ false);
  }

  /** The size of the large results that wait on the links to all origins. Thread-safe. */
  public long unsentResultBytes() {
    return unsentResultBytes.get();
  }

  private static boolean isLarge(long bytes) {
    return bytes > FrameLink.MAX_SMALL_BYTES;
  }

  /** The runs of one origin. */
  final class Account {
    private final boolean isLocal;
    private final LargeRunQueue large;

    private final boolean isUrgent;
    private final Account urgentSteps;

    private long ownSmallBytes;
    private long ownUnsentBytes;

    private Account(boolean isLocal, boolean isUrgent) {
      this.isLocal = isLocal;
      this.isUrgent = isUrgent;
      this.large = isUrgent ? largeUrgentSteps : largeRuns;
      this.urgentSteps = isUrgent ? this : new Account(isLocal, /* isUrgent= */ true);
    }

    /** The account for a run, depending on whether it is {@linkplain StepClass#isUrgent urgent}. */
    Account of(boolean isUrgent) {
      return isUrgent ? urgentSteps : this;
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

    /** Like {@link #reserve}, but a large run does not overtake those that wait. */
    @Nullable MemoryRejection reserveInTurn(long bytes, long client) {
      return isLarge(bytes) && !isTooLarge(bytes) && !large.takeTurn(this, client)
          ? MemoryRejection.OVERLOADED
          : reserve(bytes);
    }

    /** Sends a rejection from {@link #reserveInTurn}, after a large run has waited for its turn. */
    void reject(MemoryRejection reason, Message.Header run, long bytes, Link link) {
      Consumer<MemoryRejection> respond =
          each -> link.send(each.resultOf(run.group(), run.attempt()));
      if (reason == MemoryRejection.OVERLOADED && isLarge(bytes)) {
        large.enqueue(this, run.client(), bytes, respond);
      } else {
        respond.accept(reason);
      }
    }

    /** Called when the origin's link has closed. */
    void closed() {
      large.removeAll(this);
      largeUrgentSteps.removeAll(urgentSteps);
    }

    /** Records the size of the large results that wait on the origin's link. */
    void setUnsentResultBytes(long bytes) {
      unsentResultBytes.addAndGet(bytes - ownUnsentBytes);
      ownUnsentBytes = bytes;
    }

    void release(long bytes) {
      add(bytes, -1);
    }

    private @Nullable MemoryRejection rejectionOfSmall(long bytes) {
      return !isUrgent
              && ownSmallBytes + bytes > GUARANTEED_BYTES
              && smallBytes + bytes > requests.maxBytes() / 2
          ? MemoryRejection.OVERLOADED
          : null;
    }

    /** A COMMIT cannot be refused, even if the leader that took its locks had a larger heap. */
    private boolean isTooLarge(long bytes) {
      return !isUrgent && bytes > large.maxBytes();
    }

    private @Nullable MemoryRejection rejectionOfLarge(long bytes) {
      if (isTooLarge(bytes)) {
        return MemoryRejection.TOO_LARGE;
      }
      if (!large.fits(bytes)) {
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
        large.add(sign * bytes);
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
