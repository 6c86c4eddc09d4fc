package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Measures the CPU time for which a non-terminating script stalls a shard. Each script runs on a
 * fresh state machine.
 */
final class RunawayScripts {
  private static final Pattern STEPS = Pattern.compile("may run for (\\d+) steps");
  private static final String SORTED_SET =
      "for i = 1, 10000 do redis.call('ZADD', 'z', i * 7919 % 10007, i) end";

  /** A script's setup code and the body of its infinite loop. */
  private record Runaway(String name, String setup, String loop) {}

  private static final List<Runaway> ALL =
      List.of(
          new Runaway("empty loop", "", ""),
          new Runaway("pcall and error", "", "pcall(error)"),
          new Runaway("coroutines", "", "coroutine.wrap(function() end)()"),
          new Runaway("tables", "", "local t = {{}, {}, a = 1}"),
          new Runaway("numbers as text", "", "local s = i / 7 .. ''"),
          new Runaway("powers", "", "local x = math.sin(i ^ 9.1) % 1e-9"),
          new Runaway("pattern", "local s = ('a'):rep(5000)", "s:find('.-.-.-.-b')"),
          new Runaway("cjson", "local t = {1.5, 'a', {b = 2}}", "cjson.decode(cjson.encode(t))"),
          new Runaway("loadstring", "", "loadstring('return 1')"),
          new Runaway("SET", "", "redis.call('SET', i % 1e6, i)"),
          new Runaway("INCRBYFLOAT", "", "redis.call('INCRBYFLOAT', 'f', '0.1')"),
          new Runaway("SORT", SORTED_SET, "redis.call('SORT', 'z', 'LIMIT', 0, 1)"),
          new Runaway("ZUNIONSTORE", SORTED_SET, "redis.call('ZUNIONSTORE', 'y', 1, 'z')"),
          new Runaway(
              "LPOS",
              "for i = 1, 10000 do redis.call('RPUSH', 'l', i) end",
              "redis.call('LPOS', 'l', 'x')"),
          new Runaway(
              "ZSCAN", SORTED_SET, "redis.call('ZSCAN', 'z', 0, 'MATCH', 'x*', 'COUNT', 10000)"));

  private RunawayScripts() {}

  /** Reports each script's stall, then the worst stall and the worst time per step. */
  static void measure(Report report) {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    double longestNanos = 0;
    double maxStepNanos = 0;
    for (Runaway runaway : ALL) {
      ShardStateMachine machine = machine();
      long startNanos = threads.getCurrentThreadCpuTime();
      long steps = run(machine, runaway);
      double nanos = threads.getCurrentThreadCpuTime() - startNanos;
      report.addResult(runaway.name(), "stall_millis", nanos / 1e6);
      longestNanos = Math.max(longestNanos, nanos);
      maxStepNanos = Math.max(maxStepNanos, nanos / steps);
    }
    report.addResult("worst", "stall_millis", longestNanos / 1e6);
    report.addResult("worst", "step_nanos", maxStepNanos);
  }

  private static ShardStateMachine machine() {
    ShardStateMachine machine =
        new ShardStateMachine(new CommandTable(CommandGroups.ALL), 1, check -> {});
    machine.apply(1, 1, new LogEntry.Genesis(1, new SipHash(1, 2)));
    machine.apply(
        1, 2, new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    machine.apply(1, 3, new LogEntry.Raise(1, FeatureLevel.NEWEST));
    return machine;
  }

  /** Runs the script until its budget is exhausted and returns the budget in steps. */
  private static long run(ShardStateMachine machine, Runaway runaway) {
    String script = runaway.setup() + " for i = 1, 1 / 0 do " + runaway.loop() + " end";
    BatchItem eval =
        new BatchItem.Single(
            new byte[][] {Ascii.bytes("EVAL"), Ascii.bytes(script), Ascii.bytes("0")});
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, 1);
    Reply reply =
        machine.apply(1, machine.appliedIndex() + 1, new LogEntry.Batch(id, 1, List.of(eval)))[0];
    Matcher steps = STEPS.matcher(reply.toString());
    if (!steps.find()) {
      throw new BenchException(runaway.name() + " did not exhaust its step budget: " + reply);
    }
    return Long.parseLong(steps.group(1));
  }
}
