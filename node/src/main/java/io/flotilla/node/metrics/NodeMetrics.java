package io.flotilla.node.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.jvm.JvmCompilationMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.core.instrument.binder.system.FileDescriptorMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The node's Prometheus metrics.
 *
 * <p>Counters are plain adders in the components that update them, and are read on each scrape.
 * Only distributions are recorded here. Following Micrometer, names use dots in the code and
 * underscores in the output.
 */
public final class NodeMetrics implements AutoCloseable {
  /**
   * Strong references to the counter sources; the registry holds them weakly and would report 0
   * once they are collected.
   */
  private final Queue<LongSupplier> counterSources = new ConcurrentLinkedQueue<>();

  /** The first {@link DurationHistogram} bucket that is exported separately: up to 65 µs. */
  private static final int FIRST_SHOWN = 6;

  /** The last such bucket: up to 8.6 s. Finer or longer buckets are not useful on dashboards. */
  private static final int LAST_SHOWN = 23;

  /** Any other dynamic label may have a part of a key, or a name that a user chose. */
  private static final Set<String> PUBLIC_LABELS = Set.of("cause", "command", "peer", "replica");

  private final Set<String> privateGauges = ConcurrentHashMap.newKeySet();
  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final JvmGcMetrics gc = new JvmGcMetrics();

  public NodeMetrics() {
    new JvmMemoryMetrics().bindTo(registry);
    new JvmThreadMetrics().bindTo(registry);
    new JvmCompilationMetrics().bindTo(registry);
    new ProcessorMetrics().bindTo(registry);
    new FileDescriptorMetrics().bindTo(registry);
    gc.bindTo(registry);
  }

  /** Registers a gauge. */
  public void gauge(String name, String help, LongSupplier value, String... tags) {
    Gauge.builder(name, value, LongSupplier::getAsLong)
        .description(help)
        .tags(Tags.of(tags))
        .strongReference(true)
        .register(registry);
  }

  /**
   * Registers a dynamic set of gauges, one per label value.
   *
   * @param name in Prometheus notation
   */
  public void gauges(
      String name, String help, String label, Supplier<Map<String, Double>> byLabel) {
    if (!PUBLIC_LABELS.contains(label)) {
      privateGauges.add(name);
    }
    registry
        .getPrometheusRegistry()
        .register(() -> {
          GaugeSnapshot.Builder gauges = GaugeSnapshot.builder().name(name).help(help);
          byLabel
              .get()
              .forEach((labelValue, value) ->
                  gauges.dataPoint(
                      GaugeSnapshot.GaugeDataPointSnapshot.builder()
                          .labels(Labels.of(label, labelValue))
                          .value(value)
                          .build()));
          return gauges.build();
        });
  }

  /** Registers a monotonic counter. */
  public void counter(String name, String help, LongSupplier value, String... tags) {
    counterSources.add(value);
    FunctionCounter.builder(name, value, LongSupplier::getAsLong)
        .description(help)
        .tags(Tags.of(tags))
        .register(registry);
  }

  /**
   * Registers histograms in seconds, one per label value, each merging several {@link
   * DurationHistogram}.
   *
   * @param name in Prometheus notation, ending in {@code _seconds}
   */
  public void durations(
      String name, String help, String label, Map<String, List<DurationHistogram>> byLabel) {
    registry
        .getPrometheusRegistry()
        .register(() -> {
          HistogramSnapshot.Builder histogram = HistogramSnapshot.builder().name(name).help(help);
          byLabel.forEach((value, each) ->
              histogram.dataPoint(
                  HistogramSnapshot.HistogramDataPointSnapshot.builder()
                      .labels(Labels.of(label, value))
                      .classicHistogramBuckets(buckets(each))
                      .sum(each.stream().mapToLong(DurationHistogram::sumNanos).sum() / 1e9)
                      .build()));
          return histogram.build();
        });
  }

  private static ClassicHistogramBuckets buckets(List<DurationHistogram> all) {
    double[] bounds = new double[LAST_SHOWN - FIRST_SHOWN + 2];
    long[] counts = new long[bounds.length];
    for (int i = 0; i < DurationHistogram.BUCKETS; i++) {
      int index = Math.clamp(i - FIRST_SHOWN, 0, bounds.length - 1);
      bounds[index] =
          i > LAST_SHOWN ? Double.POSITIVE_INFINITY : DurationHistogram.upperNanos(i) / 1e9;
      for (DurationHistogram each : all) {
        counts[index] += each.count(i);
      }
    }
    return ClassicHistogramBuckets.of(bounds, counts);
  }

  /** Removes the gauges and counters that have this label. */
  public void remove(String label, String value) {
    registry.getMeters().stream()
        .filter(meter -> value.equals(meter.getId().getTag(label)))
        .forEach(registry::remove);
  }

  /** Returns all metrics in the Prometheus text format. */
  public String scrape() {
    return registry.scrape();
  }

  /** Returns the part of a {@link #scrape} that a caller without a token may see. */
  public String withoutUsersNames(String page) {
    return Stream.of(page.split("\n", -1))
        .filter(line -> !privateGauges.contains(line.substring(0, Math.max(0, line.indexOf('{')))))
        .collect(Collectors.joining("\n"));
  }

  @Override
  public void close() {
    gc.close();
    registry.close();
  }

  @Override
  public String toString() {
    return String.format(Locale.ROOT, "metrics, %d meters", registry.getMeters().size());
  }
}
