package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.check.Fifo;
import io.flotilla.chaos.check.QueueDelivery;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Streams that expire under a blocked XREADGROUP and are recreated by a pipeline that begins with a
 * read, which only the leader executes.
 *
 * <p>The entry that is then added must be delivered exactly once. The streams stay, so the digests
 * show whether all replicas delivered it to the same consumer.
 */
public final class ExpiringStreamWorkload implements Workload {
  private static final int TTL_MILLIS = 50;

  /** The pipeline follows the expiration by up to this long: before, at or after the sweep. */
  private static final int DELAY_MILLIS_MAX = 200;

  private static final String BLOCK_MILLIS = "1000";

  private final String prefix;
  private final AtomicLong rounds = new AtomicLong();
  private final Set<String> undrained = ConcurrentHashMap.newKeySet();
  private final History<Fifo.Action, Long> history;

  public ExpiringStreamWorkload(String run, AtomicInteger processes) {
    this.prefix = run + ":stream:";
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "stream";
  }

  @Override
  public int clients(int nodes) {
    return 1;
  }

  @Override
  public void step(ClientWorker worker) {
    long round = rounds.incrementAndGet();
    String key = prefix + round;
    try (RawClient client = worker.client().unrecorded();
        RawClient blockedClient = worker.client().unrecorded()) {
      if (!findsLeader(client, key)
          || !findsLeader(blockedClient, key)
          || !isOk(client.sendForKey(key, createGroup(key)))) {
        return;
      }
      CompletableFuture<Void> blocked =
          CompletableFuture.runAsync(() -> block(blockedClient, key), Thread::startVirtualThread);
      client.send("PEXPIRE", key, Integer.toString(TTL_MILLIS));
      LockSupport.parkNanos(
          Duration.ofMillis(TTL_MILLIS + worker.random().nextInt(DELAY_MILLIS_MAX)).toNanos());
      boolean recreated = recreate(client, key);
      if (recreated) {
        undrained.add(key);
        worker.perform(
            history,
            new Fifo.Push(key, round),
            () -> client.send("XADD", key, "1-1", "round", Long.toString(round)),
            reply -> {
              if (!text(reply).equals("1-1")) {
                throw new AssertionError("XADD returned " + reply);
              }
              return 1L;
            });
      }
      blocked.join();
      if (recreated && read(worker, client, key) instanceof Completion.Ok<Long>) {
        undrained.remove(key);
      }
    }
  }

  private static boolean findsLeader(RawClient client, String key) {
    // The first attempt goes to any node and may be redirected.
    return IntStream.range(0, 2)
        .anyMatch(i -> client.send("EXISTS", key) instanceof Completion.Ok<?>);
  }

  private static String[] createGroup(String key) {
    return new String[] {"XGROUP", "CREATE", key, "group", "$", "MKSTREAM"};
  }

  /** Whether the stream had expired, and exists again without a TTL. */
  private static boolean recreate(RawClient client, String key) {
    return isOk(
        client.exchange(
            key,
            List.of(List.of(createGroup(key))),
            false,
            connection -> {
              connection.write("EXISTS", key);
              connection.write(createGroup(key));
              connection.flush();
              connection.read();
              return connection.read();
            }));
  }

  private static boolean isOk(Completion<RespValue> completion) {
    return completion.equals(new Completion.Ok<RespValue>(new RespValue.Simple("OK")));
  }

  private void block(RawClient blockedClient, String key) {
    History<Fifo.Action, Long>.Pending pending =
        history.invoke(history.newProcess(), new Fifo.Pop(key));
    switch (readGroup(blockedClient, key, "blocked", "BLOCK", BLOCK_MILLIS)) {
      // The error for a deleted stream counts as no delivery.
      case Completion.Ok<RespValue> ok ->
          pending.ok(
              ok.result() instanceof RespValue.Failure ? Fifo.NOTHING : delivered(ok.result()));
      case Completion.Fail<RespValue> fail -> pending.fail(fail.reason());
      case Completion.Info<RespValue> info -> pending.info(info.reason());
    }
  }

  private Completion<Long> read(ClientWorker worker, RawClient client, String key) {
    return worker.perform(
        history,
        new Fifo.Pop(key),
        () -> readGroup(client, key, "polling", "COUNT", "1"),
        ExpiringStreamWorkload::delivered);
  }

  private static Completion<RespValue> readGroup(
      RawClient client, String key, String consumer, String option, String value) {
    return client.sendForKey(
        key, "XREADGROUP", "GROUP", "group", consumer, option, value, "STREAMS", key, ">");
  }

  private static long delivered(RespValue reply) {
    if (reply instanceof RespValue.Null) {
      return Fifo.NOTHING;
    }
    RespValue entries = elements(elements(reply).getFirst()).get(1);
    RespValue fields = elements(elements(entries).getFirst()).get(1);
    return Long.parseLong(text(elements(fields).get(1)));
  }

  @Override
  public boolean finish(ClientWorker worker) {
    try (RawClient client = worker.client().unrecorded()) {
      return undrained.stream()
          .allMatch(key -> Retries.untilEmpty(() -> read(worker, client, key)));
    }
  }

  @Override
  public List<String> check() {
    return QueueDelivery.check(operations());
  }

  @Override
  public List<Operation<Fifo.Action, Long>> operations() {
    return history.operations();
  }
}
