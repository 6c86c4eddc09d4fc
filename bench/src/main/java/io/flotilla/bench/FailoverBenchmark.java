package io.flotilla.bench;

import io.flotilla.bench.load.Load;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures how long a shard is unavailable for writes after its leader is killed.
 *
 * <p>Clients write continuously to every shard. One client that writes only to the affected shard
 * measures the gap from SIGKILL to the first successful write. The node is then restarted, and the
 * next kill waits until the cluster is healthy.
 */
@Command(
    name = "failover",
    description =
        "Kill a leader (SIGKILL) under load and measure the time until writes to its"
            + " slots succeed.")
public final class FailoverBenchmark implements Callable<Integer> {
  private static final int SHARDS = 3;
  private static final int WRITERS = 12;
  private static final double MAX_MEDIAN_SECONDS = 0.4;
  private static final double MAX_WORST_SECONDS = 1.5;

  @Mixin private Options options = new Options();
  @Mixin private LocalReadsOption localReads = new LocalReadsOption();

  @Option(
      names = "--kills",
      paramLabel = "N",
      description = "Number of kills. Default: 50, or 3 with --quick.")
  private int kills;

  @Override
  public Integer call() {
    int count = kills > 0 ? kills : options.quick() ? 3 : 50;
    Report report = new Report("failover", options.flags());
    report.flag("kills", count);
    report.flag("writers", WRITERS);
    List<Double> gaps = new ArrayList<>();
    try (Workspace workspace = new Workspace();
        FlotillaTarget flotilla = FlotillaTarget.start(workspace, SHARDS)) {
      localReads.apply(flotilla, report);
      String[] keys =
          IntStream.range(0, SHARDS)
              .mapToObj(s -> keyOfSlot(flotilla.slotOf(s)))
              .toArray(String[]::new);
      List<Writer> writers = new ArrayList<>();
      try {
        for (int i = 0; i < WRITERS; i++) {
          writers.add(new Writer(flotilla, keys[i % SHARDS]));
        }
        writers.forEach(Writer::start);
        Workspace.pause(options.quick() ? Duration.ofSeconds(5) : Duration.ofSeconds(20));
        for (int kill = 0; kill < count; kill++) {
          flotilla.awaitHealthy();
          int shard = kill % SHARDS;
          double gap = kill(flotilla, shard, writers);
          gaps.add(gap);
          System.out.printf(
              Locale.ROOT,
              "kill %d: shard %d was unavailable for writes for %.3f s%n",
              kill + 1,
              shard,
              gap);
          ObjectNode node = report.row();
          node.put("kill", kill + 1);
          node.put("shard", shard);
          node.put("gap_seconds", gap);
          flotilla.up();
        }
      } finally {
        writers.forEach(Writer::stop);
      }
    }
    double median = Report.median(gaps);
    double worst = gaps.stream().mapToDouble(Double::doubleValue).max().orElse(Double.NaN);
    System.out.printf(
        Locale.ROOT,
        "%n%d kills: median %.3f s (at most %.1f: %s), worst %.3f s (at most %.1f: %s)%n",
        gaps.size(),
        median,
        MAX_MEDIAN_SECONDS,
        median <= MAX_MEDIAN_SECONDS ? "met" : "MISSED",
        worst,
        MAX_WORST_SECONDS,
        worst <= MAX_WORST_SECONDS ? "met" : "MISSED");
    ObjectNode node = report.row();
    node.put("median_seconds", median);
    node.put("worst_seconds", worst);
    report.write(options.results());
    return 0;
  }

  private static double kill(FlotillaTarget flotilla, int shard, List<Writer> writers) {
    ProcessHandle leader = flotilla.process(flotilla.leaderOf(shard));
    Writer probe = writers.get(shard);
    long at = System.nanoTime();
    leader.destroyForcibly();
    // Only a success that follows a failure sets this, so a reply from the killed leader cannot
    // count.
    Workspace.await(
        "shard " + shard + " accepts writes again",
        Duration.ofMinutes(2),
        () -> probe.recoveredAtNanos.get() > at);
    return (probe.recoveredAtNanos.get() - at) / 1e9;
  }

  /** Returns a key in the given slot, found by trying hash tags. */
  public static String keyOfSlot(int slot) {
    for (int i = 0; ; i++) {
      String tag = "{" + i + "}";
      if (HashSlot.of(Ascii.bytes(tag)) == slot) {
        return "bench" + tag;
      }
    }
  }

  /** A client that writes one key repeatedly and follows leader changes. */
  private static final class Writer {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final Duration PAUSE = Duration.ofMillis(2);

    private final FlotillaTarget flotilla;
    private final String key;
    private final String value = "x".repeat(Load.VALUE_BYTES);
    private final Thread thread;

    /** The nanoTime at which the last gap ended, that is, of the first success after a failure. */
    final AtomicLong recoveredAtNanos = new AtomicLong();

    private volatile boolean stopping;

    Writer(FlotillaTarget flotilla, String key) {
      this.flotilla = flotilla;
      this.key = key;
      thread = Thread.ofPlatform().daemon(true).name("writer").unstarted(this::run);
    }

    void start() {
      thread.start();
    }

    void stop() {
      stopping = true;
      try {
        thread.join(TIMEOUT.multipliedBy(2));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private void run() {
      int node = 0;
      boolean failed = true;
      @Nullable RespSocket connection = null;
      while (!stopping) {
        try {
          if (connection == null) {
            connection = new RespSocket(flotilla.clientPort(node), TIMEOUT);
          }
          String reply = connection.call("SET", key, value);
          if (reply.equals("+OK")) {
            if (failed) {
              recoveredAtNanos.set(System.nanoTime());
              failed = false;
            }
            continue;
          }
          failed = true;
          int next =
              reply.startsWith("-MOVED")
                  ? Integer.parseInt(reply.substring(reply.lastIndexOf(':') + 1))
                      - flotilla.clientPort(0)
                  : (node + 1) % flotilla.nodes();
          if (next != node) {
            close(connection);
            connection = null;
            node = next;
          }
        } catch (IOException e) {
          failed = true;
          close(connection);
          connection = null;
          node = (node + 1) % flotilla.nodes();
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(PAUSE.toMillis()));
      }
      close(connection);
    }

    private static void close(@Nullable RespSocket connection) {
      if (connection != null) {
        try {
          connection.close();
        } catch (IOException e) {
          System.err.println("bench: cannot close socket: " + e);
        }
      }
    }
  }
}
