package io.flotilla.chaos.workload;

import io.flotilla.chaos.check.Counter;
import io.flotilla.chaos.check.Linearizability;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Counter workload: INCRBY and GET, checked for linearizability, so no increment is lost or
 * duplicated.
 */
public final class CounterWorkload implements Workload {
  private static final int ACTIVE_KEYS = 4;
  private static final int USES_PER_KEY = 150;

  private final RotatingKeys keys;
  private final History<Counter.Action, Long> history;

  public CounterWorkload(String run, AtomicInteger processes) {
    this.keys = new RotatingKeys(run + ":counter", ACTIVE_KEYS, USES_PER_KEY);
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "counter";
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String key = keys.nextSearchable(worker);
    int add = worker.isReadOnly() ? 0 : random.nextInt(4);
    if (add == 0) {
      worker.perform(
          history,
          new Counter.Action(key, 0),
          () -> worker.client().send("GET", key),
          reply -> reply instanceof RespValue.Null ? 0L : Long.parseLong(RespValue.text(reply)));
    } else {
      worker.perform(
          history,
          new Counter.Action(key, add),
          () -> worker.client().send("INCRBY", key, Integer.toString(add)),
          RespValue::number);
    }
  }

  @Override
  public List<String> check() {
    return RegisterWorkload.check(
        name(),
        Linearizability.checkParts(
            new Counter(), operations(), Counter.Action::key, RegisterWorkload.BUDGET_PER_KEY));
  }

  @Override
  public List<Operation<Counter.Action, Long>> operations() {
    return history.operations();
  }
}
