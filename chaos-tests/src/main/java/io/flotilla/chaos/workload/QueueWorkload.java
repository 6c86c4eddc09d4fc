package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.check.Fifo;
import io.flotilla.chaos.check.Linearizability;
import io.flotilla.chaos.check.QueueDelivery;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Queue workload using LPUSH and RPOP, or RPUSH and BLPOP: each value is delivered at most once and
 * in FIFO order, none is spurious, and no acknowledged value is lost. A BLPOP that times out counts
 * as a pop from an empty queue.
 */
public final class QueueWorkload implements Workload {
  private static final int ACTIVE_KEYS = 3;
  private static final int USES_PER_KEY = 60;

  /** The BLPOP timeout is chosen at random between these limits, in milliseconds. */
  private static final int MIN_BLOCK_MILLIS = 10;

  private static final int MAX_BLOCK_MILLIS = 300;

  /** One in this many BLPOPs blocks on a queue that is never pushed to. */
  private static final int EMPTY_QUEUE_ONE_IN = 16;

  private final String name;
  private final boolean blocks;
  private final RotatingKeys keys;
  private final AtomicLong values = new AtomicLong();
  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private final History<Fifo.Action, Long> history;

  private QueueWorkload(String name, boolean blocks, String run, AtomicInteger processes) {
    this.name = name;
    this.blocks = blocks;
    this.keys = new RotatingKeys(run + ":" + name, ACTIVE_KEYS, USES_PER_KEY);
    this.history = new History<>(processes);
  }

  /** Creates the workload with non-blocking pops. */
  public static QueueWorkload queues(String run, AtomicInteger processes) {
    return new QueueWorkload("queue", false, run, processes);
  }

  /** Creates the workload with blocking pops. */
  public static QueueWorkload blocking(String run, AtomicInteger processes) {
    return new QueueWorkload("blpop", true, run, processes);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public int clients(int nodes) {
    return blocks ? 4 : 2;
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String key = keys.nextSearchable(worker);
    used.add(key);
    if (random.nextBoolean()) {
      take(worker, blocks && random.nextInt(EMPTY_QUEUE_ONE_IN) == 0 ? key + ":dry" : key);
      return;
    }
    long value = values.incrementAndGet();
    worker.perform(
        history,
        new Fifo.Push(key, value),
        () -> worker.client().send(blocks ? "RPUSH" : "LPUSH", key, Long.toString(value)),
        RespValue::number);
  }

  private Completion<Long> take(ClientWorker worker, String key) {
    if (!blocks) {
      return pop(worker, key);
    }
    int millis = worker.random().nextInt(MIN_BLOCK_MILLIS, MAX_BLOCK_MILLIS);
    return worker.perform(
        history,
        new Fifo.Pop(key),
        () -> worker.client().send("BLPOP", key, BigDecimal.valueOf(millis, 3).toPlainString()),
        reply -> {
          if (reply instanceof RespValue.Null) {
            return Fifo.NOTHING;
          }
          if (!text(elements(reply).getFirst()).equals(key)) {
            throw new AssertionError("BLPOP of " + key + " returned " + reply);
          }
          return Long.parseLong(text(elements(reply).get(1)));
        });
  }

  private Completion<Long> pop(ClientWorker worker, String key) {
    return worker.perform(
        history,
        new Fifo.Pop(key),
        () -> worker.client().send(blocks ? "LPOP" : "RPOP", key),
        reply -> reply instanceof RespValue.Null ? Fifo.NOTHING : Long.parseLong(text(reply)));
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return used.stream().allMatch(key -> Retries.untilEmpty(() -> pop(worker, key)));
  }

  @Override
  public List<String> check() {
    List<String> violations = new ArrayList<>(QueueDelivery.check(operations()));
    violations.addAll(
        RegisterWorkload.check(
            name(),
            Linearizability.checkParts(
                new Fifo(), operations(), Fifo.Action::key, RegisterWorkload.BUDGET_PER_KEY)));
    return violations;
  }

  @Override
  public List<Operation<Fifo.Action, Long>> operations() {
    return history.operations();
  }
}
