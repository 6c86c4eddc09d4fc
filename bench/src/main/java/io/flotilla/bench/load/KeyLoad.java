package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Selector;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;

/**
 * Load generator for millions of numbered keys at ports that serve all slots. Unlike {@link
 * PipelineLoad}, it counts errors and continues. It runs on the caller's thread and creates no
 * objects for a successful request, so that its own garbage collector adds no latency.
 */
public final class KeyLoad {
  /** The requests per second of an open loop. */
  public static final int OPEN_LOOP_RATE = 5000;

  private static final int CONNECTIONS = 50;
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int FILL_PIPELINE = 64;

  /**
   * A fill stops after this many errors, because the dataset does not fit or the server is down.
   */
  private static final int MAX_FILL_ERRORS = 100_000;

  /** Gives each load other keys than the previous one. */
  private static final SplittableRandom SEEDS = new SplittableRandom(42);

  private final SplittableRandom random = SEEDS.split();
  private final List<Integer> ports;
  private final long firstKey;
  private final long endKey;
  private final boolean keysExist;
  private long startNanos;
  private long nextKey;
  private long nextDueNanos;
  private int nextConnection;

  /**
   * Creates a load on the keys from {@code firstKey} up to but excluding {@code endKey}.
   *
   * @param ports the port to use, followed by those to fail over to
   * @param keysExist whether a read that finds no value is an error
   */
  public KeyLoad(List<Integer> ports, long firstKey, long endKey, boolean keysExist) {
    this.ports = List.copyOf(ports);
    this.firstKey = firstKey;
    this.endKey = endKey;
    this.keysExist = keysExist;
  }

  /** Creates each key once. */
  public LoadStats fill() {
    nextKey = firstKey;
    return run((connections, stats, now) -> {
      for (LoadConnection connection : connections) {
        if (connection.isIdle() && nextKey < endKey) {
          long sentNanos = System.nanoTime();
          for (int i = 0; i < FILL_PIPELINE && nextKey < endKey; i++) {
            NumberedKeys.set(connection.startRequest(sentNanos), nextKey++, random);
          }
          connection.flush();
        }
      }
      return nextKey < endKey && stats.errorCount() < MAX_FILL_ERRORS;
    });
  }

  /** Keeps one pipeline of requests for random keys open on each connection. */
  public LoadStats closedLoop(int writePercent, int pipeline, Duration duration) {
    return run((connections, stats, now) -> {
      for (LoadConnection connection : connections) {
        if (connection.isIdle()) {
          long sentNanos = System.nanoTime();
          for (int i = 0; i < pipeline; i++) {
            appendRandom(connection.startRequest(sentNanos), writePercent);
          }
          connection.flush();
        }
      }
      return now - startNanos < duration.toNanos();
    });
  }

  /** Runs {@link #openLoop(BooleanSupplier)} for a fixed time. */
  public LoadStats openLoop(Duration duration) {
    return openLoop(() -> System.nanoTime() - startNanos >= duration.toNanos());
  }

  /**
   * Sends as many reads as writes, with Poisson arrivals, whether or not replies arrive. Latency
   * counts from the scheduled time, which avoids coordinated omission. It includes up to a
   * millisecond of delay, the selector's resolution.
   */
  public LoadStats openLoop(BooleanSupplier done) {
    return run((connections, stats, now) -> {
      while (nextDueNanos - now <= 0) {
        nextConnection = (nextConnection + 1) % CONNECTIONS;
        stats.recordSend(nextDueNanos, now);
        appendRandom(connections[nextConnection].startRequest(nextDueNanos), 50);
        connections[nextConnection].flush();
        nextDueNanos += (long) (random.nextExponential() * 1e9 / OPEN_LOOP_RATE);
      }
      return !done.getAsBoolean();
    });
  }

  private void appendRandom(ByteBuffer out, int writePercent) {
    long key = random.nextLong(firstKey, endKey);
    if (random.nextInt(100) < writePercent) {
      NumberedKeys.set(out, key, random);
    } else {
      NumberedKeys.get(out, key);
    }
  }

  private interface Sender {
    /** Sends the requests that are due, and returns whether more will follow. */
    boolean send(LoadConnection[] connections, LoadStats stats, long nowNanos);
  }

  private LoadStats run(Sender sender) {
    try (Selector selector = Selector.open()) {
      LoadStats stats = new LoadStats();
      LoadConnection[] connections = new LoadConnection[CONNECTIONS];
      for (int i = 0; i < CONNECTIONS; i++) {
        connections[i] =
            new LoadConnection(
                selector, ports, new PendingRequests(stats, keysExist), BUFFER_BYTES);
        connections[i].flush(); // Connects before the clock starts.
      }
      // Promotes the buffers now, so that no collection copies them during the run.
      System.gc();
      startNanos = System.nanoTime();
      nextDueNanos = startNanos;
      stats.start(startNanos);
      boolean sending = true;
      while (sending || !Arrays.stream(connections).allMatch(LoadConnection::isIdle)) {
        long now = System.nanoTime();
        sending = sending && sender.send(connections, stats, now);
        selector.select(key -> ((LoadConnection) key.attachment()).onReady(key), 1);
        for (LoadConnection connection : connections) {
          connection.checkTimeout(now);
        }
      }
      stats.finish(System.nanoTime());
      for (LoadConnection connection : connections) {
        connection.disconnect("the load has ended");
      }
      return stats;
    } catch (IOException e) {
      throw new BenchException("the load generator failed: " + e, e);
    }
  }
}
