package io.flotilla.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** A cache on one shard of three nodes whose clients ask for twice as much as it may hold. */
@Command(
    name = "cache",
    description =
        "Hit rate and speed of a cache with twice as much data as maxmemory, by policy, beside redis-server, AOF always.")
final class CacheBenchmark implements Callable<Integer> {
  private static final Duration PATIENCE = Duration.ofMinutes(1);
  private static final List<String> POLICIES =
      List.of("allkeys-lru", "allkeys-lfu", "allkeys-random");

  /** About what a key takes with its value, on both servers. */
  private static final int KEY_BYTES = CacheLoad.VALUE_BYTES + 100;

  /** Reads for each key before anything is measured: the cache is full after some three. */
  private static final int WARM_READS = 6;

  /** Reads for each key that are measured. */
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
      fill(flotilla, POLICIES.getFirst()); // for the compiler
      for (String policy : POLICIES) {
        CacheLoad.Outcome ours = measure(flotilla, policy, report);
        CacheLoad.Outcome theirs = measure(aof, policy, report);
        report.figure(
            flotilla.name(),
            policy + "_hit_points_above_redis",
            ours.hitPercent() - theirs.hitPercent());
        report.figure(
            flotilla.name(),
            policy + "_reads_over_redis",
            ours.readsPerSecond() / theirs.readsPerSecond());
      }
    }
    report.write(options.results());
    return 0;
  }

  private void fill(Target target, String policy) throws IOException, InterruptedException {
    CacheLoad.expect("+OK", ask(target, "FLUSHALL"));
    CacheLoad.expect(
        "+OK",
        ask(target, "CONFIG", "SET", "maxmemory", "" + maxBytes(), "maxmemory-policy", policy));
    new CacheLoad(keys()).run(target.port(), WARM_READS * keys(), 1);
  }

  private CacheLoad.Outcome measure(Target target, String policy, Report report)
      throws IOException, InterruptedException {
    fill(target, policy);
    CacheLoad.Outcome outcome = new CacheLoad(keys()).run(target.port(), READS * keys(), 2);
    report.figure(target.name(), policy + "_hit_percent", outcome.hitPercent());
    report.figure(target.name(), policy + "_reads_per_second", outcome.readsPerSecond());
    report.figure(
        target.name(),
        policy + "_keys_held",
        Double.parseDouble(ask(target, "DBSIZE").substring(1)));
    report.figure(
        target.name(),
        policy + "_used_percent",
        100.0 * Lookups.number(ask(target, "INFO", "memory"), "used_memory:") / maxBytes());
    return outcome;
  }

  private static String ask(Target target, String... words) throws IOException {
    try (RespConnection connection = new RespConnection(target.port(), PATIENCE)) {
      return connection.call(words);
    }
  }
}
