package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.check.OverloadTargets;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.CpuLoad;
import io.flotilla.chaos.cluster.CpuThrottle;
import io.flotilla.chaos.cluster.Terms;
import io.flotilla.chaos.load.PipelinedLoad;
import io.flotilla.chaos.nemesis.Fault.Injected;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.function.Supplier;

/** Faults that compare a saturated cluster's throughput with and without them. */
final class LoadFaults {
  private static final double THROTTLED_CORES = 0.2;
  private static final int OVERLOAD_FACTOR = 3;

  private static final int WARM_UP_SECONDS = 15;

  /** For leadership to leave a slow or stopped node. */
  private static final int SETTLE_SECONDS = 10;

  private static final int MEASURED_SECONDS = 12;

  /** A node that was slow gets its leaderships back late, so the wait for that is limited. */
  private static final Duration BALANCE_TIMEOUT = Duration.ofSeconds(30);

  private LoadFaults() {}

  /** Throttles a shard's leader, and then kills it for comparison. */
  static Injected throttle(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    List<Supplier<String>> shards = awaitShards(cluster);
    List<Integer> victim = Target.LEADER.choose(cluster, random);
    int node = victim.getFirst();
    List<InetSocketAddress> others = new ArrayList<>(context.workloadAddresses());
    others.remove(node);
    try (PipelinedLoad load = new PipelinedLoad(others, shards, context::violation)) {
      load.warmUp(WARM_UP_SECONDS);
      List<Long> throttled;
      double usedCores;
      try (CpuThrottle throttle =
          new CpuThrottle(context.processes().process(node), THROTTLED_CORES)) {
        throttled = measure(load);
        usedCores = throttle.usedCores();
      }
      context.allowExit(node);
      cluster.kill(node);
      // The nodes share a host, so the others would otherwise get the stopped one's CPU time.
      List<Long> stopped = CpuLoad.during(usedCores, () -> measure(load));
      String fault =
          String.format(
              Locale.ROOT, "%s used %.2f cores", Target.LEADER.describe(victim), usedCores);
      return new Injected(
          context.report(fault, OverloadTargets.checkThrottle(throttled, stopped)),
          Duration.ZERO,
          () -> context.start(node));
    }
  }

  /** Measures the peak, offers a multiple of it, and then returns to the first load. */
  static Injected overload(NemesisContext context, Random random) {
    List<Supplier<String>> shards = awaitShards(context.cluster());
    try (PipelinedLoad load =
        new PipelinedLoad(context.workloadAddresses(), shards, context::violation)) {
      load.warmUp(WARM_UP_SECONDS);
      List<Long> before = load.saturate(MEASURED_SECONDS);
      double rate = OVERLOAD_FACTOR * OverloadTargets.peak(before);
      long failedBefore = load.failedAttempts();
      List<Long> during = load.offer(rate, MEASURED_SECONDS);
      long failed = load.failedAttempts() - failedBefore;
      List<Long> after = load.saturate(OverloadTargets.RECOVERY_SECONDS + MEASURED_SECONDS);
      return Injected.instant(
          context.report(
              "clients began " + Math.round(rate) + " requests/s",
              OverloadTargets.checkOverload(before, during, after, failed)));
    }
  }

  private static List<Long> measure(PipelinedLoad load) {
    var unused = load.saturate(SETTLE_SECONDS);
    return load.saturate(MEASURED_SECONDS);
  }

  /** Waits for a healthy cluster, and returns a source of keys for each shard. */
  private static List<Supplier<String>> awaitShards(Cluster cluster) {
    boolean unused =
        MembershipFaults.pollUntil(
            BALANCE_TIMEOUT,
            () ->
                cluster.awaitHealthy().getShardsList().stream()
                    .allMatch(Terms::hasPreferredLeader));
    return cluster.awaitHealthy().getShardsList().stream()
        .filter(shard -> shard.getSlotsCount() > 0)
        .<Supplier<String>>map(shard -> () -> ShardKeys.next(shard))
        .toList();
  }
}
