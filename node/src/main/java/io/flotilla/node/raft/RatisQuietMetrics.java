package io.flotilla.node.raft;

import io.flotilla.node.metrics.Durations;
import io.flotilla.statemachine.metadata.NodeId;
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
 * Ratis' metrics, kept by nobody, but for the time that logs take to reach the disk.
 *
 * <p>Ratis times some twenty steps of each entry, each into a sampled histogram of a thousand
 * values, per group and per follower. We count what operators need ourselves ({@link
 * RaftCounters}), so this saves the memory of the histograms and the work of filling them. Found by
 * Ratis through {@code META-INF/services}; public and with a public constructor only for that.
 */
public final class RatisQuietMetrics extends MetricRegistries {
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

  /** By node: Ratis has one of this class for the process, in which tests run several nodes. */
  private static final Map<String, Durations> FSYNCS = new ConcurrentHashMap<>();

  /** The logs that this node opens from now on tell there how long each fsync took. */
  static void timeFsyncs(NodeId node, Durations fsyncs) {
    FSYNCS.put(node.hex(), fsyncs);
  }

  static void forget(NodeId node) {
    FSYNCS.remove(node.hex());
  }

  private record Registry(MetricRegistryInfo info) implements RatisMetricRegistry {
    @Override
    public Timekeeper timer(String name) {
      Durations fsyncs =
          name.equals(SegmentedRaftLogMetrics.RAFT_LOG_SYNC_TIME)
              ? FSYNCS.get(info.getPrefix().split("@", 2)[0]) // node@group
              : null;
      if (fsyncs == null) {
        return TIMER;
      }
      return () -> {
        long begunNanos = System.nanoTime();
        return () -> {
          long tookNanos = System.nanoTime() - begunNanos;
          fsyncs.record(tookNanos);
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
