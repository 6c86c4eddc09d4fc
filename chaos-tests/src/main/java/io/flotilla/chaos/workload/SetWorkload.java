package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.number;

import io.flotilla.chaos.check.GrowingSet;
import io.flotilla.chaos.check.GrowingSet.Members;
import io.flotilla.chaos.check.SetDurability;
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

/** Set workload: every element acknowledged by SADD must be in every later SMEMBERS. */
public final class SetWorkload implements Workload {
  private static final int ACTIVE_KEYS = 3;
  private static final int USES_PER_KEY = 200;

  private final RotatingKeys keys;
  private final AtomicLong values = new AtomicLong();
  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private final History<GrowingSet.Action, Members> history;

  public SetWorkload(String run, AtomicInteger processes) {
    this.keys = new RotatingKeys(run + ":set", ACTIVE_KEYS, USES_PER_KEY);
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "set";
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String key = keys.next(random);
    used.add(key);
    if (worker.isReadOnly() || random.nextInt(4) == 0) {
      read(worker, key);
      return;
    }
    long element = values.incrementAndGet();
    worker.perform(
        history,
        new GrowingSet.Add(key, element),
        () -> worker.client().send("SADD", key, Long.toString(element)),
        reply -> number(reply) == 1 ? Members.of(element) : Members.NONE);
  }

  private Completion<Members> read(ClientWorker worker, String key) {
    return worker.perform(
        history,
        new GrowingSet.Read(key),
        () -> worker.client().send("SMEMBERS", key),
        reply ->
            Members.of(
                elements(reply).stream()
                    .map(RespValue::text)
                    .mapToLong(Long::parseLong)
                    .toArray()));
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return used.stream().allMatch(key -> Retries.untilOk(() -> read(worker, key)));
  }

  @Override
  public List<String> check() {
    return SetDurability.check(operations());
  }

  @Override
  public List<Operation<GrowingSet.Action, Members>> operations() {
    return history.operations();
  }
}
