package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.ledger.IncrLedger;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.witness.Transcript;
import io.flotilla.chaos.workload.RawClient;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalInt;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * Measures what plain clients see when a leader dies and their own node survives.
 *
 * <p>In each round, clients of all nodes but the leader increment their own counters without
 * retrying, and the leader is killed. The round's pause is the longest time that any INCR took. The
 * node is then restarted. A counter is used in every round, so a loss shows even if it comes later.
 */
final class LeaderKills {
  private static final int CLIENTS = 8;

  /** The replies that each client must get before the kill, and again after it. */
  private static final int REPLIES_PER_PHASE = 50;

  /** Longer than write.deadline-millis, so that the node's own error arrives first. */
  private static final Duration CLIENT_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration PHASE_TIMEOUT = Duration.ofSeconds(90);
  private static final Duration BACKOFF = Duration.ofMillis(80);

  private final Cluster cluster;
  private final PrintStream out;
  private final List<IncrLedger> ledgers = Stream.generate(IncrLedger::new).limit(CLIENTS).toList();
  private final List<Duration> pauses = new ArrayList<>();
  private volatile boolean roundEnded;

  LeaderKills(Cluster cluster, PrintStream out) {
    this.cluster = cluster;
    this.out = out;
  }

  /**
   * Runs the rounds on a cluster with one shard, and prints the totals.
   *
   * @return whether no client saw an error, a double or a loss
   */
  boolean run(int kills) {
    while (pauses.size() < kills) {
      round();
    }
    return report();
  }

  /** A round in which leadership moves before the kill does not count. */
  private void round() {
    int leader = leader();
    List<InetSocketAddress> survivors = new ArrayList<>(cluster.plainClients());
    survivors.remove(leader);
    roundEnded = false;
    List<Client> clients = new ArrayList<>();
    List<CompletableFuture<Void>> running = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      Client client =
          new Client(survivors.get(i % survivors.size()), "ledger:" + i, ledgers.get(i));
      clients.add(client);
      running.add(CompletableFuture.runAsync(client, Thread::startVirtualThread));
    }
    boolean isStillLeader;
    try {
      awaitReplies(clients);
      isStillLeader = leader() == leader;
      if (isStillLeader) {
        clients.forEach(client -> client.longestNanos.set(0));
        cluster.kill(leader);
        awaitReplies(clients);
      }
    } finally {
      roundEnded = true;
      running.forEach(CompletableFuture::join);
    }
    if (isStillLeader) {
      pauses.add(
          Duration.ofNanos(clients.stream().mapToLong(c -> c.longestNanos.get()).max().orElse(0)));
      out.printf(
          "kill %d: %s, pause %d ms%n",
          pauses.size(), Cluster.nameOf(leader), pauses.getLast().toMillis());
      cluster.start(leader);
    }
  }

  private int leader() {
    return Cluster.numberOf(cluster.awaitHealthy().getShards(0).getGroup().getLeaderName());
  }

  private static void awaitReplies(List<Client> clients) {
    clients.forEach(client -> client.replies.set(0));
    Awaitility.await("every client gets replies")
        .atMost(PHASE_TIMEOUT)
        .until(() -> clients.stream().allMatch(c -> c.replies.get() >= REPLIES_PER_PHASE));
  }

  private boolean report() {
    List<Duration> sorted = pauses.stream().sorted().toList();
    long errors = total(IncrLedger::errors);
    long doubles = total(IncrLedger::doubles);
    long losses = total(IncrLedger::losses);
    out.printf(
        Locale.ROOT,
        "%d leader kills, %d increments: %d errors, %d doubles, %d losses;"
            + " median pause %.2f s, longest %.2f s%n",
        sorted.size(),
        total(IncrLedger::increments),
        errors,
        doubles,
        losses,
        sorted.get(sorted.size() / 2).toMillis() / 1000.0,
        sorted.getLast().toMillis() / 1000.0);
    return errors + doubles + losses == 0;
  }

  private long total(ToLongFunction<IncrLedger> count) {
    return ledgers.stream().mapToLong(count).sum();
  }

  /** One connection for one round. It always has an INCR in flight. */
  private final class Client implements Runnable {
    private final InetSocketAddress node;
    private final String key;
    private final IncrLedger ledger;
    private final AtomicLong replies = new AtomicLong();
    private final AtomicLong longestNanos = new AtomicLong();

    Client(InetSocketAddress node, String key, IncrLedger ledger) {
      this.node = node;
      this.key = key;
      this.ledger = ledger;
    }

    @Override
    public void run() {
      try (RawClient client =
          new RawClient(
              List.of(node), OptionalInt.of(0), CLIENT_TIMEOUT, new Random(0), new Transcript())) {
        while (!roundEnded) {
          increment(client);
        }
      }
    }

    private void increment(RawClient client) {
      long startNanos = System.nanoTime();
      Completion<RespValue> completion = client.send("INCR", key);
      longestNanos.accumulateAndGet(System.nanoTime() - startNanos, Math::max);
      if (completion instanceof Completion.Ok<RespValue> ok
          && ok.result() instanceof RespValue.Number number) {
        ledger.incremented(number.value());
        replies.incrementAndGet();
      } else {
        ledger.failed();
        out.println("error at port " + node.getPort() + ": " + completion);
        LockSupport.parkNanos(BACKOFF.toNanos());
      }
    }
  }
}
