package io.flotilla.node.console;

import io.flotilla.proto.console.ConsoleState;
import io.flotilla.proto.json.JsonMapping;
import java.time.Duration;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Serves the cluster's state to pages that wait for its next version (long polling).
 *
 * <p>Collecting a state calls every node, so all pages share one. It is collected only while a page
 * waits: after the refresh interval, or sooner if this node has noticed a change. Thread-safe.
 */
public final class StateFeed {
  /** The refresh interval of counters, and of problems that only other nodes notice. */
  static final Duration REFRESH_INTERVAL = Duration.ofSeconds(2);

  /** The cost of a state grows with the shards, so a large cluster is refreshed less often. */
  private static final Duration REFRESH_INTERVAL_PER_SHARD = Duration.ofMillis(200);

  /** Limits the cost of continuous changes, such as a slot move. */
  static final Duration MIN_INTERVAL = Duration.ofMillis(500);

  /** The clock and the waits, which tests replace. */
  interface Timing {
    long nanoTime();

    void sleep(long nanos) throws InterruptedException;

    /** Returns at once if a change is pending, and consumes it. */
    void awaitChange(BlockingQueue<Boolean> changes, long timeoutNanos) throws InterruptedException;
  }

  private static final class SystemTiming implements Timing {
    @Override
    public long nanoTime() {
      return System.nanoTime();
    }

    @Override
    public void sleep(long nanos) throws InterruptedException {
      TimeUnit.NANOSECONDS.sleep(nanos);
    }

    @Override
    public void awaitChange(BlockingQueue<Boolean> changes, long timeoutNanos)
        throws InterruptedException {
      Boolean unused = changes.poll(timeoutNanos, TimeUnit.NANOSECONDS);
    }
  }

  @SuppressWarnings("ArrayRecordComponent") // Never modified or compared.
  private record Collected(long version, long nanos, long refreshNanos, byte[] json) {}

  private final ConsoleSource source;
  private final Timing timing;
  private final Lock collecting = new ReentrantLock();

  /** Holds an element if something has changed since the last collection began. */
  private final BlockingQueue<Boolean> changes = new ArrayBlockingQueue<>(1);

  private volatile @Nullable Collected latest;

  public StateFeed(ConsoleSource source) {
    this(source, new SystemTiming());
  }

  StateFeed(ConsoleSource source, Timing timing) {
    this.source = source;
    this.timing = timing;
  }

  /** Reports that the state has probably changed. Does not block. */
  public void changed() {
    boolean unused = changes.offer(true);
  }

  /** Returns the JSON of a current state with another version than {@code seenVersion}. */
  byte[] next(long seenVersion) throws InterruptedException {
    Collected last = latest;
    if (last != null && last.version != seenVersion && ageNanos(last) < last.refreshNanos) {
      return last.json;
    }
    collecting.lockInterruptibly();
    try {
      Collected current = latest;
      if (current == null || (last != null && current.version == last.version)) {
        current = collectAfter(current);
        latest = current;
      }
      return current.json;
    } finally {
      collecting.unlock();
    }
  }

  private Collected collectAfter(@Nullable Collected last) throws InterruptedException {
    if (last != null) {
      timing.awaitChange(changes, last.refreshNanos - ageNanos(last));
      timing.sleep(MIN_INTERVAL.toNanos() - ageNanos(last));
    }
    changes.clear();
    long version = last == null ? 1 : last.version + 1;
    ConsoleState state = source.state().toBuilder().setVersion(version).build();
    long refreshNanos =
        Math.clamp(
            state.getStatus().getShardsCount() * REFRESH_INTERVAL_PER_SHARD.toNanos(),
            REFRESH_INTERVAL.toNanos(),
            HistoryBuffer.SAMPLE_INTERVAL.toNanos());
    return new Collected(version, timing.nanoTime(), refreshNanos, JsonMapping.toBytes(state));
  }

  private long ageNanos(Collected state) {
    return timing.nanoTime() - state.nanos;
  }
}
