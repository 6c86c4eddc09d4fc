package io.flotilla.bench;

import io.flotilla.bench.load.CommandGroupLoad;
import io.flotilla.bench.load.Load;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Measures a typical script (a rate limiter) on one three-node shard, and worst-case scripts. */
@Command(
    name = "scripts",
    description =
        "Compare a rate limiter script with SET and with redis-server (appendfsync"
            + " always), and measure how long runaway scripts stall a shard.")
final class ScriptsBenchmark implements Callable<Integer> {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** Requests in the first run, which calibrates the length of later runs. */
  private static final long FIRST_REQUESTS = 3_000;

  private static final int ROUNDS = 9;
  private static final String KEY = "hits:__rand_int__";
  private static final String LIMITER =
      "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end return n";

  /** A command, the server it runs on, and the rates measured so far. */
  private record Contender(String name, Target target, List<String> args, List<Double> rates) {
    Contender(String name, Target target, String... args) {
      this(name, target, List.of(args), new ArrayList<>());
    }

    /** Runs for about a second, based on the previous rate. */
    void run(int pipeline) {
      long requests = Math.max(FIRST_REQUESTS, rates.isEmpty() ? 0 : rates.getLast().longValue());
      rates.add(CommandGroupLoad.run(target, args, pipeline, requests).perSecond());
    }

    double median(int rounds) {
      return Report.median(rates.subList(Math.max(0, rates.size() - rounds), rates.size()));
    }
  }

  @Mixin private Options options = new Options();

  @Override
  public Integer call() throws IOException {
    Report report = new Report("scripts", options.flags());
    report.flag("rounds", rounds());
    try (Workspace workspace = new Workspace();
        Target aof = RedisTarget.aofAlways(workspace);
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, 1)) {
      flotilla.awaitHealthy();
      for (int pipeline : List.of(1, 16)) {
        limiter(flotilla, aof, pipeline, report);
      }
    }
    RunawayScripts.measure(report);
    report.write(options.results());
    return 0;
  }

  private int rounds() {
    return options.roundsOr(options.quick() ? 1 : ROUNDS);
  }

  private void limiter(Target flotilla, Target aof, int pipeline, Report report)
      throws IOException {
    Contender ours = new Contender("evalsha", flotilla, "EVALSHA", load(flotilla), "1", KEY, "600");
    Contender theirs = new Contender("evalsha", aof, "EVALSHA", load(aof), "1", KEY, "600");
    Contender set =
        new Contender("set", flotilla, "SET", "key:__rand_int__", "x".repeat(Load.VALUE_BYTES));
    List<Contender> all =
        List.of(
            ours, theirs, set, new Contender("fcall", flotilla, "FCALL", "hit", "1", KEY, "600"));
    long warm =
        System.nanoTime() + (pipeline == 1 ? options.warmUp() : options.rowWarmUp()).toNanos();
    while (System.nanoTime() < warm) {
      all.stream()
          .filter(each -> each.target().equals(flotilla))
          .forEach(each -> each.run(pipeline));
    }
    theirs.run(pipeline);
    int rounds = rounds();
    for (int round = 0; round < rounds; round++) {
      all.forEach(each -> each.run(pipeline));
    }
    String load = "P=" + pipeline + "_";
    all.forEach(each ->
        report.addResult(
            each.target().name(), load + each.name() + "_per_second", each.median(rounds)));
    report.addResult(
        flotilla.name(), load + "evalsha_over_redis", ours.median(rounds) / theirs.median(rounds));
    report.addResult(
        flotilla.name(), load + "evalsha_over_set", ours.median(rounds) / set.median(rounds));
  }

  /** Loads the rate limiter as a function and as a script. Returns the script's SHA1 digest. */
  private static String load(Target target) throws IOException {
    try (RespSocket connection = new RespSocket(target.port(), TIMEOUT)) {
      connection.call(
          "FUNCTION",
          "LOAD",
          "REPLACE",
          "#!lua name=limits\nredis.register_function('hit', function(KEYS, ARGV) "
              + LIMITER
              + " end)");
      return connection.call("SCRIPT", "LOAD", LIMITER);
    }
  }
}
