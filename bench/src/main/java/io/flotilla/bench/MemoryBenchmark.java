package io.flotilla.bench;

import io.flotilla.bench.load.DataSet;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Compares memory per key or element with redis-server. Each data set is written with the same
 * commands to a fresh server of each kind.
 *
 * <p>Reports three numbers per element:
 *
 * <ul>
 *   <li><i>grown</i>: resident memory after the load minus before. A JVM keeps freed heap for
 *       reuse, so it is configured to keep none (MinHeapFreeRatio 0, MaxHeapFreeRatio 0) and runs a
 *       full GC before and after. One-time costs such as compiled code, buffers and the log cache
 *       are paid up front by running the same load, FLUSHALL and a snapshot. Redis is measured
 *       fresh, with no preparation.
 *   <li><i>resident</i>: total resident memory after the load, including the empty server's
 *       footprint.
 *   <li><i>live</i>: bytes of live heap objects after the load minus before, from the class
 *       histogram. For Redis, the change in used_memory.
 * </ul>
 *
 * <p>The cluster has one node and one shard. As in Redis, each additional replica costs the same
 * again. The growth is also measured on three new nodes with default settings and no forced GC.
 */
@Command(
    name = "memory",
    description = "Compare resident memory per key and per element with redis-server.")
final class MemoryBenchmark implements Callable<Integer> {
  private static final double MAX_RATIO = 1.0;

  /**
   * An empty node's memory varies by this much between samples, because the log caches up to two 20
   * MB segments of varying fill. Smaller growth is noise.
   */
  private static final long NOISE_BYTES = 40_000_000;

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static final Duration AFTER_LOAD = Duration.ofSeconds(15);

  /** Time for the kernel to reclaim memory that a process has released. */
  private static final Duration SETTLE = Duration.ofSeconds(2);

  /**
   * By default a node's heap starts at 64 MB and never shrinks below that. Most of it is unused
   * without data, which would hide the growth.
   */
  private static final String SMALLEST_HEAP =
      "-Xms8m -XX:MinHeapFreeRatio=0 -XX:MaxHeapFreeRatio=0";

  private static final int TOP_CLASSES = 12;

  @Mixin private Options options = new Options();

  @Option(
      names = "--only",
      paramLabel = "DATA",
      description =
          "Measure only this data set (${COMPLETION-CANDIDATES}). Repeatable. Default: all.")
  private Set<DataSet> only = EnumSet.noneOf(DataSet.class);

  @Option(names = "--histogram", description = "Print a class histogram of the live heap.")
  private boolean histogram;

  /** A sample of a server's memory use. */
  private record Memory(long residentBytes, long liveBytes) {}

  /** Memory use before and after a load. */
  private record Growth(Memory before, Memory after, int elements) {
    double grown() {
      return (double) (after.residentBytes - before.residentBytes) / elements;
    }

    double resident() {
      return (double) after.residentBytes / elements;
    }

    double live() {
      return (double) (after.liveBytes - before.liveBytes) / elements;
    }
  }

  @Override
  public Integer call() {
    Report report = new Report("memory", options.flags());
    List<List<String>> table = new ArrayList<>();
    table.add(
        List.of(
            "bytes per element",
            "Redis: grown",
            "used",
            "resident",
            "Flotilla: grown",
            "live",
            "resident",
            "ratio grown",
            "live/used",
            "resident"));
    List<String> missed = new ArrayList<>();
    List<String> unresolved = new ArrayList<>();
    for (DataSet data : DataSet.values()) {
      if (!only.isEmpty() && !only.contains(data)) {
        continue;
      }
      int elements = data.elements(options.quick());
      Growth redis = redis(data, elements);
      ObjectNode row = report.row();
      Growth flotilla = flotilla(data, elements, row);
      row.put("data", data.description());
      row.put("elements", elements);
      put(row, "redis", redis);
      put(row, "flotilla", flotilla);
      double ratio = flotilla.grown() / redis.grown();
      System.out.println(data.description() + ": " + Report.ratio(ratio));
      row.put("grown_ratio", ratio);
      double byDefault = (double) growthWithDefaults(data, elements) / elements;
      System.out.println("  with default settings: " + Report.ratio(byDefault / redis.grown()));
      row.put("flotilla_default_grown_bytes_per_element", byDefault);
      row.put("default_grown_ratio", byDefault / redis.grown());
      row.put("live_to_used_ratio", flotilla.live() / redis.live());
      row.put("resident_ratio", flotilla.resident() / redis.resident());
      if (redis.grown() * elements < NOISE_BYTES || flotilla.grown() <= 0) {
        unresolved.add(data.description());
      } else if (ratio > MAX_RATIO) {
        missed.add(data.description());
      }
      table.add(
          List.of(
              data.description(),
              bytes(redis.grown()),
              bytes(redis.live()),
              bytes(redis.resident()),
              bytes(flotilla.grown()),
              bytes(flotilla.live()),
              bytes(flotilla.resident()),
              Report.ratio(ratio),
              Report.ratio(flotilla.live() / redis.live()),
              Report.ratio(flotilla.resident() / redis.resident())));
    }
    Report.print(table);
    System.out.printf(
        Locale.ROOT,
        "Memory growth no higher than Redis: %s%n",
        missed.isEmpty() ? "met" : "MISSED for " + String.join(", ", missed));
    if (!unresolved.isEmpty()) {
      System.out.println("Too small to distinguish from noise: " + String.join(", ", unresolved));
    }
    report.write(options.results());
    return 0;
  }

  private static String bytes(double bytes) {
    return String.format(Locale.ROOT, "%.1f", bytes);
  }

  private static void put(ObjectNode row, String prefix, Growth growth) {
    row.put(prefix + "_grown_bytes_per_element", growth.grown());
    row.put(prefix + "_live_bytes_per_element", growth.live());
    row.put(prefix + "_resident_bytes_per_element", growth.resident());
    row.put(prefix + "_resident_bytes_before", growth.before.residentBytes);
    row.put(prefix + "_resident_bytes_after", growth.after.residentBytes);
  }

  // ---------------------------------------------------------------- redis

  private static Growth redis(DataSet data, int elements) {
    try (Workspace workspace = new Workspace();
        RedisTarget redis = RedisTarget.noPersistence(workspace)) {
      Memory before = memoryOf(redis);
      data.fill(redis.port(), elements);
      Workspace.pause(SETTLE);
      return new Growth(before, memoryOf(redis), elements);
    }
  }

  private static Memory memoryOf(RedisTarget redis) {
    String info =
        Subprocesses.run(
            TIMEOUT,
            Path.of("."),
            List.of(
                RedisPrograms.tool("redis-cli"),
                "-p",
                Integer.toString(redis.port()),
                "INFO",
                "memory"));
    for (String line : info.lines().toList()) {
      if (line.startsWith("used_memory:")) {
        return new Memory(
            ProcessStats.residentBytes(redis.processes().getFirst()),
            Long.parseLong(line.substring("used_memory:".length()).strip()));
      }
    }
    throw new BenchException("no used_memory in INFO from redis-server: " + info);
  }

  // ---------------------------------------------------------------- flotilla

  /** Returns the largest growth in resident memory among three new nodes, as top would show it. */
  private static long growthWithDefaults(DataSet data, int elements) {
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1)) {
      List<ProcessHandle> nodes = flotilla.processes();
      long[] before = nodes.stream().mapToLong(ProcessStats::residentBytes).toArray();
      data.fill(flotilla.port(), elements);
      Workspace.pause(AFTER_LOAD);
      long largest = 0;
      for (int i = 0; i < before.length; i++) {
        largest = Math.max(largest, ProcessStats.residentBytes(nodes.get(i)) - before[i]);
      }
      return largest;
    }
  }

  private Growth flotilla(DataSet data, int elements, ObjectNode row) {
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla =
            FlotillaTarget.startSingleNode(workspace, 1, SMALLEST_HEAP, null)) {
      ProcessHandle node = flotilla.process(0);
      data.fill(flotilla.port(), elements);
      flush(flotilla.port());
      quiesce(flotilla);
      Memory before = memoryOf(node, null);
      data.fill(flotilla.port(), elements);
      quiesce(flotilla);
      Memory after = memoryOf(node, row.putArray("classes"));
      return new Growth(before, after, elements);
    }
  }

  /**
   * Takes two snapshots. A running snapshot retains data deleted since it started, and the first
   * request may join one that started before the last write.
   */
  private static void quiesce(FlotillaTarget flotilla) {
    flotilla.snapshot();
    flotilla.snapshot();
  }

  private static void flush(int port) {
    try (RespSocket connection = new RespSocket(port, TIMEOUT)) {
      String reply = connection.call("FLUSHALL");
      if (!reply.equals("+OK")) {
        throw new BenchException("FLUSHALL failed: " + reply);
      }
    } catch (IOException e) {
      throw new BenchException("FLUSHALL: " + e, e);
    }
  }

  /** Runs a full GC, waits for free memory to be returned to the OS, and takes a sample. */
  private Memory memoryOf(ProcessHandle node, @Nullable ArrayNode classes) {
    jcmd(node, "GC.run");
    jcmd(node, "GC.run"); // the first GC may miss objects allocated as it started
    Workspace.pause(SETTLE);
    long resident = ProcessStats.residentBytes(node);
    List<String> lines = jcmd(node, "GC.class_histogram").lines().toList();
    long live = -1;
    int shown = 0;
    for (String line : lines) {
      String[] cells = line.strip().split("\\s+", -1);
      if (cells[0].equals("Total")) {
        live = Long.parseLong(cells[2]);
      } else if (classes != null
          && cells.length > 3 // jcmd first prints the PID, formatted like a row number
          && cells[0].matches("\\d+:")
          && shown++ < TOP_CLASSES) {
        classes.add(cells[3] + " " + cells[1] + " " + cells[2]);
        if (histogram) {
          System.out.println(line);
        }
      }
    }
    if (live < 0) {
      throw new BenchException("no total in the class histogram of process " + node.pid());
    }
    return new Memory(resident, live);
  }

  private static String jcmd(ProcessHandle node, String... args) {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(),
                Long.toString(node.pid())));
    command.addAll(List.of(args));
    return Subprocesses.run(TIMEOUT, Path.of("."), command);
  }
}
