package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Target;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/**
 * A redis-benchmark load of one command on one large value, or on keys in one slot. The data that a
 * run needs is written beforehand and is not measured.
 *
 * @param kind the command
 * @param pipeline the pipeline depth per connection
 */
public record CommandGroupLoad(Kind kind, int pipeline) {
  /** Number of members, fields or keys, chosen uniformly. */
  static final int MEMBERS = 100_000;

  private static final int CLIENTS = 50;
  private static final Duration TIMEOUT = Duration.ofMinutes(9);
  private static final String RANDOM_INT = "__rand_int__";
  private static final String VALUE = "x".repeat(Load.VALUE_BYTES);

  /** Members per SADD when filling the set. */
  private static final int FILL_BATCH_SIZE = 1000;

  /** The command to measure. */
  public enum Kind {
    LPUSH("LPUSH {b}list " + VALUE),
    LRANGE_100("LRANGE {b}hundred 0 99"),
    HSET("HSET {b}hash field:" + RANDOM_INT + " " + VALUE),
    SADD("SADD {b}set member:" + RANDOM_INT),
    SPOP("SPOP {b}pops"),
    ZADD("ZADD {b}zset " + RANDOM_INT + " member:" + RANDOM_INT),
    XADD("XADD {b}stream * field " + VALUE),
    MSET("MSET" + (" {b}key:" + RANDOM_INT + " " + VALUE).repeat(10));

    private final String line;

    Kind(String line) {
      this.line = line;
    }

    List<String> args() {
      return List.of(line.split(" ", -1));
    }
  }

  /** Prepares the data and runs the given number of requests. */
  public Sample run(Target target, long requests) {
    try (RespSocket connection = new RespSocket(target.port(), TIMEOUT)) {
      prepare(connection, requests);
    } catch (IOException e) {
      throw new BenchException(this + " could not be prepared on " + target.name() + ": " + e, e);
    }
    return run(target, kind.args(), pipeline, requests);
  }

  /** Sends one command, and throws if it fails. */
  public static void call(Target target, String... args) {
    try (RespSocket connection = new RespSocket(target.port(), TIMEOUT)) {
      execute(connection, args);
    } catch (IOException e) {
      throw new BenchException(args[0] + " failed on " + target.name() + ": " + e, e);
    }
  }

  /** Runs any command with the same number of clients as these loads. */
  public static Sample run(Target target, List<String> args, int pipeline, long requests) {
    List<String> line =
        new ArrayList<>(
            List.of(
                RedisPrograms.tool("redis-benchmark"),
                "-p",
                Integer.toString(target.port()),
                "-c",
                Integer.toString(CLIENTS),
                "-P",
                Integer.toString(pipeline),
                "-r",
                Integer.toString(MEMBERS),
                "-n",
                Long.toString(requests),
                "--csv"));
    line.addAll(args);
    return RedisBenchmark.parse(
        String.join(" ", args), Subprocesses.run(TIMEOUT, Path.of("."), line));
  }

  /**
   * Resets values that grow, so that every run starts from the same state. For SPOP, fills the set
   * with as many members as will be popped.
   */
  private void prepare(RespSocket connection, long requests) throws IOException {
    switch (kind) {
      case LPUSH, XADD -> execute(connection, "DEL", kind.args().get(1));
      case LRANGE_100 -> {
        execute(connection, "DEL", "{b}hundred");
        List<String> push = new ArrayList<>(List.of("RPUSH", "{b}hundred"));
        push.addAll(Collections.nCopies(100, VALUE));
        execute(connection, push.toArray(String[]::new));
      }
      case SPOP -> {
        execute(connection, "DEL", "{b}pops");
        for (long i = 0; i < requests; i += FILL_BATCH_SIZE) {
          List<String> add = new ArrayList<>(List.of("SADD", "{b}pops"));
          for (long member = i; member < Math.min(requests, i + FILL_BATCH_SIZE); member++) {
            add.add("member:" + member);
          }
          execute(connection, add.toArray(String[]::new));
        }
      }
      case HSET, SADD, ZADD, MSET -> {} // the size is the same after any number of runs
    }
  }

  private static void execute(RespSocket connection, String... args) throws IOException {
    String reply = connection.call(args);
    if (reply.startsWith("-")) {
      throw new BenchException(args[0] + " failed: " + reply);
    }
  }

  @Override
  public String toString() {
    return kind.name().toLowerCase(Locale.ROOT) + " c=" + CLIENTS + " P=" + pipeline;
  }
}
