package io.flotilla.node.metrics;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * The latest times that something took at least {@code latency-monitor-threshold}: of each kind the
 * worst of each second, as in Redis.
 *
 * <p>Any thread; only what reaches the threshold takes the lock.
 */
public final class LatencyEvents {
  /** How many samples are kept of each kind; Redis's number. */
  private static final int MAX_SAMPLES = 160;

  /** The worst of one second. */
  public record Sample(long unixSeconds, long millis) {}

  /**
   * What is known of one kind.
   *
   * @param samples oldest first; never empty
   * @param worstMillis also of the samples that are no longer kept
   */
  public record History(LatencyEvent event, List<Sample> samples, long worstMillis) {}

  private final LongSupplier wallMillis;
  private final Map<LatencyEvent, Deque<Sample>> samples = new EnumMap<>(LatencyEvent.class);
  private final Map<LatencyEvent, Long> worstMillis = new EnumMap<>(LatencyEvent.class);
  private volatile long thresholdMillis;

  public LatencyEvents(LongSupplier wallMillis) {
    this.wallMillis = wallMillis;
  }

  /** From how long on something is kept; 0 if nothing is. */
  public long thresholdMillis() {
    return thresholdMillis;
  }

  public void thresholdMillis(long value) {
    thresholdMillis = value;
  }

  /** Something has ended now, and took so long. */
  public void took(LatencyEvent event, long nanos) {
    long threshold = thresholdMillis;
    if (threshold > 0 && nanos / 1_000_000 >= threshold) {
      keep(event, nanos / 1_000_000);
    }
  }

  /** All that is recorded there from now on is an event of this kind. */
  public void watch(LatencyEvent event, Durations durations) {
    durations.alsoTell(nanos -> took(event, nanos));
  }

  private synchronized void keep(LatencyEvent event, long millis) {
    long second = wallMillis.getAsLong() / 1000;
    Deque<Sample> kept = samples.computeIfAbsent(event, first -> new ArrayDeque<>());
    long before =
        !kept.isEmpty() && kept.getLast().unixSeconds() == second ? kept.removeLast().millis() : 0;
    kept.addLast(new Sample(second, Math.max(before, millis)));
    if (kept.size() > MAX_SAMPLES) {
      kept.removeFirst();
    }
    worstMillis.merge(event, millis, Math::max);
  }

  /** Of the kinds that have happened. */
  public synchronized List<History> histories() {
    List<History> all = new ArrayList<>();
    samples.forEach((event, kept) ->
        all.add(new History(event, List.copyOf(kept), worstMillis.getOrDefault(event, 0L))));
    return all;
  }

  /** Forgets a kind; whether it had happened. */
  public synchronized boolean reset(LatencyEvent event) {
    worstMillis.remove(event);
    return samples.remove(event) != null;
  }
}
