package io.flotilla.node.archive;

import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;

/**
 * The median of the nodes' wall clocks, which dates everything in the archive.
 *
 * <p>Another node's last reading advances with {@code nanoTime}, so it outlasts that node's outage,
 * and a jump of this node's wall clock is outvoted at once. Thread-safe.
 */
public final class MajorityClock {
  static final Duration MEASURE_INTERVAL = Duration.ofSeconds(2);

  /** A slower response says too little about when the clock was read. */
  static final Duration MAX_ROUND_TRIP = Duration.ofSeconds(2);

  private final Clocks clocks;
  private final String nodeId;

  /** By the ID of each other node: its wall clock minus this node's monotonic clock. */
  private final Map<String, Long> offsets = new ConcurrentHashMap<>();

  private volatile long measuredNanos;
  private volatile boolean measured;

  MajorityClock(Clocks clocks, String nodeId) {
    this.clocks = clocks;
    this.nodeId = nodeId;
  }

  /** Reads the other nodes' clocks. Blocks for a round of calls. */
  void measure(ArchiveCluster cluster) throws InterruptedException {
    MetadataState state = cluster.known();
    long startNanos = nanoTime();
    cluster.readClocks(
        state,
        (id, wallMillis) -> {
          if (!id.equals(nodeId) && nanoTime() - startNanos <= MAX_ROUND_TRIP.toNanos()) {
            offsets.put(id, wallMillis - monotonicMillis());
          }
        });
    offsets.keySet().retainAll(state.getNodesList().stream().map(Node::getId).toList());
    measuredNanos = nanoTime();
    measured = true;
  }

  /** Whether the other nodes have been asked, even if none responded. */
  boolean isMeasured() {
    return measured;
  }

  boolean isMeasurementDue() {
    return !measured || nanoTime() - measuredNanos >= MEASURE_INTERVAL.toNanos();
  }

  /** This node's wall clock, corrected for its skew. */
  long nowMillis() {
    long wallMillis = clocks.wallMillis().getAsLong();
    return wallMillis - skewOf(wallMillis, wallMillis);
  }

  /** Returns how far a clock's current time is ahead of the median; 0 unless it is alarming. */
  public long skewOf(long millis) {
    return skewOf(millis, clocks.wallMillis().getAsLong());
  }

  private long skewOf(long millis, long wallMillis) {
    long monotonic = monotonicMillis();
    long[] times =
        LongStream.concat(
                LongStream.of(wallMillis),
                offsets.values().stream().mapToLong(offset -> monotonic + offset))
            .sorted()
            .toArray();
    // Of two middle values, the one nearer to this node's clock counts.
    long median = Math.clamp(wallMillis, times[(times.length - 1) / 2], times[times.length / 2]);
    return Math.abs(millis - median) > Clocks.SKEW_ALARM_MILLIS ? millis - median : 0;
  }

  private long nanoTime() {
    return clocks.nanoTime().getAsLong();
  }

  private long monotonicMillis() {
    return TimeUnit.NANOSECONDS.toMillis(nanoTime());
  }
}
