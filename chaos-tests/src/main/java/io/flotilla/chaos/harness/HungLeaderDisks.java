package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.ledger.IncrLedger;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.witness.Transcript;
import io.flotilla.chaos.workload.RawClient;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Measures how long writes pause when a leader's disk hangs.
 *
 * <p>Two clients of a follower write continuously. One abandons a write after a short timeout, and
 * shows when the shard serves again. The other waits for every reply, and checks its counter for
 * lost and doubled increments. The disk stays hung until both have resumed.
 */
final class HungLeaderDisks {
  private static final Duration SHORT_TIMEOUT = Duration.ofMillis(250);

  /** Longer than write.deadline-millis, so that the node's own error arrives first. */
  private static final Duration LONG_TIMEOUT = Duration.ofSeconds(15);

  /** The writes that each client must complete before the disk hangs, and again afterward. */
  private static final int WRITES_PER_PHASE = 50;

  private static final Duration PHASE_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration BACKOFF = Duration.ofMillis(20);

  private final NodeProcesses cluster;
  private final boolean plain;
  private final PrintStream out;
  private final IncrLedger ledger = new IncrLedger();
  private final List<Long> pausesMillis = new ArrayList<>();
  private final List<Long> waitsMillis = new ArrayList<>();

  /**
   * @param cluster a cluster with one shard and faulty disks
   */
  HungLeaderDisks(NodeProcesses cluster, boolean plain, PrintStream out) {
    this.cluster = cluster;
    this.plain = plain;
    this.out = out;
  }

  /** Returns whether writes resumed in every round, and none was lost or doubled. */
  boolean run(int rounds) {
    try {
      while (pausesMillis.size() < rounds) {
        round();
      }
    } catch (ConditionTimeoutException e) {
      out.printf("hung disk %d: %s%n", pausesMillis.size() + 1, e.getMessage());
      return false;
    }
    out.printf(
        "%d hung leader disks: writes resumed after %s; a client without a timeout paused for %s;"
            + " %d unknown outcomes, %d doubles, %d losses%n",
        rounds,
        summary(pausesMillis),
        summary(waitsMillis),
        ledger.errors(),
        ledger.doubles(),
        ledger.losses());
    return ledger.doubles() + ledger.losses() == 0;
  }

  /** A round in which leadership moves before the disk hangs does not count. */
  private void round() {
    int leader = leader();
    int follower = (leader + 1) % cluster.nodes();
    // An abandoned increment may take effect after later ones, so its counter is not checked.
    try (Writer retrying = new Writer(follower, SHORT_TIMEOUT, "retrying", new IncrLedger());
        Writer waiting = new Writer(follower, LONG_TIMEOUT, "waiting", ledger)) {
      awaitWrites(retrying, waiting);
      if (leader() != leader) {
        return;
      }
      retrying.longestGapMillis.set(0);
      waiting.longestGapMillis.set(0);
      cluster.faultyDisk(leader).hang();
      awaitWrites(retrying, waiting);
      pausesMillis.add(retrying.longestGapMillis.get());
      waitsMillis.add(waiting.longestGapMillis.get());
      out.printf(
          "hung disk %d: %s, writes resumed after %d ms (%d ms without a timeout)%n",
          pausesMillis.size(),
          Cluster.nameOf(leader),
          pausesMillis.getLast(),
          waitsMillis.getLast());
    } finally {
      cluster.faultyDisk(leader).heal();
    }
  }

  private int leader() {
    return Cluster.numberOf(cluster.awaitHealthy().getShards(0).getGroup().getLeaderName());
  }

  private static void awaitWrites(Writer one, Writer other) {
    one.writes.set(0);
    other.writes.set(0);
    Awaitility.await("writes succeed")
        .atMost(PHASE_TIMEOUT)
        .until(() -> Math.min(one.writes.get(), other.writes.get()) >= WRITES_PER_PHASE);
  }

  private static String summary(List<Long> millis) {
    List<Long> sorted = millis.stream().sorted().toList();
    return "%d ms (median) to %d ms".formatted(sorted.get(sorted.size() / 2), sorted.getLast());
  }

  /** Increments a counter until closed, and records the longest gap between acknowledgments. */
  private final class Writer implements AutoCloseable {
    private final AtomicLong writes = new AtomicLong();
    private final AtomicLong longestGapMillis = new AtomicLong();
    private final CompletableFuture<Void> running;
    private volatile boolean closed;

    Writer(int node, Duration timeout, String key, IncrLedger counter) {
      RawClient client =
          new RawClient(
              List.of((plain ? cluster.plainClients() : cluster.clients()).get(node)),
              plain ? OptionalInt.of(0) : OptionalInt.empty(),
              timeout,
              new Random(0),
              new Transcript());
      running =
          CompletableFuture.runAsync(() -> write(client, key, counter), Thread::startVirtualThread);
    }

    private void write(RawClient client, String key, IncrLedger counter) {
      try (client) {
        long lastNanos = System.nanoTime();
        while (!closed) {
          Completion<RespValue> completion = client.send("INCR", key);
          if (completion instanceof Completion.Ok<RespValue> ok
              && ok.result() instanceof RespValue.Number number) {
            long nowNanos = System.nanoTime();
            longestGapMillis.accumulateAndGet(
                TimeUnit.NANOSECONDS.toMillis(nowNanos - lastNanos), Math::max);
            lastNanos = nowNanos;
            counter.incremented(number.value());
            writes.incrementAndGet();
            continue;
          }
          if (!(completion instanceof Completion.Fail<RespValue>)) {
            counter.failed();
          }
          LockSupport.parkNanos(BACKOFF.toNanos());
        }
      }
    }

    @Override
    public void close() {
      closed = true;
      running.join();
    }
  }
}
