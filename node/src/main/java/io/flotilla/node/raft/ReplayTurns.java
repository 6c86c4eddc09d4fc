package io.flotilla.node.raft;

import io.flotilla.node.heap.HeapGauge;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the replicas of a node grow only into free heap, and in turn if necessary (decision 0048).
 *
 * <p>Leaders keep the current sizes of all shards within the heap. But replicas that catch up pass
 * through old sizes, each at its own pace, and those can add up to several heaps.
 *
 * <pre>
 *   an entry or a snapshot does not fit ─▶ wait, while others catch up and garbage is collected
 *     ─▶ take the turn ─▶ unload the other replicas, one at a time ─▶ catch up ─▶ end the turn
 * </pre>
 *
 * <p>Invariant: at most one replica has the turn, and it waits only for snapshots to be written. A
 * replica's turns are spaced exponentially, so a heap that is too small does not thrash.
 *
 * <p>Thread-safe. No method blocks; a replica that must wait calls again.
 */
final class ReplayTurns {
  /** Time for reservations to end, and for the requested collections to start. */
  static final Duration MIN_WAIT = Duration.ofSeconds(2);

  /** Garbage can survive the marking cycle during which it died, and is freed after the next. */
  private static final int COLLECTIONS_TO_MEASURE = 3;

  /** Ends the wait for collections under a collector that ignores requests. */
  private static final Duration MAX_WAIT = Duration.ofMinutes(1);

  /** A replica that applies nothing for this long has lost its leader. */
  private static final Duration MAX_SILENCE = Duration.ofSeconds(5);

  static final Duration MIN_BACKOFF = Duration.ofSeconds(30);
  private static final Duration MAX_BACKOFF = Duration.ofHours(1);

  /** Freeing less than this fraction of the heap does not help. */
  private static final int NEGLIGIBLE_FRACTION = 128;

  /** What a node and its logs need beside the data. */
  private static final long NODE_BYTES = 96 << 20;

  /** A replica. Its methods are called under the lock, on any thread. */
  interface Member {
    /** The counted size of its state; 0 while that is on disk. */
    long bytes();

    boolean isLeader();

    /** The index of its state, which may be on disk. */
    long appliedIndex();

    /** The highest committed index, which it may not have received; −1 until it has a leader. */
    long committedIndex();

    /** Starts to write a snapshot, after which it drops its state. */
    void unload();

    /** Whether the last {@link #unload} has neither succeeded nor failed yet. */
    boolean isUnloading();
  }

  /** What a replica needs memory for. */
  enum Step {
    APPLY,
    /** Loading a snapshot. */
    LOAD,
    /** The same while Ratis waits, so that it cannot last for a whole turn. */
    LOAD_AT_ONCE
  }

  private final HeapGauge heap;
  private final LongSupplier nanoTime;
  private final List<Ticket> tickets = new ArrayList<>();
  private long plannedBytes;
  private int loads;
  private @Nullable Ticket holder;

  /** The replicas that the holder has tried to unload. A snapshot can fail again and again. */
  private final Set<Ticket> unloaded = new HashSet<>();

  /** Whether the holder has no other replica left to unload. */
  private boolean holderIsAlone;

  ReplayTurns(HeapGauge heap, LongSupplier nanoTime) {
    this.heap = heap;
    this.nanoTime = nanoTime;
  }

  synchronized Ticket join(Member member) {
    Ticket ticket = new Ticket(member);
    tickets.add(ticket);
    return ticket;
  }

  private long stateBytes() {
    return tickets.stream().mapToLong(each -> each.member.bytes()).sum();
  }

  private long negligibleBytes() {
    return heap.heapBytes() / NEGLIGIBLE_FRACTION;
  }

  /** One replica's place in the turns. */
  final class Ticket {
    private final Member member;
    private long ownPlannedBytes;
    private long expectedBytes;
    private boolean loading;
    private boolean waiting;
    private long waitNanos;
    private long waitCollections;
    private long waitStateBytes;
    private long progressNanos = nanoTime.getAsLong();

    /** The index up to which it catches up before another replica may take the turn. */
    private long targetIndex = -1;

    private long turnEndNanos = nanoTime.getAsLong() - 2 * MAX_BACKOFF.toNanos();
    private long backoffNanos;
    private volatile boolean lacksMemory;

    private Ticket(Member member) {
      this.member = member;
    }

    /**
     * Sets memory aside until the next call or {@link #end}, and returns whether there was enough.
     *
     * @param bytes an upper bound for an entry; for a snapshot, its unread part
     */
    boolean tryBegin(Step step, long bytes) {
      synchronized (ReplayTurns.this) {
        long now = nanoTime.getAsLong();
        if (holder != null && !holder.waiting && !holder.isCatchingUp(now)) {
          holder.endTurn(now);
        }
        plan(0, step != Step.APPLY && loading);
        if (!fits(step, bytes)) {
          await(step, now);
          return false;
        }
        plan(bytes, step != Step.APPLY);
        waiting = false;
        progressNanos = now;
        if (step == Step.APPLY && lacksMemory) {
          lacksMemory = false;
        }
        return true;
      }
    }

    /** Ends a step. Its memory is in use or free by now. */
    void end() {
      synchronized (ReplayTurns.this) {
        plan(0, false);
        progressNanos = nanoTime.getAsLong();
      }
    }

    /** Records that a whole snapshot was loaded, which also ends the wait for an older entry. */
    void loaded() {
      synchronized (ReplayTurns.this) {
        waiting = false;
        lacksMemory = false;
        expectedBytes = 0;
      }
    }

    /** Records the size that its state on disk will have once it is loaded. */
    void expect(long bytes) {
      synchronized (ReplayTurns.this) {
        expectedBytes = bytes;
      }
    }

    /**
     * Estimates a heap in which all replicas of the node fit. What their logs will add is unknown,
     * so it is at least a third more than the present one.
     */
    long neededHeapBytes() {
      synchronized (ReplayTurns.this) {
        long dataBytes =
            tickets.stream()
                .mapToLong(each -> Math.max(each.member.bytes(), each.expectedBytes))
                .sum();
        long bytes = Math.max(dataBytes + NODE_BYTES, heap.heapBytes());
        return bytes + bytes / 3;
      }
    }

    /** Whether a load that has to wait should end, and release what it has read. */
    boolean shouldAbort(Step step) {
      synchronized (ReplayTurns.this) {
        boolean isMeasured = isMeasured(nanoTime.getAsLong());
        return equals(holder)
            ? isMeasured && step == Step.LOAD_AT_ONCE
            : isMeasured || holder != null;
      }
    }

    /** Whether it still has no memory after a turn, so that the heap is too small. */
    boolean lacksMemory() {
      return lacksMemory;
    }

    void leave() {
      synchronized (ReplayTurns.this) {
        plan(0, false);
        tickets.remove(this);
        if (equals(holder)) {
          endTurn(nanoTime.getAsLong());
        }
      }
    }

    private void plan(long bytes, boolean isLoad) {
      plannedBytes += bytes - ownPlannedBytes;
      ownPlannedBytes = bytes;
      loads += (isLoad ? 1 : 0) - (loading ? 1 : 0);
      loading = isLoad;
      assert plannedBytes >= 0 && loads >= 0;
    }

    private boolean fits(Step step, long bytes) {
      if (step != Step.APPLY) {
        return (holder == null || equals(holder)) && heap.freeBytes() - plannedBytes >= bytes;
      }
      // Most entries take far less than their bound, so it must not stop a replica permanently.
      long needed = plannedBytes + (equals(holder) && holderIsAlone ? 0 : bytes);
      return heap.freeBytes() >= needed || (loads == 0 && heap.estimatedFreeBytes() >= needed);
    }

    private void await(Step step, long now) {
      long committedIndex = member.committedIndex();
      boolean hasBacklog = member.appliedIndex() < committedIndex;
      if (!waiting || (hasBacklog && targetIndex <= member.appliedIndex())) {
        for (Ticket each : tickets) {
          each.targetIndex = Math.max(each.targetIndex, each.member.committedIndex());
        }
      }
      boolean isPremature =
          step != Step.LOAD_AT_ONCE
              && ((committedIndex < 0 && !loading)
                  || (holder != null && !equals(holder))
                  || tickets.stream().anyMatch(each -> !equals(each) && each.mayShrink(now)));
      if (!waiting || isPremature || isOutdated(now)) {
        waiting = true;
        restartWait(now);
      } else if (!isMeasured(now)) {
        heap.collect();
      } else if (equals(holder) && step != Step.LOAD_AT_ONCE) {
        takeTurn(now);
      } else if (holder == null && step != Step.LOAD_AT_ONCE && committedIndex >= 0) {
        if (mayTakeTurn(now)) {
          takeTurn(now);
        } else if (tickets.stream().noneMatch(each -> each.mayTakeTurn(now))) {
          lacksMemory = true;
        }
      }
    }

    /** Only entries can make a replica smaller than it is now. */
    private boolean mayTakeTurn(long now) {
      return waiting
          && member.appliedIndex() < member.committedIndex()
          && now - turnEndNanos >= backoffNanos;
    }

    /** Whether it may release memory soon. A replica stops loading when another has the turn. */
    private boolean mayShrink(long now) {
      return member.isUnloading()
          || (holder == null ? !waiting && isCatchingUp(now) : loading && !equals(holder));
    }

    private boolean isCatchingUp(long now) {
      return member.appliedIndex() < targetIndex
          && (ownPlannedBytes > 0 || now - progressNanos < MAX_SILENCE.toNanos());
    }

    private void restartWait(long now) {
      waitNanos = now;
      waitCollections = heap.collections();
      waitStateBytes = stateBytes();
    }

    /**
     * Whether garbage may have replaced what the collections of this wait found to be live. Other
     * replicas can shrink all the time, which must neither delay a turn nor hide a lack of memory.
     */
    private boolean isOutdated(long now) {
      if (equals(holder) || mayTakeTurn(now)) {
        return false;
      }
      return lacksMemory
          ? isMeasured(now) && now - waitNanos > MIN_BACKOFF.toNanos()
          : waitStateBytes - stateBytes() > negligibleBytes()
              && now - progressNanos < MAX_WAIT.toNanos();
    }

    private boolean isMeasured(long now) {
      boolean isCollected = heap.collections() - waitCollections >= COLLECTIONS_TO_MEASURE;
      return now - waitNanos >= (isCollected ? MIN_WAIT : MAX_WAIT).toNanos();
    }

    /** Unloads the replica whose clients are affected least, and among those the largest. */
    private void takeTurn(long now) {
      holder = this;
      restartWait(now);
      Ticket other =
          tickets.stream()
              .filter(each -> !equals(each) && !unloaded.contains(each))
              .filter(each -> each.member.bytes() > negligibleBytes())
              .max(
                  Comparator.<Ticket, Boolean>comparing(each -> each.waiting)
                      .thenComparing(each -> !each.member.isLeader())
                      .thenComparingLong(each -> each.member.bytes()))
              .orElse(null);
      if (other != null) {
        unloaded.add(other);
        other.member.unload();
      } else if (!holderIsAlone) {
        holderIsAlone = true;
      } else {
        lacksMemory = true;
        endTurn(now);
      }
    }

    private void endTurn(long now) {
      holder = null;
      holderIsAlone = false;
      unloaded.clear();
      boolean isRepeated = now - turnEndNanos < 2 * MAX_BACKOFF.toNanos();
      backoffNanos =
          isRepeated ? Math.min(2 * backoffNanos, MAX_BACKOFF.toNanos()) : MIN_BACKOFF.toNanos();
      turnEndNanos = now;
    }
  }
}
