package io.flotilla.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Clients of a cache: they read keys whose popularity follows Zipf's law, and write back what they
 * miss.
 */
final class CacheLoad {
  static final int CLIENTS = 16;
  static final int PIPELINE = 16;
  static final int VALUE_BYTES = 400;

  /** The skew of the Yahoo! Cloud Serving Benchmark. */
  private static final double EXPONENT = 0.99;

  private static final Duration PATIENCE = Duration.ofMinutes(1);
  private static final String VALUE = "x".repeat(VALUE_BYTES);

  /** What a run has seen. */
  record Outcome(double hitPercent, double readsPerSecond) {}

  /** For each key, the popularity of all up to it. */
  private final double[] cumulative;

  CacheLoad(int keys) {
    cumulative = new double[keys];
    Arrays.setAll(cumulative, rank -> Math.pow(rank + 1, -EXPONENT));
    Arrays.parallelPrefix(cumulative, Double::sum);
  }

  /** Reads about so many keys; the same ones for the same seed. */
  Outcome run(int port, int reads, long seed) throws InterruptedException {
    int turns = reads / CLIENTS / PIPELINE;
    SplittableRandom seeds = new SplittableRandom(seed);
    List<Callable<Long>> clients = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      SplittableRandom random = seeds.split();
      clients.add(() -> hitsOfClient(port, turns, random));
    }
    long began = System.nanoTime();
    long hits = 0;
    try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
      for (Future<Long> each : threads.invokeAll(clients)) {
        hits += each.get();
      }
    } catch (ExecutionException e) {
      throw new BenchException("a client of the cache failed: " + e.getCause(), e);
    }
    double done = (double) turns * CLIENTS * PIPELINE;
    return new Outcome(100 * hits / done, done * 1e9 / (System.nanoTime() - began));
  }

  private long hitsOfClient(int port, int turns, SplittableRandom random) throws IOException {
    long hits = 0;
    String[] keys = new String[PIPELINE];
    try (RespConnection connection = new RespConnection(port, PATIENCE)) {
      for (int turn = 0; turn < turns; turn++) {
        Arrays.setAll(keys, i -> key(random));
        hits += readThrough(connection, keys);
      }
    }
    return hits;
  }

  private static int readThrough(RespConnection connection, String[] keys) throws IOException {
    for (String key : keys) {
      connection.write("GET", key);
    }
    connection.flush();
    int hits = 0;
    for (String key : keys) {
      String reply = connection.read();
      if (reply.equals(VALUE)) {
        hits++;
      } else {
        expect("$-1", reply);
        connection.write("SET", key, VALUE);
      }
    }
    connection.flush();
    for (int i = hits; i < keys.length; i++) {
      expect("+OK", connection.read());
    }
    return hits;
  }

  static void expect(String expected, String reply) {
    if (!reply.equals(expected)) {
      throw new BenchException("the cache answered " + reply);
    }
  }

  private String key(SplittableRandom random) {
    int place =
        Arrays.binarySearch(cumulative, random.nextDouble(cumulative[cumulative.length - 1]));
    return "key:" + (place < 0 ? -1 - place : place);
  }
}
