package io.flotilla.bench.load;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * The latencies and errors of one run of a {@link KeyLoad} or {@link LatencyLoad}. Not thread-safe.
 */
public final class LoadStats {
  private static final long MAX_MICROS = TimeUnit.HOURS.toMicros(1);

  /** Error messages may contain numbers, so that no two are equal. */
  private static final int MAX_MESSAGES = 8;

  private final Histogram micros = new Histogram(MAX_MICROS, 3);
  private final Map<String, Long> errors = new TreeMap<>();
  private final SlowPeriods slowRequests = new SlowPeriods(TimeUnit.MILLISECONDS.toNanos(5));

  /** A send is up to a millisecond late even on an idle host. */
  private final SlowPeriods lateSends = new SlowPeriods(TimeUnit.MILLISECONDS.toNanos(2));

  private long errorCount;
  private long startNanos;
  private long endNanos;
  private long sendDelayNanos;

  LoadStats() {}

  void start(long nowNanos) {
    startNanos = nowNanos;
  }

  void recordSend(long dueNanos, long nowNanos) {
    sendDelayNanos = Math.max(sendDelayNanos, nowNanos - dueNanos);
    lateSends.add(dueNanos, nowNanos);
  }

  void recordLatency(long dueNanos, long nowNanos) {
    micros.recordValue(Math.clamp((nowNanos - dueNanos) / 1000, 0, MAX_MICROS));
    slowRequests.add(dueNanos, nowNanos);
  }

  void recordError(String message) {
    errorCount++;
    boolean listed = errors.size() < MAX_MESSAGES || errors.containsKey(message);
    errors.merge(listed ? message : "other errors", 1L, Long::sum);
  }

  void finish(long nowNanos) {
    endNanos = nowNanos;
  }

  public double seconds() {
    return (endNanos - startNanos) / 1e9;
  }

  /** Returns the rate of successful requests. */
  public double perSecond() {
    return (micros.getTotalCount() - errorCount()) / seconds();
  }

  /** Returns a percentile of the latency of all requests, including those that failed. */
  public double percentileMillis(double percentile) {
    return micros.getValueAtPercentile(percentile) / 1e3;
  }

  public double slowestMillis() {
    return micros.getMaxValue() / 1e3;
  }

  /** Returns how far the generator fell behind its schedule at worst. */
  public double sendDelayMillis() {
    return sendDelayNanos / 1e6;
  }

  /** Returns the periods in which requests took more than 5 ms. */
  public List<SlowPeriods.Period> slowRequests() {
    return slowRequests.toList();
  }

  /** Returns the periods in which the generator was behind its schedule. */
  public List<SlowPeriods.Period> lateSends() {
    return lateSends.toList();
  }

  public long errorCount() {
    return errorCount;
  }

  /** Returns the number of errors by message. */
  public Map<String, Long> errors() {
    return Collections.unmodifiableMap(errors);
  }
}
