package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.text;
import static java.util.concurrent.ConcurrentHashMap.newKeySet;

import io.flotilla.chaos.check.Register;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Register workload whose clients are pinned to a node: one reader and one writer per node.
 *
 * <p>Clients that follow redirects leave a partitioned leader or block there on a write, so none
 * observes its stale reads. Here a reader stays, and a writer at every other node is ready for the
 * moment that node becomes leader. The old leader's writer stays too: Ratis makes an isolated
 * leader step down only after a whole election timeout without incoming traffic, so more frequent
 * writes keep it leading and its reads at risk. Clients therefore use a short timeout; waiting for
 * the leader to time out a write would make writes too rare.
 */
public final class PinnedWorkload implements Workload {
  private static final int REGISTERS = 6;
  private static final int USES_PER_KEY = 150;

  private final String run;
  private final AtomicLong values = new AtomicLong();
  private final AtomicLongArray uses = new AtomicLongArray(REGISTERS);

  /** The registers that each node has served recently. */
  private final Map<Integer, Set<Integer>> servedBy = new ConcurrentHashMap<>();

  private final History<Register.Action, Long> history;

  public PinnedWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "pinned";
  }

  @Override
  public int clients(int nodes) {
    return 2 * nodes;
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    int node = worker.number() / 2 % worker.client().nodes().size();
    boolean reads = worker.number() % 2 == 0;
    // Both mostly use registers that their node serves, and sometimes try others to detect a leader
    // change.
    List<Integer> served = List.copyOf(servedBy.computeIfAbsent(node, n -> newKeySet()));
    int register =
        !served.isEmpty() && random.nextInt(4) > 0
            ? served.get(random.nextInt(served.size()))
            : random.nextInt(REGISTERS);
    String key = run + ":pinned:" + register + ":" + uses.get(register) / USES_PER_KEY;
    Completion<Long> completion;
    if (reads) {
      completion =
          worker.perform(
              history,
              new Register.Read(key),
              () -> worker.client().sendTo(node, "GET", key),
              reply -> reply instanceof RespValue.Null ? 0L : Long.parseLong(text(reply)));
    } else {
      long value = values.incrementAndGet();
      completion =
          worker.perform(
              history,
              new Register.Write(key, value),
              () -> worker.client().sendTo(node, "SET", key, Long.toString(value)),
              reply -> {
                if (!text(reply).equals("OK")) {
                  throw new AssertionError("SET returned " + reply);
                }
                return value;
              });
    }
    if (completion instanceof Completion.Ok<Long>) {
      servedBy.computeIfAbsent(node, n -> newKeySet()).add(register);
      uses.incrementAndGet(register);
    } else if (completion instanceof Completion.Fail<Long>) {
      servedBy.computeIfAbsent(node, n -> newKeySet()).remove(register);
    }
  }

  @Override
  public List<String> check() {
    return RegisterWorkload.check(name(), 0, Register.withoutUnobservedWrites(operations()));
  }

  @Override
  public List<Operation<Register.Action, Long>> operations() {
    return history.operations();
  }
}
