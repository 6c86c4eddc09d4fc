package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.Target;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;

/**
 * A server's keyspace hits and misses since startup, from INFO. A GET that misses is cheaper than
 * one that hits, so throughput with many misses is not comparable.
 */
public record LookupStats(long hits, long misses) {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final double MAX_MISS_PERCENT = 1;

  /**
   * Reads the counters from the target's port. In a cluster, that node is taken as representative.
   */
  static LookupStats of(Target target) {
    try (RespSocket connection = new RespSocket(target.port(), TIMEOUT)) {
      return parse(connection.call("INFO", "stats"));
    } catch (IOException e) {
      throw new BenchException(target.name() + " did not return INFO stats: " + e, e);
    }
  }

  static LookupStats parse(String info) {
    return new LookupStats(number(info, "keyspace_hits:"), number(info, "keyspace_misses:"));
  }

  /** Returns the value of a numeric INFO field. {@code name} includes the trailing colon. */
  public static long number(String info, String name) {
    return info.lines()
        .filter(line -> line.startsWith(name))
        .mapToLong(line -> Long.parseLong(line.substring(name.length()).strip()))
        .findFirst()
        .orElseThrow(() -> new BenchException("missing INFO field " + name + " " + info));
  }

  /** Returns whether nearly all lookups between this sample and a later one were hits. */
  boolean mostlyHitsUntil(LookupStats later) {
    long missed = later.misses - misses;
    long all = missed + later.hits - hits;
    return missed * 100.0 <= all * MAX_MISS_PERCENT;
  }
}
