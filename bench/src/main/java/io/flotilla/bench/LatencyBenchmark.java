package io.flotilla.bench;

import io.flotilla.bench.load.KeyLoad;
import io.flotilla.bench.load.LatencyLoad;
import io.flotilla.bench.load.LoadStats;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.DelayRelay;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RedisReplicaSet;
import io.flotilla.bench.server.StolenTime;
import io.flotilla.bench.server.Workspace;
import io.flotilla.node.training.RepeatedRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures latency against offered load, with a delay between the nodes and none to the clients.
 * All targets stay up, and get the same arrivals in alternating rounds.
 */
@Command(
    name = "latency",
    description = {
      "Measure p50, p99 and p99.9 under random arrivals, with a round trip between the nodes.",
      "The peer is a Redis master with two replicas behind the same delay, and WAITAOF for one"
          + " replica after each SET. Its GETs contact no replica, so they are not linearizable."
          + " FLOTILLA_REDIS_SERVER selects the program, which must be Redis 7.2 or later.",
      "Rows have names such as 'leader SET lone' and 'follower GET 1000/s c=50'. MIXED is half SET"
          + " and half GET on one connection. Redis has no rows for writes on one connection,"
          + " where WAITAOF can block for a second."
    })
final class LatencyBenchmark implements Callable<Integer> {
  private static final int MAX_ROUND_TRIP_MILLIS = 200;
  private static final int MAX_RATE = 1_000_000;

  /** Bounds a round whose target cannot sustain the offered rate. */
  private static final Duration DRAIN_TIME = Duration.ofSeconds(2);

  /** Light loads alone would take minutes to get the request path compiled. */
  private static final int WARM_UP_RATE = 5000;

  private static final Duration WARM_UP_STEP = Duration.ofMillis(500);

  @Mixin private Options options = new Options();
  @Mixin private LocalReadsOption localReads = new LocalReadsOption();
  @Mixin private LoadFilter only = new LoadFilter();

  @Option(
      names = "--delay",
      paramLabel = "MS",
      description = "Round trip between nodes, in milliseconds. Default: ${DEFAULT-VALUE}.")
  private double roundTripMillis = 10;

  @Option(
      names = "--rates",
      paramLabel = "LIST",
      split = ",",
      description = "Offered requests per second. Default: 1000,5000,20000, or 1000 with --quick.")
  private List<Integer> givenRates = List.of();

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description = "Also measure another build: a source tree or an unpacked distribution.")
  private @Nullable Path other;

  @Option(names = "--no-redis", description = "Do not measure Redis.")
  private boolean noRedis;

  @Option(
      names = "--read-followers",
      description =
          "Read every node before each round, so that followers hold leases for up to 5 s.")
  private boolean readsFollowers;

  private List<Integer> readPorts = List.of();
  private final Map<String, Double> medians = new HashMap<>();

  /** A target, whose ports are those of its current leader and, except for Redis, a follower. */
  private record Server(String name, Supplier<List<Integer>> ports, boolean isRedis) {
    int port(LatencyRow row) {
      return ports.get().get(row.atFollower() ? 1 : 0);
    }

    LoadStats run(LatencyRow row, Duration duration, long seed) {
      return new LatencyLoad(row.traffic(), isRedis, seed).run(port(row), duration, DRAIN_TIME);
    }
  }

  @Override
  public Integer call() {
    List<LatencyRow> rows = rows();
    Path otherLauncher = other == null ? null : FlotillaTarget.launcherIn(other);
    Path redisProgram = noRedis ? null : RedisPrograms.server();
    Report report = new Report("latency", flags(redisProgram));
    try (Workspace workspace = new Workspace();
        DelayRelay relay = new DelayRelay(Duration.ofNanos(Math.round(roundTripMillis * 1e6)));
        RedisReplicaSet redis =
            redisProgram == null ? null : startRedis(workspace, redisProgram, relay);
        FlotillaTarget theirs =
            otherLauncher == null
                ? null
                : FlotillaTarget.startDelayed(workspace, "other", otherLauncher, relay);
        FlotillaTarget ours = FlotillaTarget.startDelayed(workspace, "flotilla", null, relay)) {
      List<Server> servers =
          new ArrayList<>(List.of(new Server("flotilla", ours::leaderAndFollowerPorts, false)));
      if (theirs != null) {
        servers.add(new Server("other", theirs::leaderAndFollowerPorts, false));
      }
      if (redis != null) {
        servers.add(new Server("redis", redis::ports, true));
      }
      localReads.apply(ours, report);
      if (readsFollowers) {
        readPorts = IntStream.range(0, ours.nodes()).mapToObj(ours::plainPort).toList();
      }
      servers.forEach(LatencyBenchmark::fill);
      warmUp(servers, LatencyRow.all(List.of(WARM_UP_RATE), roundTripMillis), options.warmUp());
      report.flag(
          "measured round trip, ms", Report.ratio(relay.measureRoundTrip().toNanos() / 1e6));
      rows.forEach(row -> compare(row, servers, report));
    }
    report.printRows(
        "load",
        "target",
        "per_second",
        "p50_millis",
        "p99_millis",
        "p999_millis",
        "p50_round_trips",
        "p50_of_lone",
        "p99_of_other",
        "errors");
    report.write(options.results());
    return 0;
  }

  private List<LatencyRow> rows() {
    if (!(roundTripMillis >= 0 && roundTripMillis <= MAX_ROUND_TRIP_MILLIS)) {
      throw new BenchException(
          "--delay must be from 0 to " + MAX_ROUND_TRIP_MILLIS + " ms, not " + roundTripMillis);
    }
    if (givenRates.stream().anyMatch(rate -> rate < 1 || rate > MAX_RATE)) {
      throw new BenchException("--rates must be from 1 to " + MAX_RATE + ", not " + givenRates);
    }
    List<Integer> defaults = options.quick() ? List.of(1000) : List.of(1000, 5000, 20_000);
    return only.apply(
        LatencyRow.all(givenRates.isEmpty() ? defaults : givenRates, roundTripMillis));
  }

  private Map<String, String> flags(@Nullable Path redisProgram) {
    Map<String, String> flags = options.flags();
    flags.put("seconds of warm-up of each row", Double.toString(rowWarmUp().toMillis() / 1e3));
    flags.put("followers are read", Boolean.toString(readsFollowers));
    flags.put("round trip, ms", Double.toString(roundTripMillis));
    if (other != null) {
      flags.put("other", other.toString());
    }
    if (redisProgram != null) {
      flags.put("peer", RedisPrograms.versionLine());
    }
    return flags;
  }

  private Duration rowWarmUp() {
    return options.rowWarmUpOr(Duration.ofSeconds(options.quick() ? 0 : 2));
  }

  private static RedisReplicaSet startRedis(Workspace workspace, Path program, DelayRelay relay) {
    RedisReplicaSet redis = new RedisReplicaSet(workspace, program, 3, relay::to);
    try {
      redis.call("WAITAOF", "0", "0", "0"); // Fails if the command is unknown.
      return redis;
    } catch (BenchException e) {
      redis.close();
      throw new BenchException(
          e.getMessage() + "; set FLOTILLA_REDIS_SERVER to Redis 7.2 or later, or use --no-redis",
          e);
    }
  }

  private static void readOnce(int port) {
    try {
      RepeatedRequest.of(1, "GET key").run(port, Duration.ZERO);
    } catch (IOException e) {
      throw new BenchException("cannot read at port " + port + ": " + e.getMessage(), e);
    }
  }

  private static void fill(Server server) {
    LoadStats stats = new KeyLoad(server.ports().get(), 0, LatencyLoad.KEYS, false).fill();
    if (stats.errorCount() > 0) {
      throw new BenchException("cannot write the keys to " + server.name() + ": " + stats.errors());
    }
  }

  /** Alternates between the builds, because an idle node shrinks its heap. */
  private static void warmUp(List<Server> servers, List<LatencyRow> rows, Duration each) {
    for (int step = 0; step < each.dividedBy(WARM_UP_STEP); step++) {
      for (Server server : servers) {
        if (!server.isRedis()) {
          server.run(rows.get(step % rows.size()), WARM_UP_STEP, -1L - step);
        }
      }
    }
  }

  private void compare(LatencyRow row, List<Server> servers, Report report) {
    warmUp(servers, List.of(row), rowWarmUp());
    List<Measurement> measurements =
        servers.stream()
            .filter(server -> !server.isRedis() || row.appliesToRedis())
            .map(server -> new Measurement(row, server))
            .toList();
    for (int round = 0; round < options.rounds(); round++) {
      for (Measurement each : round % 2 == 0 ? measurements : measurements.reversed()) {
        each.addRound(round);
      }
    }
    List<ObjectNode> results =
        measurements.stream().map(each -> each.writeTo(report.row())).toList();
    if (other != null) {
      ObjectNode ours = results.getFirst();
      ours.put(
          "p99_of_other",
          ours.path("p99_millis").asDouble() / results.get(1).path("p99_millis").asDouble());
    }
  }

  /** The rounds of one row on one target. */
  private final class Measurement {
    private final LatencyRow row;
    private final Server server;
    private final Rounds rounds = new Rounds();
    private final Map<String, Long> errors = new TreeMap<>();

    Measurement(LatencyRow row, Server server) {
      this.row = row;
      this.server = server;
    }

    void addRound(long seed) {
      readPorts.forEach(LatencyBenchmark::readOnce);
      int port = server.port(row);
      StolenTime before = StolenTime.now();
      LoadStats stats = server.run(row, options.measure(), seed);
      rounds.add("per_second", stats.perSecond());
      rounds.add("p50_millis", stats.percentileMillis(50));
      rounds.add("p99_millis", stats.percentileMillis(99));
      rounds.add("p999_millis", stats.percentileMillis(99.9));
      rounds.add("max_millis", stats.slowestMillis());
      rounds.add("longest_send_delay_millis", stats.sendDelayMillis());
      rounds.add("stolen_percent", before.percentUntil(StolenTime.now()));
      stats.errors().forEach((message, count) -> errors.merge(message, count, Long::sum));
      if (server.port(row) != port) {
        errors.merge("the leader changed during a round", 1L, Long::sum);
      }
    }

    ObjectNode writeTo(ObjectNode json) {
      json.put("load", row.toString()).put("target", server.name());
      json.put("offered_per_second", row.traffic().perSecond());
      rounds.writeTo(json);
      double median = json.path("p50_millis").asDouble();
      if (roundTripMillis > 0) {
        json.put("p50_round_trips", median / roundTripMillis);
      }
      medians.put(server.name() + row, median);
      Double lone = medians.get(server.name() + row.lone());
      if (lone != null) {
        json.put("p50_of_lone", median / lone);
      }
      json.put("errors", errors.values().stream().mapToLong(Long::longValue).sum());
      errors.forEach(json.putObject("error_messages")::put);
      System.out.printf(
          "%s, %s: p50 %s ms%s%n",
          row, server.name(), Report.millis(median), errors.isEmpty() ? "" : ", errors " + errors);
      return json;
    }
  }
}
