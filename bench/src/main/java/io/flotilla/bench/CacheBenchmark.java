package io.flotilla.bench;

import io.flotilla.bench.load.CacheLoad;
import io.flotilla.bench.load.LookupStats;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Cache workload on one three-node shard, with a working set twice the size of maxmemory. */
@Command(
    name = "cache",
    description =
        "Measure cache hit rate and throughput per eviction policy, with a working set"
            + " of twice maxmemory. Compares with redis-server (appendfsync always).")
final class CacheBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final List<String> POLICIES =
      List.of("allkeys-lru", "allkeys-lfu", "allkeys-random");

  /** Approximate memory per key and value, on both servers. */
  private static final int KEY_BYTES = CacheLoad.VALUE_BYTES + 100;

  /** Warm-up reads per key. The cache is full after about three. */
  private static final int WARM_READS = 6;

  /** Measured reads per key. */
  private static final int READS = 4;

  @Mixin private Options options = new Options();

  private long maxBytes() {
    return options.quick() ? 8 << 20 : 32 << 20;
  }

  private int keys() {
    return (int) (2 * maxBytes() / KEY_BYTES);
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    Report report =
        new Report(
            "cache",
            new TreeMap<>(
                Map.of(
                    "maxmemory",
                    "" + maxBytes(),
                    "keys",
                    "" + keys(),
                    "value bytes",
                    "" + CacheLoad.VALUE_BYTES,
                    "clients",
                    "" + CacheLoad.CLIENTS,
                    "pipeline",
                    "" + CacheLoad.PIPELINE)));
    try (Workspace workspace = new Workspace();
        Target aof = RedisTarget.aofAlways(workspace);
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1)) {
      flotilla.awaitHealthy();
      fill(flotilla, POLICIES.getFirst()); // JIT warm-up
      for (String policy : POLICIES) {
        CacheLoad.Outcome ours = measure(flotilla, policy, report);
        CacheLoad.Outcome theirs = measure(aof, policy, report);
        report.addResult(
            flotilla.name(),
            policy + "_hit_points_above_redis",
            ours.hitPercent() - theirs.hitPercent());
        report.addResult(
            flotilla.name(),
            policy + "_reads_over_redis",
            ours.readsPerSecond() / theirs.readsPerSecond());
      }
    }
    report.write(options.results());
    return 0;
  }

  private void fill(Target target, String policy) throws IOException, InterruptedException {
    CacheLoad.expect("+OK", query(target, "FLUSHALL"));
    CacheLoad.expect(
        "+OK",
        query(target, "CONFIG", "SET", "maxmemory", "" + maxBytes(), "maxmemory-policy", policy));
    new CacheLoad(keys()).run(target.port(), WARM_READS * keys(), 1);
  }

  private CacheLoad.Outcome measure(Target target, String policy, Report report)
      throws IOException, InterruptedException {
    fill(target, policy);
    CacheLoad.Outcome outcome = new CacheLoad(keys()).run(target.port(), READS * keys(), 2);
    report.addResult(target.name(), policy + "_hit_percent", outcome.hitPercent());
    report.addResult(target.name(), policy + "_reads_per_second", outcome.readsPerSecond());
    report.addResult(
        target.name(),
        policy + "_keys_held",
        Double.parseDouble(query(target, "DBSIZE").substring(1)));
    report.addResult(
        target.name(),
        policy + "_used_percent",
        100.0 * LookupStats.number(query(target, "INFO", "memory"), "used_memory:") / maxBytes());
    return outcome;
  }

  private static String query(Target target, String... args) throws IOException {
    try (RespSocket connection = new RespSocket(target.port(), TIMEOUT)) {
      return connection.call(args);
    }
  }
}
