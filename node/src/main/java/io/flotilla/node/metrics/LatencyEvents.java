package io.flotilla.node.metrics;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Stores recent events that took at least {@code latency-monitor-threshold}: the worst per event
 * type and second, as in Redis. Regardless of that threshold, it counts those of 5 ms or more.
 *
 * <p>Thread-safe; only events that reach the threshold take the lock.
 */
public final class LatencyEvents {
  /** Samples retained per event type, as in Redis. */
  public static final int MAX_SAMPLES = 160;

  private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  /** The worst latency within one second. */
  public record Sample(long unixSeconds, long millis) {}

  /**
   * The history of one event type.
   *
   * @param samples oldest first; never empty
   * @param worstMillis the all-time maximum, including discarded samples
   */
  public record History(LatencyEvent event, List<Sample> samples, long worstMillis) {}

  private final LongSupplier wallMillis;
  private final Map<LatencyEvent, Deque<Sample>> samples = new EnumMap<>(LatencyEvent.class);
  private final Map<LatencyEvent, Long> worstMillis = new EnumMap<>(LatencyEvent.class);
  private final Map<LatencyEvent, DurationHistogram> pauses = new EnumMap<>(LatencyEvent.class);
  private volatile long thresholdMillis;

  public LatencyEvents(LongSupplier wallMillis) {
    this.wallMillis = wallMillis;
    for (LatencyEvent event : LatencyEvent.values()) {
      pauses.put(event, new DurationHistogram());
    }
  }

  /** Returns the durations of the events of 5 ms or more since startup. */
  public DurationHistogram pauses(LatencyEvent event) {
    return Objects.requireNonNull(pauses.get(event));
  }

  /** Returns the minimum duration that is recorded, or 0 if monitoring is off. */
  public long thresholdMillis() {
    return thresholdMillis;
  }

  public void thresholdMillis(long value) {
    thresholdMillis = value;
  }

  /** Records an event that has just ended. */
  public void record(LatencyEvent event, long nanos) {
    if (nanos >= MIN_PAUSE_NANOS) {
      pauses(event).record(nanos);
    }
    long threshold = thresholdMillis;
    if (threshold > 0 && nanos / 1_000_000 >= threshold) {
      addSample(event, nanos / 1_000_000);
    }
  }

  /** Treats every duration that the histogram records from now on as an event of this type. */
  public void watch(LatencyEvent event, DurationHistogram durations) {
    durations.setListener(nanos -> record(event, nanos));
  }

  private synchronized void addSample(LatencyEvent event, long millis) {
    long second = wallMillis.getAsLong() / 1000;
    Deque<Sample> eventSamples = samples.computeIfAbsent(event, first -> new ArrayDeque<>());
    long before =
        !eventSamples.isEmpty() && eventSamples.getLast().unixSeconds() == second
            ? eventSamples.removeLast().millis()
            : 0;
    eventSamples.addLast(new Sample(second, Math.max(before, millis)));
    if (eventSamples.size() > MAX_SAMPLES) {
      eventSamples.removeFirst();
    }
    worstMillis.merge(event, millis, Math::max);
  }

  /** Returns the histories of the event types that have occurred. */
  public synchronized List<History> histories() {
    List<History> all = new ArrayList<>();
    samples.forEach((event, eventSamples) ->
        all.add(
            new History(event, List.copyOf(eventSamples), worstMillis.getOrDefault(event, 0L))));
    return all;
  }

  /** Clears an event type; returns whether it had any samples. */
  public synchronized boolean reset(LatencyEvent event) {
    worstMillis.remove(event);
    return samples.remove(event) != null;
  }
}
