package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Workspace;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.node.ObjectNode;

/**
 * Compares the CPU time of Flotilla's Lua engine with Redis's, on scripts that call no commands.
 */
@Command(name = "lua", description = "Compare the CPU time of Lua scripts with redis-server.")
final class LuaBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final int ROUNDS = 15;
  private static final int QUICK_ROUNDS = 3;

  /** A script and the maximum allowed ratio of Flotilla's CPU time to Redis's. */
  private record Script(String name, double maxRatio, String text) {}

  private static final List<Script> SCRIPTS =
      List.of(
          new Script("additions", 3, "local s = 0 for i = 1, 10000000 do s = s + i end return s"),
          new Script(
              "function calls",
              3,
              "local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end"
                  + " return fib(30)"),
          new Script(
              "fields",
              3,
              "local p = {x = 1, y = 2} for i = 1, 3000000 do p.x = p.x + p.y end return p.x"),
          new Script(
              "table insert and sort",
              1,
              "local t, x = {}, 42 for i = 1, 100000 do x = x * 16807 % 2147483647"
                  + " table.insert(t, x) end table.sort(t) return t[1]"),
          new Script(
              "string building",
              1,
              "local t = {} for i = 1, 200000 do t[#t + 1] = 'item' .. i .. ',' end"
                  + " return #table.concat(t)"),
          new Script(
              "patterns",
              1,
              "local n = 0 for i = 1, 50000 do"
                  + " n = n + #string.match('key' .. i .. '=value', '(%w+)=%w+') end return n"));

  @Mixin private Options options = new Options();

  @Override
  public Integer call() {
    Report report = new Report("lua", options.flags());
    report.flag("rounds", rounds());
    List<List<String>> table = new ArrayList<>();
    table.add(List.of("script", "ours, ms", "redis-server, ms", "ratio", "at most", "ns a step"));
    try (Workspace workspace = new Workspace();
        RedisTarget redis = RedisTarget.noPersistence(workspace)) {
      for (Script script : SCRIPTS) {
        table.add(measure(script, redis, report.row()));
      }
    }
    Report.print(table);
    report.write(options.results());
    return 0;
  }

  private int rounds() {
    return options.roundsOr(options.quick() ? QUICK_ROUNDS : ROUNDS);
  }

  private List<String> measure(Script script, RedisTarget redis, ObjectNode row) {
    LuaEngine engine = new LuaEngine(List.of());
    FunctionCode code =
        engine.compile("script", script.text().getBytes(StandardCharsets.ISO_8859_1));
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    double ours = Double.MAX_VALUE;
    double theirs = Double.MAX_VALUE;
    long steps = 0;
    for (int i = 0; i < rounds(); i++) {
      Budget budget = new Budget(Long.MAX_VALUE / 2, 1L << 30);
      long startNanos = threads.getCurrentThreadCpuTime();
      Interpreter call = engine.start(budget, new NoCommands());
      call.run(call.load(code));
      ours = Math.min(ours, (threads.getCurrentThreadCpuTime() - startNanos) / 1e6);
      steps = budget.stepsUsed();
      theirs = Math.min(theirs, redisMillis(redis, script.text()));
    }
    double nanosPerStep = ours * 1e6 / steps;
    row.put("script", script.name());
    row.put("ours_millis", ours);
    row.put("redis_millis", theirs);
    row.put("step_nanos", nanosPerStep);
    return List.of(
        script.name(),
        Report.millis(ours),
        Report.millis(theirs),
        Report.ratio(ours / theirs),
        Report.ratio(script.maxRatio()),
        String.format(Locale.ROOT, "%.1f", nanosPerStep));
  }

  /** Runs the script several times, because the kernel reports process CPU time in 10 ms units. */
  private static double redisMillis(RedisTarget redis, String script) {
    int times = 10;
    ProcessHandle server = redis.processes().getFirst();
    double before = ProcessStats.cpuSeconds(server);
    try (RespSocket connection = new RespSocket(redis.port(), TIMEOUT)) {
      for (int i = 0; i < times; i++) {
        connection.call("EVAL", script, "0");
      }
    } catch (IOException e) {
      throw new BenchException("no reply to EVAL from redis-server: " + e, e);
    }
    return (ProcessStats.cpuSeconds(server) - before) * 1000 / times;
  }

  /** A host that supports no commands. */
  private static final class NoCommands implements Host {
    private final DeterministicRandom random = new DeterministicRandom(1);

    @Override
    public Reply call(byte[][] arguments) {
      throw new IllegalStateException("benchmark scripts must not call commands");
    }

    @Override
    public DeterministicRandom random() {
      return random;
    }
  }
}
