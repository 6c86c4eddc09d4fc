package io.flotilla.bench;

import io.flotilla.bench.server.InProcessShard;
import io.flotilla.statemachine.apply.ShardStateMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.function.IntFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures how long a shard loop stalls while a snapshot or CHECK walks a large key. Runs in
 * process. Reports the start, the longest step, and a write to the key before the walk reaches it.
 */
@Command(
    name = "walk",
    description = "Measure the longest shard loop stall while a snapshot walks large keys.")
final class SnapshotStallBenchmark implements Callable<Integer> {

  /** Unmeasured walks that warm up the JIT compiler. */
  private static final int WARM_UP_ROUNDS = 10;

  @Mixin private Options options = new Options();

  @Option(
      names = "--budget",
      paramLabel = "BYTES",
      description =
          "Maximum bytes encoded per step. Default: ${DEFAULT-VALUE}, the same as in a node.",
      defaultValue = "65536")
  private int budget = 65536;

  /** Timings of one walk, in nanoseconds. */
  private record WalkTimings(long begin, long longestStep, long write, long total, int steps) {}

  @Override
  public Integer call() {
    Report report = new Report("walk", options.flags());
    List<List<String>> table = new ArrayList<>();
    table.add(
        List.of(
            "shard", "walk", "begin ms", "longest step ms", "first write ms", "whole ms", "steps"));
    measure(report, table, "1 M keys of 64 bytes", keys());
    measure(
        report,
        table,
        "hash of 1 M fields",
        command(1_000_000, "HSET h", i -> "f:" + i + " v" + i));
    measure(
        report,
        table,
        "sorted set of 1 M members",
        command(1_000_000, "ZADD h", i -> i + " m:" + i));
    measure(report, table, "set of 1 M members", command(1_000_000, "SADD h", i -> "m:" + i));
    measure(report, table, "list of 1 M elements", command(1_000_000, "RPUSH h", i -> "e:" + i));
    measure(report, table, "stream of 1 M entries, all pending", stream());
    measure(report, table, "string of 100 MB", string(false));
    measure(report, table, "string of 100 MB, in place", string(true));
    Report.print(table);
    report.write(options.results());
    return 0;
  }

  private List<String> keys() {
    List<String> commands = new ArrayList<>();
    String value = "x".repeat(64);
    for (int i = 0; i < 1_000_000; i++) {
      commands.add("SET key:" + i + " " + value);
    }
    commands.add("HSET h f v");
    return commands;
  }

  private static List<String> command(int elements, String prefix, IntFunction<String> element) {
    List<String> commands = new ArrayList<>();
    for (int i = 0; i < elements; ) {
      StringBuilder line = new StringBuilder(prefix);
      for (int end = i + 1000; i < end; i++) {
        line.append(' ').append(element.apply(i));
      }
      commands.add(line.toString());
    }
    return commands;
  }

  private static List<String> stream() {
    List<String> commands = new ArrayList<>();
    for (int i = 0; i < 1_000_000; i++) {
      commands.add("XADD h * field value:" + i);
    }
    commands.add("XGROUP CREATE h g 0");
    commands.add("XREADGROUP GROUP g c STREAMS h >");
    return commands;
  }

  private static List<String> string(boolean inPlace) {
    return List.of(
        "SET h " + "x".repeat(100_000_000), inPlace ? "SETRANGE h 50 y" : "EXPIRE h 1000000");
  }

  private void measure(
      Report report, List<List<String>> table, String name, List<String> commands) {
    InProcessShard shard = new InProcessShard();
    commands.forEach(line -> shard.run(InProcessShard.arguments(line)));
    for (boolean check : new boolean[] {false, true}) {
      List<WalkTimings> walks = new ArrayList<>();
      for (int round = 0; round < WARM_UP_ROUNDS + 2 * options.rounds() + 1; round++) {
        WalkTimings timings = walk(shard, check);
        if (round >= WARM_UP_ROUNDS) {
          walks.add(timings);
        }
      }
      double begin = median(walks.stream().map(WalkTimings::begin).toList());
      double step = median(walks.stream().map(WalkTimings::longestStep).toList());
      double write = median(walks.stream().map(WalkTimings::write).toList());
      double total = median(walks.stream().map(WalkTimings::total).toList());
      String walk = check ? "check" : "snapshot";
      table.add(
          List.of(
              name,
              walk,
              millis(begin),
              millis(step),
              millis(write),
              millis(total),
              "" + walks.getLast().steps));
      ObjectNode node = report.row();
      node.put("shard", name).put("walk", walk);
      node.put("begin_millis", begin).put("longest_step_millis", step);
      node.put("first_write_millis", write).put("whole_millis", total);
    }
  }

  private WalkTimings walk(InProcessShard shard, boolean check) {
    ShardStateMachine machine = shard.machine();
    long[] bytes = {0};
    long began = System.nanoTime();
    if (check) {
      shard.beginCheck();
    } else {
      machine.beginSnapshot(chunk -> bytes[0] += chunk.length);
    }
    final long begun = System.nanoTime();
    shard.run(InProcessShard.arguments("EXPIRE h " + (1_000_000 + shard.index())));
    final long written = System.nanoTime();
    long longest = 0;
    int steps = 0;
    boolean more = true;
    while (more) {
      long from = System.nanoTime();
      more = machine.step(budget);
      longest = Math.max(longest, System.nanoTime() - from);
      steps++;
    }
    return new WalkTimings(
        begun - began, longest, written - begun, System.nanoTime() - began, steps);
  }

  private static double median(List<Long> nanos) {
    return Report.median(nanos.stream().map(n -> n / 1e6).toList());
  }

  private static String millis(double millis) {
    return String.format(Locale.ROOT, "%.2f", millis);
  }
}
