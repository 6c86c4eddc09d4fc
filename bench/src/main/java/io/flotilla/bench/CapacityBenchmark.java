package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Fills one node with three shards until it refuses writes, and writes the same values to
 * redis-server. Both are measured at their peak, without a forced collection.
 */
@Command(
    name = "capacity",
    description = "Compare the data and resident memory of a full node with redis-server.")
final class CapacityBenchmark implements Callable<Integer> {
  /** The chart's default: 60% of 2 GiB. */
  private static final int HEAP_MIB = 1228;

  private static final int QUICK_HEAP_MIB = 256;
  private static final int SHARDS = 3;
  private static final int MIB = 1 << 20;
  private static final int PIPELINE_BYTES = 4 * MIB;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  /** A node may refuse writes until it has measured its heap, so only this many refusals count. */
  private static final int REFUSALS = 20;

  private static final Duration REFUSAL_PAUSE = Duration.ofMillis(500);

  @Mixin private Options options = new Options();

  @Option(
      names = "--value-bytes",
      paramLabel = "LIST",
      split = ",",
      description = "Value sizes. Default: 10 KiB and 1 MiB.")
  private List<Integer> sizes = List.of(10 << 10, MIB);

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description = "Also measure this source tree or unpacked distribution.")
  private @Nullable Path against;

  @Override
  public Integer call() throws IOException {
    Report report = new Report("capacity", options.flags());
    for (int size : sizes) {
      measure("flotilla", null, size, report.row());
      if (against != null) {
        measure("other", FlotillaTarget.launcherIn(against), size, report.row());
      }
    }
    report.printRows(
        "target",
        "value_bytes",
        "data_mib",
        "resident_mib",
        "redis_resident_mib",
        "resident_of_redis");
    report.write(options.results());
    return 0;
  }

  private void measure(String name, @Nullable Path launcher, int size, ObjectNode row)
      throws IOException {
    String heap = "-Xmx" + (options.quick() ? QUICK_HEAP_MIB : HEAP_MIB) + "m";
    long values;
    long resident;
    try (Workspace workspace = new Workspace();
        FlotillaTarget node = FlotillaTarget.startSingleNode(workspace, SHARDS, heap, launcher)) {
      values = fill(node, size, Long.MAX_VALUE);
      resident = ProcessStats.peakResidentBytes(node.process(0));
    }
    try (Workspace workspace = new Workspace();
        RedisTarget redis = RedisTarget.noPersistence(workspace)) {
      var unused = fill(redis, size, values);
      long redisResident = ProcessStats.peakResidentBytes(redis.processes().getFirst());
      row.put("target", name)
          .put("value_bytes", size)
          .put("data_mib", values * size / MIB)
          .put("resident_mib", resident / MIB)
          .put("redis_resident_mib", redisResident / MIB)
          .put("resident_of_redis", (double) resident / redisResident);
    }
  }

  /** Returns how many values the server has stored. */
  private static long fill(Target target, int size, long maxValues) throws IOException {
    byte[] value = new byte[size];
    new Random(size).nextBytes(value);
    long stored = 0;
    try (RespSocket connection = new RespSocket(target.port(), TIMEOUT)) {
      for (int key = 0, refusals = 0; stored < maxValues && refusals < REFUSALS; ) {
        long count = Math.min(Math.max(1, PIPELINE_BYTES / size), maxValues - stored);
        for (int i = 0; i < count; i++) {
          connection.write(new byte[][] {ascii("SET"), ascii(Load.key(key++)), value});
        }
        connection.flush();
        long accepted = readAccepted(connection, count);
        stored += accepted;
        refusals = accepted > 0 ? 0 : refusals + 1;
        if (accepted == 0) {
          Workspace.pause(REFUSAL_PAUSE);
        }
      }
    }
    return stored;
  }

  private static long readAccepted(RespSocket connection, long replies) throws IOException {
    long accepted = 0;
    for (int i = 0; i < replies; i++) {
      String reply = connection.read();
      if (reply.equals("+OK")) {
        accepted++;
      } else if (!reply.startsWith("-OOM") && !reply.startsWith("-TRYAGAIN")) {
        throw new BenchException("SET failed: " + reply);
      }
    }
    return accepted;
  }

  private static byte[] ascii(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }
}
