package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.testing.redis.RespSocket;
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

/** Cache-aside clients that read keys with a Zipf distribution and write each key they miss. */
public final class CacheLoad {
  public static final int CLIENTS = 16;
  public static final int PIPELINE = 16;
  public static final int VALUE_BYTES = 400;

  /** The skew of the Yahoo! Cloud Serving Benchmark. */
  private static final double EXPONENT = 0.99;

  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final String VALUE = "x".repeat(VALUE_BYTES);

  /** Result of a run. */
  public record Outcome(double hitPercent, double readsPerSecond) {}

  /** Cumulative popularity by key rank. */
  private final double[] cumulative;

  public CacheLoad(int keys) {
    cumulative = new double[keys];
    Arrays.setAll(cumulative, rank -> Math.pow(rank + 1, -EXPONENT));
    Arrays.parallelPrefix(cumulative, Double::sum);
  }

  /** Performs approximately {@code reads} reads. The same seed reads the same keys. */
  public Outcome run(int port, int reads, long seed) throws InterruptedException {
    int batches = reads / CLIENTS / PIPELINE;
    SplittableRandom seeds = new SplittableRandom(seed);
    List<Callable<Long>> clients = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      SplittableRandom random = seeds.split();
      clients.add(() -> hitsOfClient(port, batches, random));
    }
    long startNanos = System.nanoTime();
    long hits = 0;
    try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
      for (Future<Long> each : threads.invokeAll(clients)) {
        hits += each.get();
      }
    } catch (ExecutionException e) {
      throw new BenchException("cache client failed: " + e.getCause(), e);
    }
    double done = (double) batches * CLIENTS * PIPELINE;
    return new Outcome(100 * hits / done, done * 1e9 / (System.nanoTime() - startNanos));
  }

  private long hitsOfClient(int port, int batches, SplittableRandom random) throws IOException {
    long hits = 0;
    String[] keys = new String[PIPELINE];
    try (RespSocket connection = new RespSocket(port, TIMEOUT)) {
      for (int batch = 0; batch < batches; batch++) {
        Arrays.setAll(keys, i -> key(random));
        hits += readThrough(connection, keys);
      }
    }
    return hits;
  }

  private static int readThrough(RespSocket connection, String[] keys) throws IOException {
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

  public static void expect(String expected, String reply) {
    if (!reply.equals(expected)) {
      throw new BenchException("unexpected reply from the cache: " + reply);
    }
  }

  private String key(SplittableRandom random) {
    int index =
        Arrays.binarySearch(cumulative, random.nextDouble(cumulative[cumulative.length - 1]));
    return "key:" + (index < 0 ? -1 - index : index);
  }
}
