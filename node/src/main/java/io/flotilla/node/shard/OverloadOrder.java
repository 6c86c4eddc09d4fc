package io.flotilla.node.shard;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Decides when a shard's queue serves its newest connections first (decision 0049).
 *
 * <p>If clients give up while they wait in arrival order, the first request is always about to time
 * out, and every reply is just too late. Clients that all keep waiting keep their order.
 *
 * <p>Not thread-safe.
 */
final class OverloadOrder {
  /** How long the order lasts after a client has given up. */
  static final long DURATION_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** One in this many entries serves the oldest requests, so that a patient client gets a turn. */
  static final int ENTRIES_PER_OLDEST = 8;

  private boolean active;
  private long abandonedNanos;
  private int entries;

  /** Records that a waiting request was dropped because its client has given up. */
  void recordAbandoned(long nowNanos) {
    active = true;
    abandonedNanos = nowNanos;
  }

  boolean isNewestFirst(long nowNanos) {
    active &= nowNanos - abandonedNanos < DURATION_NANOS;
    return active;
  }

  /**
   * Orders the requests for the entry after one that has used up its budget. Those of a connection
   * keep their order. Steps of transactions go first, because they hold locks.
   */
  void arrange(List<Request> requests, long nowNanos) {
    if (!isNewestFirst(nowNanos)) {
      return;
    }
    entries = (entries + 1) % ENTRIES_PER_OLDEST;
    Map<ShardStrand, Long> ranks = new HashMap<>();
    for (Request request : requests) {
      long ageNanos = nowNanos - request.submittedNanos;
      ranks.putIfAbsent(
          request.strand(),
          request.step != null ? Long.MIN_VALUE : entries == 0 ? -ageNanos : ageNanos);
    }
    requests.sort(Comparator.comparingLong(request -> ranks.getOrDefault(request.strand(), 0L)));
  }
}
