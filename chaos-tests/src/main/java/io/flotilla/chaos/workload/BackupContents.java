package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;

import io.flotilla.chaos.check.PointInTimeChecker;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Adds numbers to sets on all shards, for {@link PointInTimeChecker}, and reads backup files
 * through a real Redis. Thread-safe.
 */
final class BackupContents {
  /** The name of the file that Redis loads. */
  static final String FILE = "dump.rdb";

  /** Enough keys for each of five shards to get some. */
  private static final int ACTIVE_KEYS = 16;

  private static final int USES_PER_KEY = 100;
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  private final RotatingKeys keys;
  private final AtomicInteger numbers = new AtomicInteger();
  private final History<Integer, Long> history;

  /**
   * The content of a file.
   *
   * @param violations those that the other workloads have found
   */
  record Loaded(BitSet numbers, List<String> violations) {}

  BackupContents(String prefix, AtomicInteger processes) {
    this.keys = new RotatingKeys(prefix, ACTIVE_KEYS, USES_PER_KEY);
    this.history = new History<>(processes);
  }

  void addNumber(ClientWorker worker) {
    int number = numbers.incrementAndGet();
    String key = keys.next(worker.random());
    worker.perform(
        history,
        number,
        () -> worker.client().send("SADD", key, Integer.toString(number)),
        RespValue::number);
  }

  /** Loads the file in this directory, which has all writes from before this time. */
  Loaded load(Path directory, ClientWorker worker, List<Workload> checkers, long sinceNanos)
      throws IOException {
    try (RedisProcess redis = RedisProcess.start(directory);
        RespConnection restored = RespConnection.open("127.0.0.1", redis.port(), TIMEOUT)) {
      return read(restored, worker, checkers, sinceNanos);
    }
  }

  /** Reads a server that has all writes from before this time. */
  Loaded read(RespConnection server, ClientWorker worker, List<Workload> checkers, long sinceNanos)
      throws IOException {
    List<String> violations = new ArrayList<>();
    for (Workload workload : checkers) {
      violations.addAll(workload.checkBackup(server, sinceNanos));
    }
    return new Loaded(numbersIn(server, worker.client().plainDatabase().orElse(0)), violations);
  }

  private BitSet numbersIn(RespConnection restored, int database) throws IOException {
    BitSet found = new BitSet();
    restored.call("SELECT", Integer.toString(database));
    for (RespValue key : elements(restored.call("KEYS", keys.prefix() + ":*"))) {
      for (RespValue member : elements(restored.call("SMEMBERS", RespValue.text(key)))) {
        found.set(Integer.parseInt(RespValue.text(member)));
      }
    }
    return found;
  }

  List<Operation<Integer, Long>> operations() {
    return history.operations();
  }
}
