package io.flotilla.node.raft;

import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.ratis.metrics.LongCounter;
import org.apache.ratis.metrics.MetricRegistries;
import org.apache.ratis.metrics.MetricRegistryInfo;
import org.apache.ratis.metrics.RatisMetricRegistry;
import org.apache.ratis.metrics.Timekeeper;
import org.apache.ratis.server.metrics.SegmentedRaftLogMetrics;
import org.apache.ratis.util.TimeDuration;

/**
 * A metrics registry that discards all Ratis metrics except the logs' fsyncs and rolls.
 *
 * <p>Ratis times about twenty steps of each entry, each in a sampled histogram of a thousand
 * values, per group and per follower. {@link RaftCounters} has what operators need, so this saves
 * the histograms' memory and CPU. The class and its constructor are public only because Ratis loads
 * it through {@code META-INF/services}.
 */
public final class FsyncOnlyRatisMetrics extends MetricRegistries {
  private static final Timekeeper.Context STOPPED = () -> 0;
  private static final Timekeeper TIMER = () -> STOPPED;

  private static final LongCounter COUNTER =
      new LongCounter() {
        @Override
        public void inc(long n) {}

        @Override
        public void dec(long n) {}

        @Override
        public long getCount() {
          return 0;
        }
      };

  /**
   * Keyed by node: Ratis creates one instance per process, and tests run several nodes in one
   * process.
   */
  private static final Map<String, RaftCounters> COUNTERS = new ConcurrentHashMap<>();

  /** Times the fsyncs and rolls of the logs that this node opens from now on. */
  static void timeLogs(NodeId node, RaftCounters counters) {
    COUNTERS.put(node.hex(), counters);
  }

  static void forget(NodeId node) {
    COUNTERS.remove(node.hex());
  }

  private record Registry(MetricRegistryInfo info) implements RatisMetricRegistry {
    @Override
    public Timekeeper timer(String name) {
      RaftCounters node = COUNTERS.get(info.getPrefix().split("@", 2)[0]); // node@group
      DurationHistogram durations =
          node == null
              ? null
              : switch (name) {
                case SegmentedRaftLogMetrics.RAFT_LOG_SYNC_TIME -> node.fsyncs;
                case "finalizelogsegmentExecutionTime", "startlogsegmentExecutionTime" ->
                    node.logRolls;
                default -> null;
              };
      if (durations == null) {
        return TIMER;
      }
      return () -> {
        long startNanos = System.nanoTime();
        return () -> {
          long tookNanos = System.nanoTime() - startNanos;
          durations.record(tookNanos);
          return tookNanos;
        };
      };
    }

    @Override
    public LongCounter counter(String name) {
      return COUNTER;
    }

    @Override
    public boolean remove(String name) {
      return false;
    }

    @Override
    public <T> void gauge(String name, Supplier<Supplier<T>> gauge) {}

    @Override
    public MetricRegistryInfo getMetricRegistryInfo() {
      return info;
    }
  }

  @Override
  public void clear() {}

  @Override
  public RatisMetricRegistry create(MetricRegistryInfo info) {
    return new Registry(info);
  }

  @Override
  public boolean remove(MetricRegistryInfo key) {
    return false;
  }

  @Override
  public Optional<RatisMetricRegistry> get(MetricRegistryInfo info) {
    return Optional.empty();
  }

  @Override
  public Set<MetricRegistryInfo> getMetricRegistryInfos() {
    return Set.of();
  }

  @Override
  public Collection<RatisMetricRegistry> getMetricRegistries() {
    return List.of();
  }

  @Override
  public void addReporterRegistration(
      Consumer<RatisMetricRegistry> register, Consumer<RatisMetricRegistry> stop) {}

  @Override
  public void enableJmxReporter() {}

  @Override
  public void enableConsoleReporter(TimeDuration rate) {}
}
