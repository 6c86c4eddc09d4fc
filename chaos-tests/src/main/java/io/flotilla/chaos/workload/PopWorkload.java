package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.number;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.check.Fifo;
import io.flotilla.chaos.check.QueueDelivery;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Random-pop workload using SADD and SPOP: each member is delivered at most once, and none is
 * spurious or lost. All replicas must pick the same members, which the digest comparison verifies.
 */
public final class PopWorkload implements Workload {
  private static final int ACTIVE_KEYS = 3;
  private static final int USES_PER_KEY = 200;

  private final RotatingKeys keys;
  private final AtomicLong values = new AtomicLong();
  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private final History<Fifo.Action, Long> history;

  public PopWorkload(String run, AtomicInteger processes) {
    this.keys = new RotatingKeys(run + ":pop", ACTIVE_KEYS, USES_PER_KEY);
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "pop";
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String key = keys.next(random);
    used.add(key);
    if (random.nextInt(5) < 2) {
      pop(worker, key);
      return;
    }
    long value = values.incrementAndGet();
    worker.perform(
        history,
        new Fifo.Push(key, value),
        () -> worker.client().send("SADD", key, Long.toString(value)),
        reply -> {
          if (number(reply) != 1) {
            throw new AssertionError(value + " was already a member");
          }
          return 1L;
        });
  }

  private Completion<Long> pop(ClientWorker worker, String key) {
    return worker.perform(
        history,
        new Fifo.Pop(key),
        () -> worker.client().send("SPOP", key),
        reply -> reply instanceof RespValue.Null ? Fifo.NOTHING : Long.parseLong(text(reply)));
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return used.stream().allMatch(key -> Retries.untilEmpty(() -> pop(worker, key)));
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
