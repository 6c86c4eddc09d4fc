package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/**
 * An open-loop load generator with sub-millisecond precision. Requests have Poisson arrivals and
 * are sent whether or not earlier ones have replies. The latency of a request that is sent late
 * counts from its scheduled time, which avoids coordinated omission.
 *
 * <p>A selector cannot wait for less than a millisecond, so a second thread sends. This object's
 * lock guards the connections and the statistics.
 */
public final class LatencyLoad {
  /** The number of {@link NumberedKeys} that must exist. */
  public static final int KEYS = 10_000;

  /** Waits without a timeout for the fsync of the master and of one replica. */
  private static final byte[] WAITAOF = Ascii.bytes(RespSocket.encode("WAITAOF", "1", "1", "0"));

  /** The sender wakes this much early, to offset timer slack and its own scheduling. */
  private static final long WAKE_UP_NANOS = 100_000;

  /** Divided among the connections. A connection that exceeds its share fails its requests. */
  private static final int MAX_PENDING_REQUESTS = 1 << 18;

  private static final int BUFFER_BYTES = 4 << 10;
  private static final int POLL_MILLIS = 20;

  /**
   * The requests of a run.
   *
   * @param perSecond the offered rate, or 0 to send each request after the previous reply
   */
  public record Traffic(int writePercent, int perSecond, int connections) {}

  private final Traffic traffic;
  private final boolean waitsForAof;
  private final SplittableRandom random;
  private final LoadStats stats = new LoadStats();
  private final List<LoadConnection> connections = new ArrayList<>();
  private int nextConnection;

  /**
   * Creates a generator for one run.
   *
   * @param waitsForAof whether WAITAOF follows each SET; the pair counts as one request
   * @param seed determines the arrival times and the requests
   */
  public LatencyLoad(Traffic traffic, boolean waitsForAof, long seed) {
    this.traffic = traffic;
    this.waitsForAof = waitsForAof;
    this.random = new SplittableRandom(seed);
  }

  /**
   * Sends requests for the duration. Those without a reply after a further {@code drainTime} count
   * as errors, with the time that they have waited.
   */
  public LoadStats run(int port, Duration duration, Duration drainTime) {
    try (Selector selector = Selector.open()) {
      for (int i = 0; i < traffic.connections(); i++) {
        PendingRequests pending =
            new PendingRequests(stats, true, MAX_PENDING_REQUESTS / traffic.connections());
        connections.add(new LoadConnection(selector, List.of(port), pending, BUFFER_BYTES));
        connections.getLast().flush(); // Connects before the clock starts.
      }
      long startNanos = System.nanoTime();
      long endNanos = startNanos + duration.toNanos();
      stats.start(startNanos);
      if (traffic.perSecond() == 0) {
        while (System.nanoTime() - endNanos < 0) {
          send(System.nanoTime());
          drain(selector, endNanos + drainTime.toNanos());
        }
      } else {
        CompletableFuture<Void> sender =
            CompletableFuture.runAsync(
                () -> sendOnSchedule(duration), Thread.ofPlatform().daemon()::start);
        while (!sender.isDone()) {
          receive(selector);
        }
        sender.join();
        drain(selector, endNanos + drainTime.toNanos());
      }
      stats.finish(Math.max(endNanos, System.nanoTime()));
      return stats;
    } catch (IOException | UncheckedIOException e) {
      throw new BenchException("the load generator failed: " + e, e);
    } finally {
      connections.forEach(connection -> connection.disconnect("no reply by the end of the round"));
    }
  }

  private void sendOnSchedule(Duration duration) {
    long startNanos = System.nanoTime();
    for (long offset = 0; offset < duration.toNanos(); offset += nextGapNanos()) {
      long dueNanos = startNanos + offset;
      while (dueNanos - System.nanoTime() > WAKE_UP_NANOS) {
        LockSupport.parkNanos(dueNanos - System.nanoTime() - WAKE_UP_NANOS);
      }
      send(dueNanos);
    }
  }

  private long nextGapNanos() {
    return (long) (random.nextExponential() * 1e9 / traffic.perSecond());
  }

  private synchronized void send(long dueNanos) {
    long nowNanos = System.nanoTime();
    stats.recordSend(dueNanos, nowNanos);
    boolean isWrite = random.nextInt(100) < traffic.writePercent();
    boolean isPair = isWrite && waitsForAof;
    LoadConnection connection = connections.get(nextConnection);
    nextConnection = (nextConnection + 1) % connections.size();
    ByteBuffer out = connection.startRequest(Math.min(dueNanos, nowNanos), isPair);
    if (isWrite) {
      NumberedKeys.set(out, random.nextInt(KEYS), random);
    } else {
      NumberedKeys.get(out, random.nextInt(KEYS));
    }
    if (isPair) {
      out.put(WAITAOF);
    }
    connection.flush();
  }

  private void drain(Selector selector, long deadlineNanos) throws IOException {
    for (LoadConnection connection : connections) {
      while (!connection.isIdle() && System.nanoTime() - deadlineNanos < 0) {
        receive(selector);
      }
    }
  }

  private void receive(Selector selector) throws IOException {
    selector.select(this::onReady, POLL_MILLIS);
  }

  private synchronized void onReady(SelectionKey key) {
    if (key.isValid()) {
      ((LoadConnection) key.attachment()).onReady(key);
    }
  }
}
