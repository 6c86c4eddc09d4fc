package io.flotilla.chaos.ledger;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.number;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * Clients that write continuously while a test injects faults, and record the outcomes in a {@link
 * Ledger}.
 *
 * <p>Each client is a thread with its own {@link SlotClient} and one command in flight at a time.
 * The keys are few and spread over the slots, so every shard is written to constantly. A pair is a
 * counter and a list in one slot, updated together in MULTI: the count must always equal the list's
 * length.
 */
public final class LoadGenerator implements AutoCloseable {
  private static final int CLIENTS = 6;
  private static final int LISTS = 9;
  private static final int COUNTERS = 9;
  private static final int PAIRS = 6;
  private static final int REGISTERS_PER_CLIENT = 4;

  /** Time limit for one command, including redirects and retries. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Leaves CPU time for the nodes: this tests correctness, not speed. */
  private static final Duration THINK_TIME = Duration.ofMillis(1);

  private final List<InetSocketAddress> nodes;
  private final String run;
  private final long seed;
  private final Ledger ledger = new Ledger();
  private final List<Thread> threads = new ArrayList<>();
  private final AtomicReference<@Nullable Throwable> clientFailure = new AtomicReference<>();
  private volatile boolean stopping;

  private LoadGenerator(List<InetSocketAddress> nodes, long seed) {
    this.nodes = List.copyOf(nodes);
    this.seed = seed;
    this.run = Long.toHexString(seed);
  }

  /** Starts writing. The seed, which is printed, determines the writes but not their timing. */
  public static LoadGenerator start(List<InetSocketAddress> nodes, long seed) {
    System.out.println("Load generator: seed " + seed);
    LoadGenerator generator = new LoadGenerator(nodes, seed);
    for (int client = 0; client < CLIENTS; client++) {
      int id = client;
      generator.threads.add(
          Thread.ofPlatform().name("loader-" + id).daemon(true).start(() -> generator.run(id)));
    }
    return generator;
  }

  private void run(int client) {
    Random random = new Random(seed + client);
    long[] versions = new long[REGISTERS_PER_CLIENT];
    long sequence = 0;
    try (SlotClient redis = new SlotClient(nodes, TIMEOUT, random)) {
      while (!stopping) {
        sequence++;
        String value = client + "-" + sequence;
        int roll = random.nextInt(100);
        if (roll < 25) {
          push(redis, key("list", random.nextInt(LISTS)), value);
        } else if (roll < 45) {
          increment(redis, key("counter", random.nextInt(COUNTERS)));
        } else if (roll < 60) {
          writePair(redis, random.nextInt(PAIRS), value);
        } else if (roll < 65) {
          readPair(redis, random.nextInt(PAIRS));
        } else {
          int register = random.nextInt(REGISTERS_PER_CLIENT);
          String key = key("register", client * REGISTERS_PER_CLIENT + register);
          if (roll < 80) {
            set(redis, key, ++versions[register]);
          } else {
            get(redis, key);
          }
        }
        LockSupport.parkNanos(THINK_TIME.toNanos());
      }
    } catch (RuntimeException | Error e) {
      clientFailure.compareAndSet(null, e);
    }
  }

  private String key(String type, int number) {
    return run + ":" + type + ":" + number;
  }

  private String pairCounter(int pair) {
    return "{" + run + ":pair:" + pair + "}:n";
  }

  private String pairList(int pair) {
    return "{" + run + ":pair:" + pair + "}:l";
  }

  private void push(SlotClient redis, String key, String value) {
    switch (redis.send("RPUSH", key, value)) {
      case Outcome.Done d -> ledger.pushed(key, value, number(d.reply()));
      case Outcome.NotDone n -> ledger.pushFailed(key, value);
      case Outcome.Unknown u -> ledger.pushUnknown(key, value);
    }
  }

  private void increment(SlotClient redis, String key) {
    switch (redis.send("INCR", key)) {
      case Outcome.Done d -> ledger.incremented(key, number(d.reply()));
      case Outcome.NotDone n -> ledger.incrementFailed(key);
      case Outcome.Unknown u -> ledger.incrementUnknown(key);
    }
  }

  private void writePair(SlotClient redis, int pair, String value) {
    String counter = pairCounter(pair);
    String list = pairList(pair);
    switch (redis.sendInTransaction(
        List.of(new String[] {"INCR", counter}, new String[] {"RPUSH", list, value}))) {
      case Outcome.Done d -> {
        List<RespValue> replies = elements(d.reply());
        long count = number(replies.get(0));
        long length = number(replies.get(1));
        if (count != length) {
          ledger.violation(
              "pair " + pair + ": counter is " + count + " but list length is " + length);
        }
        ledger.incremented(counter, count);
        ledger.pushed(list, value, length);
      }
      case Outcome.NotDone n -> {
        ledger.incrementFailed(counter);
        ledger.pushFailed(list, value);
      }
      case Outcome.Unknown u -> {
        ledger.incrementUnknown(counter);
        ledger.pushUnknown(list, value);
      }
    }
  }

  private void readPair(SlotClient redis, int pair) {
    if (redis.sendInTransaction(
            List.of(new String[] {"GET", pairCounter(pair)}, new String[] {"LLEN", pairList(pair)}))
        instanceof Outcome.Done done) {
      List<RespValue> replies = elements(done.reply());
      long count = numberIn(replies.get(0));
      long length = number(replies.get(1));
      if (count != length) {
        ledger.violation("pair " + pair + ": read counter " + count + " but list length " + length);
      }
    }
  }

  private void set(SlotClient redis, String key, long version) {
    switch (redis.send("SET", key, Long.toString(version))) {
      case Outcome.Done d -> {
        if (!text(d.reply()).equals("OK")) {
          ledger.violation("SET returned " + d.reply());
        }
        ledger.set(key, version);
      }
      case Outcome.NotDone n -> ledger.setFailed(key);
      case Outcome.Unknown u -> ledger.setUnknown(key, version);
    }
  }

  private void get(SlotClient redis, String key) {
    if (redis.send("GET", key) instanceof Outcome.Done done) {
      ledger.read(key, numberIn(done.reply()));
    }
  }

  private static long numberIn(RespValue value) {
    return value instanceof RespValue.Null ? 0 : Long.parseLong(text(value));
  }

  /**
   * Waits until every key, and therefore every shard, has been written to again. For clients, that
   * is what it means for the cluster to serve.
   */
  public void awaitProgress(Duration timeout) {
    Map<String, Long> before = ledger.okByKey();
    int keys = LISTS + COUNTERS + 2 * PAIRS + CLIENTS * REGISTERS_PER_CLIENT;
    Awaitility.await("every key is written to again")
        .atMost(timeout)
        .pollInterval(Duration.ofMillis(50))
        .until(() -> {
          throwClientFailure();
          Map<String, Long> now = ledger.okByKey();
          return now.size() == keys
              && now.entrySet().stream()
                  .allMatch(e -> e.getValue() > before.getOrDefault(e.getKey(), 0L));
        });
  }

  private void throwClientFailure() {
    Throwable thrown = clientFailure.get();
    if (thrown != null) {
      throw new AssertionError("a load generator client failed", thrown);
    }
  }

  /** Returns a one-line summary of the outcomes so far. */
  public String summary() {
    Ledger.Totals totals = ledger.totals();
    return totals.ok()
        + " acknowledged, "
        + totals.failed()
        + " failed, "
        + totals.unknown()
        + " unknown (seed "
        + seed
        + ")";
  }

  /** Returns the number of acknowledged commands so far. */
  public long acknowledged() {
    return ledger.totals().ok();
  }

  /** Stops writing and waits for in-flight commands to complete. */
  public void stop() {
    stopping = true;
    for (Thread thread : threads) {
      try {
        thread.join(TestTimeouts.WAIT);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new AssertionError("interrupted while stopping clients", e);
      }
      if (thread.isAlive()) {
        throw new AssertionError(thread + " did not stop");
      }
    }
    throwClientFailure();
  }

  /** Reads all keys back and returns every violation. Call after writing has stopped. */
  public List<String> violations() {
    try (SlotClient redis = new SlotClient(nodes, TIMEOUT, new Random(seed))) {
      for (String key : ledger.listKeys()) {
        ledger.checkList(
            key,
            elements(requireReply(redis, "LRANGE", key, "0", "-1")).stream()
                .map(RespValue::text)
                .collect(Collectors.toList()));
      }
      for (String key : ledger.counterKeys()) {
        ledger.checkCounter(key, numberIn(requireReply(redis, "GET", key)));
      }
      for (String key : ledger.registerKeys()) {
        ledger.checkRegister(key, numberIn(requireReply(redis, "GET", key)));
      }
      for (int pair = 0; pair < PAIRS; pair++) {
        readPair(redis, pair);
      }
    }
    return ledger.violations();
  }

  private static RespValue requireReply(SlotClient redis, String... command) {
    return switch (redis.send(command)) {
      case Outcome.Done done -> done.reply();
      case Outcome.NotDone n ->
          throw new AssertionError(command[0] + " was rejected: " + n.reason());
      case Outcome.Unknown u ->
          throw new AssertionError(command[0] + " has an unknown outcome: " + u.reason());
    };
  }

  @Override
  public void close() {
    stopping = true;
  }
}
