package io.flotilla.bench.load;

import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A closed-loop load of arbitrary requests: each client sends a request's commands in one write,
 * and waits for all their replies.
 *
 * @param request returns the commands of a client's next request
 */
public record RequestLoad(
    String name, int clients, Function<RandomGenerator, List<String[]>> request) {
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(60);

  /** Runs the load with the clients spread over these ports. A request counts once. */
  public LoadStats run(List<Integer> ports, Duration duration) {
    LoadStats stats = new LoadStats();
    long startNanos = System.nanoTime();
    stats.start(startNanos);
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < clients; i++) {
        int port = ports.get(i % ports.size());
        threads.execute(() -> runClient(port, startNanos + duration.toNanos(), stats));
      }
    }
    stats.finish(System.nanoTime());
    return stats;
  }

  private void runClient(int port, long endNanos, LoadStats stats) {
    long sentNanos = System.nanoTime();
    try (RespSocket socket = new RespSocket(port, REPLY_TIMEOUT)) {
      do {
        List<String[]> commands = request.apply(ThreadLocalRandom.current());
        sentNanos = System.nanoTime();
        complete(stats, sentNanos, send(socket, commands));
      } while (System.nanoTime() < endNanos);
    } catch (IOException e) {
      complete(stats, sentNanos, e.toString());
    }
  }

  /** Returns the last error among the replies, if any. */
  private static @Nullable String send(RespSocket socket, List<String[]> commands)
      throws IOException {
    for (String[] command : commands) {
      socket.write(command);
    }
    socket.flush();
    String error = null;
    for (int i = 0; i < commands.size(); i++) {
      RespFrame reply = socket.readFrame();
      error = reply.type() == '-' ? reply.header() : error;
    }
    return error;
  }

  private static void complete(LoadStats stats, long sentNanos, @Nullable String error) {
    long nowNanos = System.nanoTime();
    synchronized (stats) {
      stats.recordLatency(sentNanos, nowNanos);
      if (error != null) {
        stats.recordError(error);
      }
    }
  }
}
