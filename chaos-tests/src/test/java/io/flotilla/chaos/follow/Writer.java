package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import redis.clients.jedis.exceptions.JedisDataException;

/** Writes to a standalone source until it refuses writes. Most commands are not idempotent. */
final class Writer implements AutoCloseable {
  /** The prefix of keys that expire while they are copied and compared. */
  static final String SHORT_LIVED = "brief:";

  private static final List<String> COMMANDS =
      List.of(
          "APPEND string:# x",
          "DEL string:#",
          "MSET string:# a string:# b",
          "PEXPIRE string:# 99999999",
          "RPUSH list:# #",
          "RPOPLPUSH list:# list:#",
          "SORT list:# LIMIT 0 5 STORE list:#",
          "SADD set:# #",
          "SPOP set:#",
          "SUNIONSTORE set:# set:# set:#",
          "ZINCRBY zset:# 1 #",
          "ZUNIONSTORE union:# 2 zset:# zset:#",
          "HINCRBY hash:# # 1",
          "XADD stream MAXLEN 50 * f #",
          "XREADGROUP GROUP group c# COUNT 1 STREAMS stream >",
          "SET " + SHORT_LIVED + "## v PX 1#");

  private static final Pattern PLACEHOLDER = Pattern.compile("#");

  private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();
  private final Random random = new Random(TestSeed.get());
  private final List<String> commands = new ArrayList<>(COMMANDS);
  private final AtomicLong increments = new AtomicLong();
  private final boolean ignoresErrors;
  private final Client client;
  private final Future<?> task;

  Writer(Source source) {
    this(source.port, source::supports, false);
  }

  /** Writes to a plain port, also while that fails over. It sets no TTLs of hash fields. */
  Writer(int plainPort) {
    this(plainPort, "FUNCTION"::equals, true);
  }

  private Writer(int port, Predicate<String> supports, boolean ignoresErrors) {
    this.ignoresErrors = ignoresErrors;
    client = new Client(port);
    client.call("XGROUP CREATE stream group 0 MKSTREAM");
    if (supports.test("FUNCTION")) { // Older versions cannot refuse a script's writes.
      commands.add("EVAL redis.call('incr','undeclared:#');redis.call('incr','other:#') 0");
    }
    if (supports.test("HSETEX")) {
      commands.add("HSETEX " + SHORT_LIVED + "hash:# PX 1#0 FIELDS 1 # v");
    }
    commands.forEach(this::write);
    task =
        executor.scheduleWithFixedDelay(
            () -> write(commands.get(random.nextInt(commands.size()))),
            0,
            1,
            TimeUnit.MILLISECONDS);
  }

  private void write(String template) {
    try {
      client.call(PLACEHOLDER.matcher(template).replaceAll(match -> "" + random.nextInt(50)));
      client.call("INCR counter");
      increments.incrementAndGet();
    } catch (JedisDataException e) {
      if (!ignoresErrors) {
        throw e;
      }
    }
  }

  /** Waits for some more acknowledged writes. */
  void awaitProgress() {
    long before = increments.get();
    Awaitility.await("writes succeed").until(() -> increments.get() > before + 50);
  }

  /** Waits for the refusal, and returns how many increments of "counter" were acknowledged. */
  long awaitRefusal() {
    Awaitility.await("a write fails").until(task::isDone);
    assertThat(task.exceptionNow()).hasMessageContaining("NOREPLICAS");
    return increments.get();
  }

  @Override
  public void close() {
    task.cancel(false);
    executor.close();
    client.close();
  }
}
