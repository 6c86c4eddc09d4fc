package io.flotilla.bench;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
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
 * Clients that write without pause and follow MOVED, as cluster libraries do; what they meet while
 * slots move.
 */
final class FollowingLoad implements AutoCloseable {
  private static final int CLIENTS = 16;
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private final AtomicIntegerArray ports = new AtomicIntegerArray(HashSlot.COUNT);
  private final AtomicLongArray longestNanos = new AtomicLongArray(HashSlot.COUNT);
  private final LongAdder done = new LongAdder();
  private final LongAdder asked = new LongAdder();
  private final LongAdder errors = new LongAdder();
  private final ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
  private final List<CompletableFuture<Void>> clients = new ArrayList<>();
  private volatile boolean closed;

  /** Begins; each command has its key as its second word. */
  FollowingLoad(int anyPort, Supplier<String[]> commands) {
    IntStream.range(0, HashSlot.COUNT).forEach(slot -> ports.set(slot, anyPort));
    for (int i = 0; i < CLIENTS; i++) {
      clients.add(CompletableFuture.runAsync(() -> write(commands), threads));
    }
  }

  private void write(Supplier<String[]> commands) {
    Map<Integer, RespConnection> open = new HashMap<>();
    try {
      while (!closed) {
        String[] command = commands.get();
        int slot = HashSlot.of(Ascii.bytes(command[1]));
        long begin = System.nanoTime();
        String reply = at(ports.get(slot), open).call(command);
        while (reply.startsWith("-MOVED") || reply.startsWith("-ASK")) {
          int port = Integer.parseInt(reply.substring(reply.lastIndexOf(':') + 1));
          if (reply.startsWith("-ASK")) {
            asked.increment();
            at(port, open).call("ASKING");
          } else {
            ports.set(slot, port);
          }
          reply = at(port, open).call(command);
        }
        longestNanos.accumulateAndGet(slot, System.nanoTime() - begin, Math::max);
        (reply.startsWith("-") ? errors : done).increment();
      }
      for (RespConnection each : open.values()) {
        each.close();
      }
    } catch (IOException e) {
      throw new BenchException("a client has failed: " + e, e);
    }
  }

  private static RespConnection at(int port, Map<Integer, RespConnection> open) throws IOException {
    RespConnection connection = open.get(port);
    if (connection == null) {
      connection = new RespConnection(port, PATIENCE);
      open.put(port, connection);
    }
    return connection;
  }

  /**
   * What clients have met.
   *
   * @param blockedP99Millis of the longest wait that each of the slots has seen
   */
  record Met(double seconds, double perSecond, double blockedP99Millis, long asks, long errors) {}

  /** What they meet during some work, with an eye on these slots. */
  Met during(Runnable work, int firstSlot, int slots) {
    IntStream.range(0, HashSlot.COUNT).forEach(slot -> longestNanos.set(slot, 0));
    Stream.of(done, asked, errors).forEach(LongAdder::reset);
    long begin = System.nanoTime();
    work.run();
    double seconds = (System.nanoTime() - begin) / 1e9;
    long[] longest =
        IntStream.range(firstSlot, firstSlot + slots)
            .mapToLong(longestNanos::get)
            .sorted()
            .toArray();
    return new Met(
        seconds, done.sum() / seconds, longest[slots * 99 / 100] / 1e6, asked.sum(), errors.sum());
  }

  @Override
  public void close() {
    closed = true;
    threads.close();
    clients.forEach(CompletableFuture::join);
  }
}
