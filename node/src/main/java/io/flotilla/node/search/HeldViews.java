package io.flotilla.node.search;

import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.request.RowRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The views that this node's shards keep until the content of their rows has been fetched, by the
 * IDs of the calls that opened them. They need no leadership, because they never change.
 * Thread-safe.
 */
final class HeldViews {
  /** Longer than any cursor's idle time. */
  private static final Duration CURSOR_LEASE = Duration.ofSeconds(330);

  /** Bounds the number of views. A view's files are shared with the index until that merges. */
  private static final long VIEW_BYTES = 8 << 10;

  /** A segment's reader, which a cursor may keep after the index has. */
  private static final long LEAF_BYTES = 32 << 10;

  /** A view with a reference of its own, which the receiver must close. */
  record Borrowed(RowRequest request, IndexView view) {}

  private record Held(Borrowed index, Reservation memory, long leaseNanos, long usedNanos) {}

  private final ResultMemory memory;
  private final LongSupplier nanoTime;
  private final Map<Long, Held> byCall = new HashMap<>();

  HeldViews(ResultMemory memory, LongSupplier nanoTime) {
    this.memory = memory;
    this.nanoTime = nanoTime;
  }

  /** Keeps a view until it is released, or unused for longer than its request may take. */
  synchronized void hold(long callId, RowRequest request, long requestBytes, IndexView view) {
    long bytes = requestBytes + VIEW_BYTES;
    Reservation reservation;
    if (request.hasCursor()) {
      reservation =
          memory.reserveForCursor(bytes + LEAF_BYTES * view.leaves().size() + view.overlayBytes());
    } else {
      reservation = memory.new Reservation();
      reservation.add(bytes);
    }
    long leaseMillis =
        request.timeoutMillis() + (request.hasCursor() ? CURSOR_LEASE.toMillis() : 0);
    byCall.put(
        callId,
        new Held(
            new Borrowed(request, view.retain()),
            reservation,
            TimeUnit.MILLISECONDS.toNanos(leaseMillis),
            nanoTime.getAsLong()));
  }

  /** Renews the lease of a view and returns it, or null if there is none. */
  synchronized @Nullable Borrowed borrow(long callId) {
    Held held = byCall.get(callId);
    if (held == null) {
      return null;
    }
    byCall.put(callId, new Held(held.index, held.memory, held.leaseNanos, nanoTime.getAsLong()));
    held.index.view.retain();
    return held.index;
  }

  synchronized boolean has(long callId) {
    return byCall.containsKey(callId);
  }

  /** Releases a view, if there is one. */
  void release(long callId) {
    Held held;
    synchronized (this) {
      held = byCall.remove(callId);
    }
    if (held != null) {
      held.memory.close();
      held.index.view.close();
    }
  }

  /** Releases the views whose callers have disappeared. */
  void expire() {
    List<Long> expired = new ArrayList<>();
    synchronized (this) {
      long nowNanos = nanoTime.getAsLong();
      byCall.forEach((callId, held) -> {
        if (nowNanos - held.usedNanos > held.leaseNanos) {
          expired.add(callId);
        }
      });
    }
    expired.forEach(this::release);
  }
}
