package io.flotilla.chaos.load;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.channels.Selector;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/**
 * Clients that write to all shards equally, time out and retry. They run on the caller's thread and
 * need little CPU time, so they can offer several times what a cluster on the same host sustains.
 */
public final class PipelinedLoad implements AutoCloseable {
  private static final int CLIENTS = 16;

  private static final int MIN_WINDOW = 128;

  /**
   * Long enough for the cluster to limit throughput rather than the window, and far from a timeout.
   */
  private static final double SATURATED_LATENCY_SECONDS = 0.25;

  private static final long POLL_MILLIS = 2;
  private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Selector selector;

  /** Each client has one connection per shard. */
  private final List<List<CounterConnection>> clients = new ArrayList<>();

  private final List<CounterConnection> connections = new ArrayList<>();

  /** At saturation, a client waits while one of its connections has this many requests pending. */
  private long window = MIN_WINDOW;

  /**
   * @param nodes the addresses to try until a redirect names another
   * @param shards for each shard, a source of unused keys
   * @param violations receives the first incorrect reply
   */
  public PipelinedLoad(
      List<InetSocketAddress> nodes, List<Supplier<String>> shards, Consumer<String> violations) {
    try {
      selector = Selector.open();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    AtomicBoolean reported = new AtomicBoolean();
    Consumer<String> firstOnly =
        violation -> {
          if (!reported.getAndSet(true)) {
            violations.accept(violation);
          }
        };
    for (int i = 0; i < CLIENTS; i++) {
      List<CounterConnection> client = new ArrayList<>();
      for (Supplier<String> keys : shards) {
        client.add(new CounterConnection(keys.get(), nodes, i, firstOnly));
      }
      clients.add(client);
      connections.addAll(client);
    }
  }

  /** Saturates the cluster, and widens the window to match its throughput. */
  public void warmUp(int seconds) {
    for (int second = 0; second < seconds; second++) {
      double needed = saturate(1).getFirst() * SATURATED_LATENCY_SECONDS / connections.size();
      window = Math.max(window, Math.round(needed));
    }
  }

  /**
   * Sends requests as fast as the slowest shard answers them.
   *
   * @return the requests that were answered in time in each second
   */
  public List<Long> saturate(int seconds) {
    return run(seconds, nowNanos -> clients.forEach(client -> fillWindow(client, nowNanos)));
  }

  private void fillWindow(List<CounterConnection> client, long nowNanos) {
    long room = window - client.stream().mapToLong(each -> each.pending.size()).max().orElse(0);
    if (room > 0) {
      client.forEach(each -> each.pending.add(room, nowNanos));
    }
  }

  /** Like {@link #saturate}, but begins requests at a fixed rate, whatever the replies are. */
  public List<Long> offer(double requestsPerSecond, int seconds) {
    long startNanos = System.nanoTime();
    double perNano = requestsPerSecond / connections.size() / SECOND_NANOS;
    AtomicLong begun = new AtomicLong();
    return run(
        seconds,
        nowNanos -> {
          long due = (long) (perNano * (nowNanos - startNanos));
          long count = due - begun.getAndSet(due);
          connections.forEach(each -> each.pending.add(count, nowNanos));
        });
  }

  private List<Long> run(int seconds, LongConsumer beginRequests) {
    List<Long> history = new ArrayList<>();
    long endNanos = System.nanoTime();
    for (int second = 0; second < seconds; second++) {
      long before = answered();
      endNanos += SECOND_NANOS;
      for (long now = System.nanoTime(); now - endNanos < 0; now = System.nanoTime()) {
        beginRequests.accept(now);
        exchange(now);
      }
      history.add(answered() - before);
    }
    return history;
  }

  private void exchange(long nowNanos) {
    connections.forEach(each -> each.write(selector, nowNanos));
    try {
      selector.select(
          key -> ((CounterConnection) key.attachment()).read(System.nanoTime()), POLL_MILLIS);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private long answered() {
    return connections.stream().mapToLong(each -> each.pending.answered()).sum();
  }

  /** The attempts so far that timed out, were rejected or lost their connection. */
  public long failedAttempts() {
    return connections.stream().mapToLong(each -> each.pending.failedAttempts()).sum();
  }

  @Override
  public void close() {
    connections.forEach(CounterConnection::close);
    try {
      selector.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
