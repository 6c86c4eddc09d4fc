package io.flotilla.chaos.load;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;

/**
 * The unanswered requests of one pipelined connection, oldest first, with their timeouts and
 * retries. The requests are identical, so they are only counted.
 *
 * <p>The queue is bounded by time: a request leaves after {@link #MAX_ATTEMPTS} timeouts.
 */
final class PendingRequests {
  static final Duration TIMEOUT = Duration.ofSeconds(1);
  static final int MAX_ATTEMPTS = 3;

  /** Requests whose attempts began together. */
  private static final class Batch {
    final long startNanos;
    final int attempt;
    long count;

    Batch(long startNanos, int attempt, long count) {
      this.startNanos = startNanos;
      this.attempt = attempt;
      this.count = count;
    }
  }

  private final ArrayDeque<Batch> batches = new ArrayDeque<>();
  private long size;
  private long answered;
  private long failedAttempts;

  /** Adds new requests. */
  void add(long count, long nowNanos) {
    enqueue(count, 1, nowNanos);
  }

  private void enqueue(long count, int attempt, long nowNanos) {
    if (count == 0 || attempt > MAX_ATTEMPTS) {
      return;
    }
    size += count;
    Batch last = batches.peekLast();
    if (last != null && last.startNanos == nowNanos && last.attempt == attempt) {
      last.count += count;
    } else {
      batches.add(new Batch(nowNanos, attempt, count));
    }
  }

  /** Takes the reply to the oldest request. After an error, that request is retried. */
  void reply(boolean succeeded, long nowNanos) {
    boolean late = isOverdue(nowNanos);
    Batch oldest = batches.getFirst();
    size--;
    if (--oldest.count == 0) {
      batches.removeFirst();
    }
    if (succeeded && !late) {
      answered++;
    } else {
      failedAttempts++;
      enqueue(1, oldest.attempt + 1, nowNanos);
    }
  }

  /** Whether the oldest request has timed out. */
  boolean isOverdue(long nowNanos) {
    return size > 0 && nowNanos - batches.getFirst().startNanos > TIMEOUT.toNanos();
  }

  /** Fails the current attempt of every request, because the connection is closed. */
  void retryAll(long nowNanos) {
    List<Batch> failed = List.copyOf(batches);
    failedAttempts += size;
    batches.clear();
    size = 0;
    failed.forEach(batch -> enqueue(batch.count, batch.attempt + 1, nowNanos));
  }

  long size() {
    return size;
  }

  /** The requests that have succeeded within an attempt's timeout. */
  long answered() {
    return answered;
  }

  long failedAttempts() {
    return failedAttempts;
  }
}
