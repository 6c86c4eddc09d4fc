package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Clients that write continuously and follow redirects like a cluster client library. Records their
 * throughput, latency and errors during slot migration.
 */
public final class RedirectFollowingLoad implements AutoCloseable {
  private static final int CLIENTS = 16;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final AtomicIntegerArray ports = new AtomicIntegerArray(HashSlot.COUNT);
  private final AtomicLongArray longestNanos = new AtomicLongArray(HashSlot.COUNT);
  private final LongAdder done = new LongAdder();
  private final LongAdder askRedirects = new LongAdder();
  private final LongAdder errors = new LongAdder();
  private final ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
  private final List<CompletableFuture<Void>> clients = new ArrayList<>();
  private volatile boolean closed;

  /** Starts the clients. Each command's key must be its second element. */
  public RedirectFollowingLoad(int anyPort, Supplier<String[]> commands) {
    IntStream.range(0, HashSlot.COUNT).forEach(slot -> ports.set(slot, anyPort));
    for (int i = 0; i < CLIENTS; i++) {
      clients.add(CompletableFuture.runAsync(() -> write(commands), threads));
    }
  }

  private void write(Supplier<String[]> commands) {
    Map<Integer, RespSocket> open = new HashMap<>();
    try {
      while (!closed) {
        String[] command = commands.get();
        int slot = HashSlot.of(Ascii.bytes(command[1]));
        long begin = System.nanoTime();
        String reply = connectionTo(ports.get(slot), open).call(command);
        while (reply.startsWith("-MOVED") || reply.startsWith("-ASK")) {
          int port = Integer.parseInt(reply.substring(reply.lastIndexOf(':') + 1));
          if (reply.startsWith("-ASK")) {
            askRedirects.increment();
            connectionTo(port, open).call("ASKING");
          } else {
            ports.set(slot, port);
          }
          reply = connectionTo(port, open).call(command);
        }
        longestNanos.accumulateAndGet(slot, System.nanoTime() - begin, Math::max);
        (reply.startsWith("-") ? errors : done).increment();
      }
      for (RespSocket each : open.values()) {
        each.close();
      }
    } catch (IOException e) {
      throw new BenchException("client failed: " + e, e);
    }
  }

  private static RespSocket connectionTo(int port, Map<Integer, RespSocket> open)
      throws IOException {
    RespSocket connection = open.get(port);
    if (connection == null) {
      connection = new RespSocket(port, TIMEOUT);
      open.put(port, connection);
    }
    return connection;
  }

  /**
   * Client-side statistics.
   *
   * @param blockedP99Millis p99 over the slots of each slot's longest wait
   */
  public record Stats(
      double seconds, double perSecond, double blockedP99Millis, long asks, long errors) {}

  /**
   * Runs {@code work} and returns the statistics for that period, with latency for the given slots.
   */
  public Stats measureDuring(Runnable work, int firstSlot, int slots) {
    IntStream.range(0, HashSlot.COUNT).forEach(slot -> longestNanos.set(slot, 0));
    Stream.of(done, askRedirects, errors).forEach(LongAdder::reset);
    long begin = System.nanoTime();
    work.run();
    double seconds = (System.nanoTime() - begin) / 1e9;
    long[] longest =
        IntStream.range(firstSlot, firstSlot + slots)
            .mapToLong(longestNanos::get)
            .sorted()
            .toArray();
    return new Stats(
        seconds,
        done.sum() / seconds,
        longest[slots * 99 / 100] / 1e6,
        askRedirects.sum(),
        errors.sum());
  }

  @Override
  public void close() {
    closed = true;
    threads.close();
    clients.forEach(CompletableFuture::join);
  }
}
